"""The names of slides that the real 0.14.0 accepts keep their meaning."""

import json
import random

from preflight.kiosk.slide_names import read_brackets
from tests.support.releases import Release

READ_NAMES = """
import contextlib, json, sys
from preflight.kiosk.slide_names import read_brackets
for name in json.load(sys.stdin):
    with contextlib.suppress(ValueError):
        print(json.dumps([name, read_brackets(name)]))
"""
PARTS = [
    *("from 2027-03-01", "UNTIL  2027-03-14", "30s", "5 S", "otherwise"),
    *("sun", "Mondays", "Tues \u2013 Friday", "9.00 - 12:00", "22.00-02.00"),
    *("10.03-14.03", "1.03 - 12.03", "until 2027-12-01", "2027s", "007 s", "sat", "Sat-Mon"),
]


def test_generated_names_keep_their_parts(tmp_path):
    rng = random.Random(0)
    gaps = rng.choices([" ", ", ", ";", "] ["], k=500)
    names = [f"Sale [{gap.join(rng.sample(PARTS, rng.randint(1, 4)))}].pdf" for gap in gaps]
    for name in names * 10:  # typing errors, of which a few can still be read
        place = rng.randrange(6, len(name))
        names.append(
            name[:place] + rng.choice(["", *"012s -.:"]) + name[place + rng.randint(0, 1) :]
        )
    accepted = Release("0.14.0", tmp_path).python(tmp_path, READ_NAMES, json.dumps(names))
    assert len(accepted.splitlines()) > 1000
    for name, parts in map(json.loads, accepted.splitlines()):
        assert read_brackets(name) == [*map(tuple, parts)], name

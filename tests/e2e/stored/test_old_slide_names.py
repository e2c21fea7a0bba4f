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
]


def test_generated_names_keep_their_parts(tmp_path):
    rng = random.Random(0)
    gaps = rng.choices([" ", ", ", ";", "] ["], k=500)
    names = [f"Sale [{gap.join(rng.sample(PARTS, rng.randint(1, 4)))}].pdf" for gap in gaps]
    accepted = Release("0.14.0", tmp_path).python(tmp_path, READ_NAMES, json.dumps(names))
    assert len(accepted.splitlines()) > 250
    for name, parts in map(json.loads, accepted.splitlines()):
        assert read_brackets(name) == [*map(tuple, parts)], name

"""The names of slides that the real 0.14.0 and 0.15.0 accept keep their meaning."""

import json
import random

import pytest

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
PARTS_SINCE_0_15 = [
    *("2027-03-14", "2027-3-4", "14.03.2027", "until 4. 3. 2027", "from 01.03.2027"),
    *("2027-03-01 to 2027-03-14", "1.3.2027-14.3.2027", "mo-fr", "Sa", "mon to fri"),
    *("9am-5pm", "from 9.30 a.m. to 12 PM", "12am-1:15am", "2min", "1 minute", "45 secs"),
]


@pytest.mark.parametrize(
    ("version", "known_parts"),
    [("0.14.0", PARTS), ("0.15.0", PARTS + PARTS_SINCE_0_15)],
    ids=["0.14.0", "0.15.0"],
)
def test_generated_names_keep_their_parts(tmp_path, version, known_parts):
    rng = random.Random(0)
    gaps = rng.choices([" ", ", ", ";", "] ["], k=500)
    names = [f"Sale [{gap.join(rng.sample(known_parts, rng.randint(1, 4)))}].pdf" for gap in gaps]
    for name in names * 10:  # typing errors, of which a few can still be read
        place = rng.randrange(6, len(name))
        names.append(
            name[:place] + rng.choice(["", *"012s -.:"]) + name[place + rng.randint(0, 1) :]
        )
    names_with_one_part = [f"Sale [{part}].pdf" for part in known_parts]
    names += names_with_one_part
    printed = Release(version, tmp_path).python(tmp_path, READ_NAMES, json.dumps(names))
    accepted = [json.loads(line) for line in printed.splitlines()]
    assert len(accepted) > 1000
    assert set(names_with_one_part) <= {name for name, _ in accepted}
    for name, parts in accepted:
        assert read_brackets(name) == [*map(tuple, parts)], name

"""A rollout that version 0.4.0 halted can be replayed and continued.

In it, a was already unhealthy, b passed in its place, c turned unhealthy, and d stayed untouched.
"""

import json
import shutil
from pathlib import Path

import pytest

from tests.support.site import Site

STORED = Path(__file__).with_name("rollout_368f33d")


@pytest.fixture
def site(tmp_path):
    site = Site(tmp_path)
    site.targets(*"abcd")
    run = shutil.copytree(STORED, tmp_path / ".preflight/runs/halted")
    shutil.move(run / "site.yml", tmp_path)
    site.edit(".preflight/runs/halted/request.json", '"FOLDER"', json.dumps(str(tmp_path)))
    for name in "abc":
        site.write(name, "new")
    return site


def test_it_is_replayed(site):
    output = site.run("replay", "halted", code=1)
    assert "a was already unhealthy, so it proves nothing" in output
    assert "halted  in wave 2: c is unhealthy" in output


@pytest.mark.parametrize("command", [("retry",), ("apply", "site.yml")], ids=lambda each: each[0])
def test_it_goes_on_once_its_failed_target_is_healthy(site, command):
    assert "wave 1 starts: c\n" in site.run(*command, "--soak", "0", code=1)
    assert not site.read("d")
    site.write("mended", "")
    site.run(*command, "--soak", "0")
    assert site.read("d") == "new"

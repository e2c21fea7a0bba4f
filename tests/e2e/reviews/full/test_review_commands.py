"""The expensive tests of ``../test_review_commands.py``."""

import subprocess
import sys

from tests.e2e.reviews.test_review_commands import preflight as preflight
from tests.support.command import environment


def test_review_is_saved_when_stdout_fails(preflight, tmp_path):
    line = [
        sys.executable,
        "-m",
        "preflight_tui",
        "--no-ui",
        "check",
        "site.yml",
        "--save",
        "s.json",
    ]
    with open("/dev/full", "wb") as full:
        subprocess.run(line, cwd=tmp_path, env=environment(tmp_path), stdout=full)
    assert preflight("apply", "--reviewed", "s.json")[0] == 0
    assert (tmp_path / "a").read_text() == "hi"

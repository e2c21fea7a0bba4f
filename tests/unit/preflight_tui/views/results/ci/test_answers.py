"""The slower tests of ``../test_answers.py``."""

from __future__ import annotations

import random
import shutil
import subprocess

import pytest

from tests.unit.preflight_tui.views.results.test_answers import groups, run_of


@pytest.mark.skipif(not shutil.which("clubak"), reason="needs ClusterShell")
@pytest.mark.parametrize("seed", range(3))
def test_the_groups_are_those_of_clustershell(seed):
    """``clubak -b`` groups output with the code of ``clush -b``."""
    chance = random.Random(seed)
    texts = ["1.4.2", "1.4.2 ", " 1.4.2", "1.4.3", "12:00:01", "12:00:02", "é", "", "x" * 9000]
    outputs = {
        f"k{number:03}": chance.choices(texts, k=chance.randint(1, 3)) for number in range(200)
    }
    log_text = "".join(f"{name}:{text}\n" for name, lines in outputs.items() for text in lines)
    printed = subprocess.run(
        ["clubak", "-b", "--interpret-keys=never"],
        input=log_text,
        capture_output=True,
        encoding="utf-8",
        check=True,
    ).stdout
    headings = [line.split()[0] for line in printed.split("\n") if line.startswith("k")]
    expected = sorted(sorted(heading.split(",")) for heading in headings)
    assert 1 < len(expected) < len(outputs)
    assert sorted(groups(run_of(outputs))) == expected

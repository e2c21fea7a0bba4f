"""Which tests a command line selects."""

import os
import subprocess
import sys

import pytest

from tests.support.labs import RUN_SLOW
from tests.support.preloaded import ROOT
from tests.support.sampling import SAMPLED_FILES, STRIDE

SAMPLE = """
import pytest
from tests.support.labs import require_lab

@pytest.mark.slow
def test_slow(): pass

def test_lab(): require_lab("sample")
"""


@pytest.mark.parametrize(
    ("args", "summary"),
    [
        (["."], "1 skipped, 1 deselected"),
        (["test_sample.py"], "2 passed"),
        (["test_sample.py::test_slow", "-n1"], "1 passed"),
    ],
)
def test_named_file_runs_its_slow_tests_and_labs(tmp_path, args, summary):
    (tmp_path / "test_sample.py").write_text(SAMPLE)
    (tmp_path / "sample").mkdir()
    (tmp_path / "sample" / ".ready").touch()
    assert_summary(tmp_path, args, summary)


def test_only_the_quick_tests_are_sampled(tmp_path):
    file = tmp_path / min(SAMPLED_FILES)
    file.parent.mkdir(parents=True)
    file.write_text("".join(f"def test_{number}(): pass\n" for number in range(STRIDE + 1)))
    assert_summary(tmp_path, ["."], f"2 passed, {STRIDE - 1} deselected")
    assert_summary(tmp_path, [".", "--run-slow"], f"{STRIDE + 1} passed")


def test_sampled_files_exist():
    assert [file for file in SAMPLED_FILES if not (ROOT / file).exists()] == []


def assert_summary(tmp_path, args, summary):
    env = {name: text for name, text in os.environ.items() if name != RUN_SLOW}
    env |= {"PYTHONPATH": str(ROOT), "PREFLIGHT_LABS": str(tmp_path)}
    env["PYTEST_DISABLE_PLUGIN_AUTOLOAD"] = "1"
    command = [sys.executable, "-m", "pytest", "-q", "-p", "xdist", "-p", "tests.conftest", *args]
    result = subprocess.run(command, cwd=tmp_path, env=env, capture_output=True, text=True)
    assert f"\n{summary} in " in result.stdout, result.stdout + result.stderr

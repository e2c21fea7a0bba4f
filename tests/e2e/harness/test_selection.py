"""Which tests a command line selects: the folders of the tiers, the markers and the slices."""

import os
import re
import subprocess
import sys

import pytest

from tests.support.folders import write_tree
from tests.support.preloaded import ROOT
from tests.support.tiers import FILES_PER_DRAW, is_in_slice

PLAIN = b"def test_a(): pass"
SIZES = """
import pytest

{}
@pytest.mark.parametrize("size", [1, 2, 3])
def test_size(size): pass
"""
EACH_TEST_TAKES_HALF_OF_THE_SLICE = """
import pytest
from tests.support.tiers import SLICE_SECONDS

@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(call):
    call.duration = SLICE_SECONDS / 2 if call.when == "call" else 0
    return (yield)
"""
FILES = {
    "pytest.ini": b"[pytest]\ntestpaths = tests",
    "tests/unit/test_x.py": PLAIN,
    "tests/unit/ci/test_x.py": PLAIN,
    "tests/unit/full/test_x.py": PLAIN,
    "tests/new/test_x.py": SIZES.format('@pytest.mark.full_for("2", "3")').encode(),
    "tests/new/full/test_x.py": PLAIN,
    "tests/static/test_x.py": PLAIN,
}
QUICK = {"unit a"}
CI = {"unit/ci a", "new size[1]"}
FULL = {"unit/full a", "new size[2]", "new size[3]", "new/full a"}
COMMITS = [f"{number:07x}" for number in range(100 * FILES_PER_DRAW)]


def commits_that_draw_only(folder):
    def drawn(commit):
        return [file for file in FILES if is_in_slice(commit, file)]

    return [commit for commit in COMMITS if drawn(commit) == [f"tests/{folder}/test_x.py"]]


COMMIT, *OTHER_COMMITS = commits_that_draw_only("new/full")


@pytest.fixture
def run_sample(tmp_path):
    write_tree(tmp_path, FILES)
    plugins = "-pxdist", "-ptests.support.tiers", "-ptests.support.time_report"
    command = [sys.executable, "-m", "pytest", "-rp", "--import-mode=importlib", *plugins]
    env = os.environ | {"PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}

    def run(*args, code=0):
        done = subprocess.run(
            [*command, *args], cwd=tmp_path, env=env, capture_output=True, text=True
        )
        assert done.returncode == code, done.stdout + done.stderr
        return done.stdout + done.stderr

    return run


def passed(output):
    return set(map(" ".join, re.findall(r"PASSED tests/(\S+)/test_x.py::test_(\S+)", output)))


SELECTIONS = {
    "": QUICK,
    "-n1": QUICK,
    "--tier ci": QUICK | CI,
    "--tier ci -m ci": CI,
    "--tier full": QUICK | CI | FULL,
    "--run-slow": QUICK | CI | FULL,
    "tests/unit": {"unit a", "unit/ci a"},
    "tests/new tests/unit/full": {"new size[1]", "unit/full a"},
    "tests/new/test_x.py": {"new size[1]", "new size[2]", "new size[3]"},
    "tests/unit/ci tests/new/full/test_x.py::test_a": {"unit/ci a", "new/full a"},
    "-k test_a": {"unit a", "unit/ci a", "unit/full a", "new/full a"},
    "tests/static": {"static a"},
    f"--tier ci --slice {COMMIT}": QUICK | CI | {"new/full a"},
    f"--slice {COMMIT}{33 * 'f'}": {"new/full a"},
    f"--slice {commits_that_draw_only('new')[0]}": {"new size[2]", "new size[3]"},
}


@pytest.mark.full_except("tests/unit")
@pytest.mark.full_for("-n1")
@pytest.mark.parametrize("args", SELECTIONS)
def test_command_line_selects_a_tier(run_sample, args):
    assert passed(run_sample(*args.split())) == SELECTIONS[args]


def test_slices_draw_files_about_equally_often_except_those_that_need_qemu():
    def draws(file):
        return sum(is_in_slice(commit, file) for commit in COMMITS)

    assert all(70 < draws(file) < 130 for file in FILES)
    assert draws("tests/e2e/vm/full/test_x.py") == 0


def test_slice_imports_only_the_files_that_it_draws(run_sample, tmp_path):
    (tmp_path / "tests/unit/full/test_x.py").write_text("raise SystemError")
    output = run_sample("--tier", "ci", "--slice", COMMIT)
    assert f"uv run pytest --slice {COMMIT}" in output


def test_slice_ends_with_its_time_and_another_commit_runs_other_tests(run_sample, tmp_path):
    many = SIZES.format("").replace("[1, 2, 3]", "range(50)")
    (tmp_path / "tests/new/full/test_x.py").write_text(many)
    (tmp_path / "conftest.py").write_text(EACH_TEST_TAKES_HALF_OF_THE_SLICE)
    first = run_sample("--tier", "ci", "--slice", COMMIT)
    second = run_sample("--slice", OTHER_COMMITS[0])
    assert "48 skipped" in first
    assert passed(first) > QUICK | CI
    assert len(passed(second)) == 2
    assert not passed(second) <= passed(first)

"""Which tests a command line selects: the folders of the tiers, the markers and the slices."""

import os
import re
import subprocess
import sys

import pytest

from tests.support.folders import write_tree
from tests.support.preloaded import ROOT
from tests.support.tiers import SLICES

PLAIN = b"def test_a(): pass"
SIZES = """
import pytest

{}
@pytest.mark.parametrize("size", [1, 2, 3])
def test_size(size): pass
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
    "--tier ci --slice 0000000": QUICK | CI | {"new/full a"},
}


@pytest.mark.full_for("-n1")
@pytest.mark.parametrize("args", SELECTIONS)
def test_command_line_selects_a_tier(run_sample, args):
    assert passed(run_sample(*args.split())) == SELECTIONS[args]


def test_run_ends_with_the_time_of_each_folder(run_sample):
    rows = re.findall(r"^ +[\d.]+s +(\d) tests  (\S+)$", run_sample("--tier", "ci"), re.MULTILINE)
    assert sorted(rows) == [("1", "tests/new"), ("1", "tests/unit"), ("1", "tests/unit/ci")]


def test_marker_keeps_only_the_variant_with_a_value_out_of_the_full_tier(run_sample, tmp_path):
    (tmp_path / "tests/unit/test_x.py").write_text(SIZES.format("@pytest.mark.full_except(size=2)"))
    assert passed(run_sample()) == {"unit size[2]"}


def test_slices_take_turns_with_the_tests_of_the_full_tier(run_sample):
    outputs = [run_sample("--slice", f"{number:07x}") for number in range(len(FULL))]
    assert sorted(test for output in outputs for test in passed(output)) == sorted(FULL)
    assert "uv run pytest --slice 0000001" in outputs[1]


def test_slice_has_tests_at_even_steps_and_follows_the_start_of_the_hash(run_sample, tmp_path):
    many = SIZES.format("").replace("[1, 2, 3]", f"range({3 * SLICES})")
    (tmp_path / "tests/new/full/test_x.py").write_text(many)
    whole_hash = f"{SLICES + 7:07x}" + 33 * "f"
    expected = {f"new/full size[{7 + step * SLICES}]" for step in range(3)}
    assert passed(run_sample("--slice", whole_hash)) == expected


def test_slice_needs_a_hash(run_sample):
    assert "invalid commit_hash value: 'HEAD'" in run_sample("--slice", "HEAD", code=4)


@pytest.mark.parametrize(
    ("marker", "error"),
    [
        ("@pytest.mark.full", "tier follows from its folder"),
        ("pytestmark = pytest.mark.ci", "tier follows from its folder"),
        ("@pytest.mark.full_for", "must name variants of one function"),
        ('pytestmark = pytest.mark.full_for("1")', "must name variants of one function"),
        ('@pytest.mark.full_for("1")\ndef test_plain(): pass', "must name variants of one"),
        ('@pytest.mark.full_for("1", "2", "3")', "all variants are in the tier full"),
        ('@pytest.mark.full_for("1", "4")', "has no variant '4'"),
        ("@pytest.mark.full_except(size=4)", "has no variant {'size': 4}"),
    ],
)
def test_mistake_in_a_marker_is_an_error(run_sample, tmp_path, marker, error):
    (tmp_path / "tests/unit/test_x.py").write_text(SIZES.format(marker))
    assert error in run_sample("--strict-tiers", code=2)

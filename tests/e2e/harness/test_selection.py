"""Which tests a command line selects, and the list of tiers."""

import os
import re
import subprocess
import sys

import pytest

from tests.support.preloaded import ROOT
from tests.support.tiers import Tiers

LIST = """
["tests/unit"]
tier = "quick"

["tests/unit/test_sample.py"]
full = ["test_costly"]
ci = ["test_costly[1]"]

["tests/lab/test_sample.py"]
tier = "full"
"""
SAMPLE = """
import pytest

def test_cheap(): pass

@pytest.mark.parametrize("size", [1, 2])
def test_costly(size): pass
"""
QUICK = {"unit cheap"}
CI = {"unit costly[1]", "new cheap", "new costly[1]", "new costly[2]"}
FULL = {"unit costly[2]", "lab cheap", "lab costly[1]", "lab costly[2]"}


def run_pytest(folder, *args, **variables):
    command = [sys.executable, "-m", "pytest", *args]
    env = os.environ | variables
    result = subprocess.run(command, cwd=folder, env=env, capture_output=True, text=True)
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


@pytest.fixture
def run_sample(tmp_path):
    for folder in ("unit", "new", "lab"):
        (tmp_path / "tests" / folder).mkdir(parents=True)
        (tmp_path / "tests" / folder / "test_sample.py").write_text(SAMPLE)
    (tmp_path / "tests/tiers.toml").write_text(LIST)
    (tmp_path / "pytest.ini").write_text("[pytest]\ntestpaths = tests")
    plugins = "-pxdist", "-ptests.support.tiers", "-ptests.support.time_report"
    variables = {"PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}

    def run(*args):
        return run_pytest(tmp_path, "-rp", "--import-mode=importlib", *plugins, *args, **variables)

    return run


@pytest.mark.parametrize(
    ("args", "expected"),
    [
        ("", QUICK),
        ("-n1", QUICK),
        ("--tier ci", QUICK | CI),
        ("--tier ci -m ci", CI),
        ("--tier full", QUICK | CI | FULL),
        ("--run-slow", QUICK | CI | FULL),
        ("tests/unit", {"unit cheap", "unit costly[1]"}),
        (
            "tests/unit tests/lab/test_sample.py::test_cheap",
            QUICK | {"unit costly[1]", "lab cheap"},
        ),
        ("-k lab", FULL - {"unit costly[2]"}),
    ],
    ids=["plain", "workers", "ci", "only ci", "full", "run-slow", "folder", "file", "keyword"],
)
def test_command_line_selects_a_tier(run_sample, args, expected):
    passed = re.findall(r"PASSED tests/(\w+)/\S+::test_(\S+)", run_sample(*args.split()))
    assert set(map(" ".join, passed)) == expected


def test_run_ends_with_the_time_of_each_folder(run_sample):
    rows = re.findall(r"^ +[\d.]+s +(\d) tests  (\S+)$", run_sample("--tier", "ci"), re.MULTILINE)
    assert sorted(rows) == [("2", "tests/unit"), ("3", "tests/new")]


def test_list_names_only_variants_that_exist_and_leaves_no_folder_to_the_full_run():
    collected = run_pytest(ROOT, "-n0", "--collect-only", "-q", "--tier", "full")
    names = {}
    for file, name in re.findall(r"^(tests/\S+?\.py)::(?:\w+::)?(.+)$", collected, re.MULTILINE):
        names.setdefault(file, set()).add(name)
    tiers = Tiers(ROOT)
    for path in tiers.entries:
        variants = {name for name in tiers.names_in(path) if "[" in name}
        assert variants <= names.get(path, set()), f"correct tests/tiers.toml for {path}"
    in_ci = {file for file in names for name in names[file] if tiers.of_test(file, name) != "full"}
    assert {os.path.dirname(file) for file in in_ci} == {os.path.dirname(file) for file in names}

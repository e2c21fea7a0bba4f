"""Which tests a command line selects, and the tier markers."""

import os
import re
import subprocess
import sys

import pytest

from tests.support.preloaded import ROOT

MARKERS = {
    "unit": '@pytest.mark.tier("full")\n@pytest.mark.tier("ci", "1")',
    "new": "",
    "lab": 'pytestmark = pytest.mark.tier("full")',
}
SAMPLE = """
import pytest

def test_cheap(): pass

{}
@pytest.mark.parametrize("size", [1, 2])
def test_costly(size): pass
"""
QUICK = {"unit cheap"}
CI = {"unit costly[1]", "new cheap", "new costly[1]", "new costly[2]"}
FULL = {"unit costly[2]", "lab cheap", "lab costly[1]", "lab costly[2]"}


def run_pytest(folder, *args, code=0, **variables):
    command = [sys.executable, "-m", "pytest", *args]
    env = os.environ | variables
    result = subprocess.run(command, cwd=folder, env=env, capture_output=True, text=True)
    assert result.returncode == code, result.stdout + result.stderr
    return result.stdout


@pytest.fixture
def run_sample(tmp_path):
    for folder, markers in MARKERS.items():
        (tmp_path / "tests" / folder).mkdir(parents=True)
        (tmp_path / "tests" / folder / "test_sample.py").write_text(SAMPLE.format(markers))
    (tmp_path / "pytest.ini").write_text("[pytest]\ntestpaths = tests")
    plugins = "-pxdist", "-ptests.support.tiers", "-ptests.support.time_report"
    variables = {"PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}

    def run(*args, code=0):
        return run_pytest(
            tmp_path, "-rp", "--import-mode=importlib", *plugins, *args, code=code, **variables
        )

    return run


@pytest.mark.tier("full", "workers")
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


def test_marker_names_a_variant_by_value_and_outranks_file_and_folder(run_sample, tmp_path):
    markers = MARKERS["lab"] + '\n@pytest.mark.tier("quick", size=2)'
    (tmp_path / "tests/lab/test_sample.py").write_text(SAMPLE.format(markers))
    assert re.findall(r"PASSED tests/lab/\S+::(\S+)", run_sample()) == ["test_costly[2]"]


@pytest.mark.parametrize(
    ("marker", "error"),
    [
        ('tier("ful")', "one of quick, ci, full"),
        ("full", 'write pytest.mark.tier("NAME")'),
        ('tier("ci", "1", "3")', "has no variant '3'"),
        ('tier("ci", size=3)', "has no variant {'size': 3}"),
    ],
)
def test_mistake_in_a_marker_is_an_error(run_sample, tmp_path, marker, error):
    (tmp_path / "tests/unit/test_sample.py").write_text(SAMPLE.format(f"@pytest.mark.{marker}"))
    assert error in run_sample("--strict-tiers", code=2)


def test_markers_name_only_variants_that_exist_and_leave_no_folder_to_the_full_run():
    in_ci = run_pytest(ROOT, "-n0", "--collect-only", "-qq", "--strict-tiers", "-m", "not full")
    folders = {ROOT / name for name in re.findall(r"^(tests/\S+)/\w+\.py: ", in_ci, re.MULTILINE)}
    assert folders == {file.parent for file in ROOT.glob("tests/**/test_*.py")}

"""The expensive tests of ``../test_rust_tools.py``."""

import subprocess
import sys

import pytest

from tests.e2e.debian13.test_rust_tools import IN_LAB, NEED_GNU_STAT, SUITES, lab_environment
from tests.e2e.debian13.test_rust_tools import pytestmark as pytestmark

TIMEOUT_S = 580


@pytest.mark.parametrize("suite", SUITES)
def test_suite_passes_with_uutils_and_sudo_rs(suite, tmp_path, pytestconfig):
    env = lab_environment(suite, tmp_path, pytestconfig)
    run_tests = [sys.executable, "-m", "pytest", "-n0", "-q", "--tb=short"]
    if "::" not in SUITES[suite][0]:  # a test that is named runs whatever its tier
        run_tests += ["-m", "not full"]
    if suite != "gnu_stat":
        run_tests += [f"--deselect={test}" for test in NEED_GNU_STAT]
    done = subprocess.run([*IN_LAB, *run_tests, *SUITES[suite]], env=env, timeout=TIMEOUT_S)
    assert done.returncode == 0

"""The expensive tests of ``../test_benchmarks.py``."""

import re
import subprocess
import sys

import pytest

from tests.bench.test_benchmarks import SMALL_RUNS
from tests.bench.test_benchmarks import pytestmark as pytestmark
from tests.support.bench_run import GOAL_MISSED
from tests.support.pages import ROOT


@pytest.mark.parametrize("name", SMALL_RUNS)
def test_benchmark_runs_to_its_end(name):
    command = [sys.executable, "-m", f"tests.bench.{name}", *SMALL_RUNS[name].split()]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True)
    print(done.stdout)
    assert done.returncode in (0, GOAL_MISSED), done.stderr
    assert ": exit code" not in done.stdout  # fleet reports a failed command, and goes on
    assert re.search(r"\d", done.stdout)

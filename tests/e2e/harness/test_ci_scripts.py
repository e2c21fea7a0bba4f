"""The scripts in .ci/ leave out no test and no shell script. They run in a small copy."""

import os
import shlex
import shutil
import subprocess
import sys

import pytest
import yaml

from tests.support.preloaded import ROOT
from tests.support.stub_programs import write_program

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the scripts need Linux")


@pytest.fixture
def run(tmp_path):
    """Run a script without the installation, and with a pytest that only collects."""
    shutil.copytree(ROOT / ".ci", tmp_path / ".ci")
    for name in ("install-tools", "install-labs", "static", "latest", "oldest"):
        write_program(tmp_path / ".ci" / name, f"echo ran {name}")
    options = "-p tests.support.tiers --import-mode=importlib --assert=plain --collect-only -qq"
    write_program(tmp_path / "uv", f'shift; {shlex.quote(sys.executable)} -Pm "$@" {options}')
    env = os.environ | {
        "PATH": f"{tmp_path}:{os.environ['PATH']}",
        "PYTHONPATH": str(ROOT),
        "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
    }

    def run(*command):
        return subprocess.run(command, cwd=tmp_path, env=env, capture_output=True, text=True)

    return run


@pytest.mark.parametrize(
    ("failing", "output"),
    [
        ("nothing", "The static checks passed."),
        ("static", "ran static"),
        ("labs", "ran labs"),
        ("--strict-tiers", "ran run pytest -n 0 --collect-only"),
        ("--slice", "ran run pytest --tier ci --slice 1a2b3c4"),
    ],
)
def test_run_fails_with_any_of_its_steps_and_shows_its_output(run, tmp_path, failing, output):
    step = f'echo "ran $1"; case "$1" in *{failing}*) exit 1 ;; esac'
    write_program(tmp_path / ".ci/static", f"set -- static; {step}")
    write_program(tmp_path / ".ci/install-labs", f"set -- labs; {step}")
    write_program(tmp_path / "uv", f'set -- "$*"; {step}')
    write_program(tmp_path / "git", "echo 1a2b3c4")
    done = run(".ci/run")
    assert done.returncode == (0 if failing == "nothing" else 1)
    assert output in done.stdout
    assert "uv run pytest --slice 1a2b3c4" in done.stdout


def test_failed_part_fails_the_run_but_does_not_stop_it(run, tmp_path):
    write_program(tmp_path / "uv", "exit 1")
    done = run(".ci/full", "kiosk", "oldest")
    assert (done.returncode, done.stderr) == (1, "failed: kiosk\n")
    assert "ran oldest" in done.stdout


def test_unknown_part_is_refused_before_anything_runs(run):
    done = run(".ci/full", "static", "kisok")
    assert (done.returncode, done.stdout) == (2, "")
    assert "unknown part 'kisok'" in done.stderr


def test_workflow_runs_every_part(run):
    jobs = yaml.safe_load((ROOT / ".github/workflows/ci.yml").read_text("utf-8"))["jobs"]
    assert jobs["full"]["strategy"]["matrix"]["part"] == run(".ci/full", "--list").stdout.split()

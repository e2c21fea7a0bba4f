"""Run a job, a project with a script ``job.sh``, in the sandbox of ``tests/jobs/``."""

import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.preloaded import ROOT
from tests.support.sshd import sudo_skip_reason
from tests.support.waiting import TIMEOUT_S

JOBS = ROOT / "tests" / "jobs"
_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
_UNSHARE = ["unshare", "--mount", "--net", "--uts", "--ipc", "--pid", "--fork", "--kill-child"]

needs_sandbox = pytest.mark.skipif(bool(sudo_skip_reason()), reason=sudo_skip_reason())


def run_job(job, scratch, command, folders=()):
    """Run a job in which ``preflight`` stands for ``command``, which needs ``folders``."""
    bytecode = ROOT / "build" / "jobs-bytecode"  # a job cannot write next to the source files
    bytecode.mkdir(parents=True, exist_ok=True)
    visible = [ROOT, Path(sys.prefix), Path(sys.base_prefix), *folders]
    done = subprocess.run(
        [*_UNSHARE, "bash", JOBS / "sandbox.sh", "controller", scratch, job, bytecode, *visible],
        env={"PATH": _PATH, "LANG": "C.UTF-8", "USER": "root", "PREFLIGHT_COMMAND": command},
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        errors="replace",
        timeout=5 * TIMEOUT_S,
        check=False,
    )
    if done.returncode:
        pytest.fail(done.stdout, pytrace=False)
    assert "Traceback" not in done.stdout, done.stdout
    assert "job: the second apply changed nothing" in done.stdout, "the job never calls apply"

"""Run a job, a project with a script ``job.sh``, in the sandbox of ``tests/jobs/``."""

import os
import re
import shlex
import subprocess
import sys
import tempfile
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.support.labs import require_lab
from tests.support.preloaded import HEADLESS, ROOT
from tests.support.sshd import sudo_skip_reason
from tests.support.waiting import TIMEOUT_S, wait_until

JOBS = ROOT / "tests" / "jobs"
_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
_UNSHARE = ["unshare", "--mount", "--net", "--uts", "--ipc", "--pid", "--fork", "--kill-child"]

needs_sandbox = pytest.mark.skipif(bool(sudo_skip_reason()), reason=sudo_skip_reason())


def run_job(job, scratch, folders=(), command=None):
    """Run a job that needs ``folders``. Its ``preflight`` is this checkout's, or ``command``."""
    bytecode = ROOT / "build" / "jobs-bytecode"  # a job cannot write next to the source files
    bytecode.mkdir(parents=True, exist_ok=True)
    visible = [ROOT, Path(sys.prefix), Path(sys.base_prefix), *folders]
    environment = {"PATH": _PATH, "LANG": "C.UTF-8", "USER": "root", "PREFLIGHT_COMMAND": command}
    if command is None:
        environment |= {"PREFLIGHT_COMMAND": shlex.quote(HEADLESS), "JOB_PYTHON": sys.executable}
    with _lab_for(job) as lab_variables:
        done = subprocess.run(
            [
                *_UNSHARE,
                "bash",
                JOBS / "sandbox.sh",
                "controller",
                scratch,
                job,
                bytecode,
                *visible,
            ],
            env=environment | lab_variables,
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


@contextmanager
def _lab_for(job):
    """Yield the variables that ``sandbox.sh`` needs if the job has the step ``debian13``."""
    if not re.search(r"^[^#\n]*\bdebian13 ", (job / "job.sh").read_text(), re.MULTILINE):
        yield {}
        return
    lab = require_lab("debian13")
    # systemd manages every cgroup that it can see, so it gets an empty one as its root.
    cgroup = Path(tempfile.mkdtemp(prefix="preflight-job-", dir=own_cgroup()))
    try:
        yield {"JOB_LAB": str(lab / "root"), "JOB_CGROUP": str(cgroup)}
    finally:
        wait_until(
            lambda: "populated 0" in (cgroup / "cgroup.events").read_text(),
            lambda: f"the job left a process in {cgroup}",
        )
        for folder, _, _ in os.walk(cgroup, topdown=False):
            os.rmdir(folder)


def own_cgroup():
    """Return the folder of this process's cgroup, in the hierarchy of cgroup version 2."""
    mounts = ["findmnt", "--types=cgroup2", "--first-only", "--noheadings", "--output=TARGET"]
    hierarchy = subprocess.check_output(mounts, text=True).strip()
    return Path(hierarchy, Path("/proc/self/cgroup").read_text().partition("0::/")[2].strip())

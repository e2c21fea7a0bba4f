"""Ordinary jobs: small projects that must work with the default settings.

Each folder in ``projects/`` is a project as a user would write it, with a script ``job.sh`` that
applies the project and tests the effect. CONTRIBUTING.md explains how to add one.
"""

import os
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.preloaded import HEADLESS, ROOT
from tests.support.releases import Release
from tests.support.sshd import sudo_skip_reason
from tests.support.waiting import TIMEOUT_S

HERE = Path(__file__).parent
JOBS = sorted(folder.name for folder in (HERE / "projects").iterdir())
PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
UNSHARE = ["unshare", "--mount", "--net", "--uts", "--ipc", "--pid", "--fork", "--kill-child"]

pytestmark = pytest.mark.skipif(bool(sudo_skip_reason()), reason=sudo_skip_reason())


@pytest.fixture(scope="session")
def product(tmp_path_factory):
    """Return the command under test, and the folders that it needs."""
    folders = [ROOT, Path(sys.prefix), Path(sys.base_prefix)]
    version = os.environ.get("PREFLIGHT_JOBS_RELEASE")
    if not version:
        return shlex.quote(str(HEADLESS)), folders
    root = tmp_path_factory.mktemp("release")
    return Release(version, root).shell_command, [*folders, root]


@pytest.mark.parametrize("name", JOBS)
def test_job(name, product, tmp_path):
    command, folders = product
    bytecode = ROOT / "build" / "jobs-bytecode"  # a job cannot write next to the source files
    bytecode.mkdir(parents=True, exist_ok=True)
    arguments = ["controller", tmp_path, HERE / "projects" / name, bytecode, *folders]
    done = subprocess.run(
        [*UNSHARE, "bash", HERE / "sandbox.sh", *arguments],
        env={"PATH": PATH, "LANG": "C.UTF-8", "USER": "root", "PREFLIGHT_COMMAND": command},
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

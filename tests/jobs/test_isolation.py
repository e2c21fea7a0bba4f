"""A job that boots systemd cannot change this computer, and leaves nothing behind."""

import shlex
from pathlib import Path

import pytest

from tests.support.jobs import JOBS, needs_sandbox, own_cgroup, run_job
from tests.support.preloaded import HEADLESS

pytestmark = needs_sandbox


def test_machines_with_systemd_cannot_change_this_computer(tmp_path):
    run_job(JOBS / "isolation", tmp_path, shlex.quote(str(HEADLESS)))


def test_failed_job_leaves_no_process_and_no_cgroup(tmp_path):
    job, scratch = tmp_path / "job", tmp_path / "scratch"
    job.mkdir()
    scratch.mkdir()
    (job / "job.sh").write_text('debian13 lobby 2201\nfail "$JOB_CGROUP"\n')
    with pytest.raises(pytest.fail.Exception, match="line 2: /") as failure:
        run_job(job, scratch, "false", [job])
    cgroup = Path(str(failure.value).partition("line 2: ")[2].strip())
    assert cgroup.parent == own_cgroup()
    assert not cgroup.exists()  # the kernel removes no cgroup that has a process

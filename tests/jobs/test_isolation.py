"""A job cannot change this computer, even if it boots systemd, and leaves nothing behind."""

from pathlib import Path

import pytest

from tests.support.folders import write_tree
from tests.support.jobs import JOBS, needs_sandbox, own_cgroup, run_job

pytestmark = needs_sandbox

FORKED_PLAYBOOK = b"tasks: [{file: {dest: /etc/written-by-a-job, content: '{{ env.WORD }}'}}]"
FORKED_JOB = b"""
rm /run/bin/preflight  # only the fork server is left
WORD=inside apply site.yml -t localhost
prints inside cat /etc/written-by-a-job
refused 'missing.yml' preflight apply missing.yml
"""


def test_machines_with_systemd_cannot_change_this_computer(tmp_path):
    run_job(JOBS / "isolation", tmp_path)


def test_failed_job_leaves_no_process_and_no_cgroup(tmp_path):
    job, scratch = tmp_path / "job", tmp_path / "scratch"
    job.mkdir()
    scratch.mkdir()
    (job / "job.sh").write_text('debian13 lobby 2201\nfail "$JOB_CGROUP"\n')
    with pytest.raises(pytest.fail.Exception, match="line 2: /") as failure:
        run_job(job, scratch, [job], "false")
    cgroup = Path(str(failure.value).partition("line 2: ")[2].strip())
    assert cgroup.parent == own_cgroup()
    assert not cgroup.exists()  # the kernel removes no cgroup that has a process


def test_fork_server_runs_the_commands_inside_the_sandbox(tmp_path):
    job, scratch = tmp_path / "job", tmp_path / "scratch"
    write_tree(job, {"job.sh": FORKED_JOB, "site.yml": FORKED_PLAYBOOK})
    scratch.mkdir()
    run_job(job, scratch, [job])
    assert not Path("/etc/written-by-a-job").exists()

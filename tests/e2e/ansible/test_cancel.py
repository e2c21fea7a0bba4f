"""A cancel of the plugin ``ansible`` leaves nothing behind, and its processes are limited."""

import signal

from tests.support.ansible_site import FIRST_TASK_S
from tests.support.processes import sleepers, unique_duration
from tests.support.waiting import wait_until


def remote_folders(site):
    return list(site.there.glob("remote/ansible-tmp-*"))


def cancel(site, run):
    """Cancel the run, and assert that the plugin stopped by itself, within the grace period."""
    run.send(signal.SIGINT)
    assert run.wait_for("task_finished")["status"] == "cancelled"
    run.finish()
    assert "killed" not in str(
        [event for event in run.events if event["type"].startswith("plugin")]
    )
    wait_until(lambda: not site.processes(), lambda: str(site.processes()), timeout_s=2)
    assert not site.server.ops()
    assert not list(site.temporary.glob("preflight-ansible-*"))


def test_a_cancel_stops_the_remote_command_and_removes_its_temporary_folder(site):
    duration = unique_duration()
    site.write(f"roles/web/files/{site.there.name}.sh", f"#!/bin/sh\nsleep {duration}\n")
    site.write("ansible.cfg", "[defaults]\nremote_tmp = THERE/remote\n")
    site.role({"script": f"{site.there.name}.sh"})
    with site.start() as run:
        wait_until(lambda: sleepers(duration), timeout_s=FIRST_TASK_S)
        assert remote_folders(site)
        cancel(site, run)
    assert not sleepers(duration)
    assert not remote_folders(site)

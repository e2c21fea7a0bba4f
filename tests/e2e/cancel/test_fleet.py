"""Cancelling part of a fleet, and plugins that ignore a cancel."""

from __future__ import annotations

import signal
from pathlib import Path

import pytest

from tests.support.command import RunningCommand, gone
from tests.support.fleet import inventory, write_project
from tests.support.ssh_fixtures import Servers
from tests.support.sshd import sshd_skip_reason
from tests.support.waiting import wait_until

pytestmark = pytest.mark.skipif(bool(sshd_skip_reason()), reason=sshd_skip_reason() or "-")


def test_plugin_ignoring_a_cancel_is_killed_with_its_remote_command(
    servers: Servers, tmp_path: Path
) -> None:
    server = servers.get()
    probe: dict[str, object] = {
        "name": "P",
        "module": "slow_probe",
        "params": {"mode": "stubborn", "seconds": 300},
    }
    args = write_project(tmp_path, inventory(server, ["far"]), probe)
    with RunningCommand(tmp_path, args, events=True) as command:
        command.wait_for("task_output")
        wait_until(lambda: len(server.ops()) >= 2)
        pids = [seen.pid for seen in server.ops()]
        plugin = int(str(command.wait_for("plugin_spawned")["pid"]))
        command.send(signal.SIGINT)
        stopped = command.wait_for("plugin_stopped")
        assert (stopped["how"], stopped["signal"]) == ("killed", "SIGKILL")
        assert command.finish() == 130
    assert gone([plugin, *pids])
    assert command.wait_for("cancel_finished")["outcome"] == "killed"
    assert command.wait_for("target_op_cancelled")["target"] == "far"
    assert "survivors" not in command.wait_for("target_op_cancelled")

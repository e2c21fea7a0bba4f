"""The expensive tests of ``../test_cancel.py``."""

from __future__ import annotations

import signal
from pathlib import Path

from tests.e2e.cancel.test_cancel import spawned, wait_for_target, write_project
from tests.support.command import RunningCommand, gone
from tests.support.waiting import wait_until


def test_stubborn_plugin_and_its_command_are_killed_after_the_grace_period(
    tmp_path: Path,
) -> None:
    with RunningCommand(tmp_path, write_project(tmp_path, "stubborn"), events=True) as command:
        plugin = spawned(command)
        pids = wait_for_target(command, plugin)
        command.send(signal.SIGINT)
        wait_until(lambda: gone([plugin, *pids]))
        assert command.finish() == 130
    assert command.wait_for("cancel_finished")["elapsed_ms"] >= 1900
    stopped = command.wait_for("plugin_stopped")
    assert (stopped["how"], stopped["signal"]) == ("killed", "SIGKILL")
    assert command.wait_for("cancel_finished")["outcome"] == "killed"

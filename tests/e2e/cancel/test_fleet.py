"""Cancelling part of a fleet, and plugins that ignore a cancel."""

from __future__ import annotations

import asyncio
import signal
from pathlib import Path

import pytest

from tests.support.command import RunningCommand, gone
from tests.support.fleet import cancel, ends, inventory, shell, write_project
from tests.support.ssh_fixtures import Servers
from tests.support.sshd import sshd_skip_reason
from tests.support.tcp_proxy import proxy
from tests.support.waiting import default_timeout, eventually, wait_until

pytestmark = pytest.mark.skipif(bool(sshd_skip_reason()), reason=sshd_skip_reason() or "-")


@pytest.mark.parametrize("path", ["a", "a/hang"])
def test_one_target_is_cancelled_and_no_other_is_touched(
    servers: Servers, folder: Path, tmp_path: Path, path: str
) -> None:
    server, go = servers.get(), folder / "go"
    wait = f"echo up; until [ -e {go} ]; do sleep 0.05; done"
    tasks = [shell("Hang", wait), shell("After", "echo after")]
    args = write_project(tmp_path, inventory(server, ["a", "b"]), *tasks)
    with RunningCommand(tmp_path, [*args, "--run-id", "r"], events=True) as command:
        for name in ("a", "b"):
            command.wait_for("task_output", target=name)
        cancel(tmp_path, "r", path)
        hung = command.wait_for("task_finished", target="a", task="hang")
        after = command.wait_for("task_finished", target="a", task="after")
        assert not [event for event in command.events if event["type"] == "target_op_cancelled"][1:]
        go.touch()
        assert command.finish() == 130
    assert hung["status"] == "cancelled"
    assert after["status"] == ("cancelled" if path == "a" else "skipped")
    assert ends(command) == {"a": "cancelled", "b": "ok"}
    assert command.wait_for("task_finished", target="b", task="after")["status"] == "changed"
    assert server.ops() == []


@pytest.mark.parametrize(
    "task",
    [
        shell("Wait", "sleep 300 & echo up; wait"),
        {"name": "P", "module": "slow_probe", "params": {"mode": "polite", "seconds": 300}},
    ],
    ids=["shell", "plugin"],
)
async def test_cancel_needs_no_reply_from_the_target(
    servers: Servers, tmp_path: Path, task: dict[str, object]
) -> None:
    """The kill takes half a round trip."""
    server = servers.get()
    async with default_timeout(), proxy(server.port) as line:
        transport: dict[str, object] = {"port": line.port, "host_key_policy": "insecure"}
        args = write_project(tmp_path, inventory(server, ["far"], far=transport), task)
        with RunningCommand(tmp_path, args, events=True) as command:
            await asyncio.to_thread(command.wait_for, "task_output")
            await eventually(lambda: len(server.ops()) >= 2)
            pids = [process.pid for process in server.ops()]
            line.hold_replies()
            command.send(signal.SIGINT)
            await eventually(lambda: gone(pids))
            line.thaw()
            assert await asyncio.to_thread(command.finish) == 130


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

"""The expensive tests of ``../test_fleet.py``."""

from __future__ import annotations

import asyncio
import signal
from pathlib import Path

import pytest

from tests.e2e.cancel.test_fleet import pytestmark as pytestmark
from tests.support.command import RunningCommand, gone
from tests.support.fleet import cancel, ends, inventory, shell, write_project
from tests.support.ssh_fixtures import Servers
from tests.support.tcp_proxy import proxy
from tests.support.waiting import default_timeout, eventually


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

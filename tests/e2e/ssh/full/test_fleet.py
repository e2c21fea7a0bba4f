"""The expensive tests of ``../test_fleet.py``."""

from __future__ import annotations

import signal
from pathlib import Path

from tests.support.command import HOLD_SHUTDOWN, RunningCommand
from tests.support.fleet import inventory, names, shell, write_project
from tests.support.ssh_fixtures import Servers
from tests.support.waiting import wait_until


def test_a_second_run_changes_nothing_on_many_targets(
    servers: Servers, folder: Path, tmp_path: Path
) -> None:
    config = inventory(servers.get(), names(8))
    tasks: list[dict[str, object]] = [
        {"name": f"F{n}", "file": {"dest": f"{folder}/{{{{ target.name }}}}/{n}", "content": "x"}}
        for n in range(5)
    ]
    args = write_project(tmp_path, config, *tasks)
    with RunningCommand(tmp_path, args, events=True) as command:
        assert command.finish() == 0, command.stderr()
    with RunningCommand(tmp_path, args, events=True) as command:
        assert command.finish() == 0
    counts = command.wait_for("run_finished")["tasks"]
    assert counts == {
        **{"ok": 40, "changed": 0, "skipped": 0},
        **{"failed": 0, "ignored": 0, "cancelled": 0, "unreachable": 0},
    }


def test_second_signal_skips_the_grace_and_third_exits(
    servers: Servers, tmp_path: Path
) -> None:  # after the third, the control shells clean up
    server = servers.get()
    stubborn = "trap '' TERM INT HUP; echo up; while :; do sleep 0.2; done"
    args = write_project(tmp_path, inventory(server, names(3)), shell("Stay", stubborn))
    for presses in (3, 2):
        with RunningCommand(tmp_path, args, events=True, prelude=HOLD_SHUTDOWN) as command:
            for name in names(3):
                command.wait_for("task_output", target=name)
            command.send(signal.SIGINT)
            command.wait_for("cancel_requested")
            command.send(signal.SIGINT)
            if presses == 2:
                ended = [command.wait_for("target_op_cancelled", target=name) for name in names(3)]
                assert [event["how"] for event in ended] == ["SIGKILL"] * 3
                assert "survivors" not in ended[0]
                command.release()
            else:
                command.send(signal.SIGTERM)
            assert command.finish() == 130
        wait_until(lambda: server.ops() == [])

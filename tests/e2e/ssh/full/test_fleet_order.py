"""The expensive tests of ``../test_fleet_order.py``."""

from __future__ import annotations

import signal
from pathlib import Path

from tests.e2e.ssh.test_fleet_order import pytestmark as pytestmark
from tests.support.command import RunningCommand
from tests.support.fleet import ends, inventory, names, shell, write_project
from tests.support.ssh_fixtures import Servers


def test_a_barrier_waits_for_every_target_that_is_still_in_the_run(
    servers: Servers, tmp_path: Path
) -> None:
    """One target fails, one is unreachable, one skips the task, and concurrency is limited."""
    targets = names(4)
    config = inventory(servers.get(), [*targets, "fails", "dead"], dead={"port": 1})
    tasks = [
        shell("First", "sleep 0.$(( ($$ % 5) + 1 )); test {{ target.name }} != fails"),
        shell("Second", "echo second", barrier=True, when="target.name != 'web-001'"),
        shell("Third", "echo third", barrier=True),
    ]
    args = write_project(tmp_path, config, *tasks)
    with RunningCommand(tmp_path, [*args, "--concurrency", "2"], events=True) as command:
        assert command.finish() == 1
    assert ends(command) == {
        **dict.fromkeys(targets, "ok"),
        "fails": "failed",
        "dead": "unreachable",
    }
    for before, after in (("first", "second"), ("second", "third")):
        ended = [
            event["seq"]
            for event in command.events
            if event["type"] == "task_finished" and event["task"] == before
            if event["target"] in targets
        ]
        began = [
            event["seq"]
            for event in command.events
            if event["type"] == "task_started" and event["task"] == after
        ]
        assert len(ended) == len(targets)
        assert began
        assert max(map(int, map(str, ended))) < min(map(int, map(str, began)))
    skipped = command.wait_for("task_finished", target="web-001", task="second")
    assert skipped["reason"] == "when-condition-false"
    assert command.wait_for("task_finished", target="fails", task="third")["status"] == "skipped"


def test_target_waiting_at_a_barrier_can_be_cancelled(servers: Servers, tmp_path: Path) -> None:
    config = inventory(servers.get(), ["quick", "slow"])
    slow = shell("Hang", "echo up; sleep 300", when="target.name == 'slow'")
    args = write_project(tmp_path, config, slow, shell("Meet", "echo met", barrier=True))
    with RunningCommand(tmp_path, args, events=True) as command:
        command.wait_for("task_output", target="slow")
        command.wait_for("task_finished", target="quick", task="hang")
        command.send(signal.SIGINT)
        assert command.finish() == 130
    assert ends(command) == {"quick": "cancelled", "slow": "cancelled"}
    met = command.wait_for("task_finished", target="quick", task="meet")
    assert (met["status"], str(met["message"])[:11]) == ("cancelled", "not started")
    assert servers.get().ops() == []


def test_fail_fast_stops_the_run_and_reports_unstarted_targets(
    servers: Servers, folder: Path, tmp_path: Path
) -> None:
    targets = ["bad", "running", *names(3)]
    config = inventory(servers.get(), targets)
    tasks = [
        shell(
            "Fail",
            f"until [ -e {folder}/go ]; do sleep 0.02; done; exit 3",
            when="target.name == 'bad'",
        ),
        shell("Hang", "echo up; sleep 300"),
    ]
    args = write_project(tmp_path, config, *tasks)
    with RunningCommand(
        tmp_path, [*args, "--fail-fast", "--concurrency", "2"], events=True
    ) as command:
        command.wait_for("task_output", target="running")
        (folder / "go").touch()
        assert command.finish() == 1
    expected = {"bad": "failed", "running": "cancelled", **dict.fromkeys(names(3), "not_started")}
    assert ends(command) == expected
    counts = command.wait_for("run_finished")["targets"]
    assert counts == {
        **{"ok": 0, "failed": 1, "unreachable": 0},
        **{"refused": 0, "cancelled": 1, "not_started": 3},
    }
    assert command.wait_for("cancel_requested")["by"] == "fail_fast"
    assert "another target failed" in str(
        command.wait_for("task_finished", target="running", task="hang")["message"]
    )
    never = command.wait_for("target_finished", target="web-002")
    assert "fail_fast" in str(never["message"])
    assert not [event for event in command.events if event.get("target") == "web-002"][1:]
    assert servers.get().ops() == []

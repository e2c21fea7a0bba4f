"""The expensive tests of ``../test_fleet.py``."""

from __future__ import annotations

import signal
from pathlib import Path

import pytest

from tests.support.command import HOLD_SHUTDOWN, HOLD_TIMEOUTS, RunningCommand, gone, preflight
from tests.support.fleet import ends, inventory, names, shell, write_project
from tests.support.ssh_fixtures import Servers
from tests.support.waiting import wait_until

TREE = 'sleep 300 & sh -c "sleep 300 & sleep 300" & setsid sleep 300 & echo up; wait'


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


def test_dead_target_is_unreachable_and_does_not_affect_others(
    servers: Servers, tmp_path: Path
) -> None:
    config = inventory(servers.get(), ["a", "dead", "b"], dead={"port": 1})
    args = write_project(tmp_path, config, shell("Hello", "echo hello"))
    with RunningCommand(tmp_path, args, events=True) as command:
        assert command.finish() == 1
    assert ends(command) == {"a": "ok", "dead": "unreachable", "b": "ok"}
    reason = str(command.wait_for("target_unreachable")["reason"])
    assert f"{servers.get().address}:1" in reason
    counts = command.wait_for("run_finished")["targets"]
    assert isinstance(counts, dict)
    assert (counts["ok"], counts["unreachable"], counts["failed"]) == (2, 1, 0)


def test_slow_target_does_not_block_others(servers: Servers, tmp_path: Path, folder: Path) -> None:
    config = inventory(servers.get(), ["slow", "quick"])
    until = f"until [ -e {folder}/go ]; do sleep 0.02; done"
    wait = shell("Wait", until, when="target.name == 'slow'")
    args = write_project(tmp_path, config, wait, *(shell(f"T{n}", "echo x") for n in range(5)))
    with RunningCommand(tmp_path, args, events=True) as command:
        command.wait_for("target_finished", target="quick")
        (folder / "go").touch()
        assert command.finish() == 0
    order = [event["target"] for event in command.events if event["type"] == "target_finished"]
    assert order == ["quick", "slow"]


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_signal_kills_commands_on_every_target(
    servers: Servers, tmp_path: Path, number: signal.Signals
) -> None:
    server = servers.get()
    args = write_project(tmp_path, inventory(server, names(6)), shell("Hang", TREE))
    with RunningCommand(tmp_path, args, events=True) as command:
        for name in names(6):
            command.wait_for("task_output", target=name)
        wait_until(lambda: len(server.ops()) >= 6 * 5)
        pids = [process.pid for process in server.ops()]
        command.send(number)
        wait_until(lambda: gone(pids))
        assert command.finish() == 130
    assert set(ends(command).values()) == {"cancelled"}
    assert server.ops() == []


def test_task_timeout_affects_only_that_task(servers: Servers, tmp_path: Path) -> None:
    config = inventory(servers.get(), ["a", "b"])
    hang = shell("Hang", "sleep 300", when="target.name == 'a'", timeout="1s", ignore_errors=True)
    args = write_project(tmp_path, config, hang, shell("After", "echo after"))
    with RunningCommand(tmp_path, args, events=True) as command:
        assert command.finish() == 0
    assert command.wait_for("task_finished", target="a", task="hang")["reason"] == "timeout"
    assert command.wait_for("task_finished", target="a", task="after")["status"] == "changed"
    assert servers.get().ops() == []


def test_run_timeout_kills_remaining_commands(servers: Servers, tmp_path: Path) -> None:
    args = write_project(tmp_path, inventory(servers.get(), ["a", "b"]), shell("Hang", TREE))
    with RunningCommand(
        tmp_path, [*args, "--timeout", "100ms"], events=True, prelude=HOLD_TIMEOUTS
    ) as command:
        for name in "ab":
            command.wait_for("task_output", target=name)
        command.release()
        assert command.finish() == 1
    assert command.wait_for("task_finished", target="a")["reason"] == "timeout"
    assert servers.get().ops() == []


def test_sigkill_of_the_controller_leaves_nothing_on_the_targets(
    servers: Servers, tmp_path: Path
) -> None:
    server = servers.get()
    args = write_project(tmp_path, inventory(server, names(3)), shell("Hang", TREE))
    with RunningCommand(tmp_path, args, events=True) as command:
        for name in names(3):
            command.wait_for("task_output", target=name)
        command.process.kill()
        command.finish()
        assert wait_until(lambda: server.ops() == []) < 25  # before the heartbeats would time out


def test_example_plugins_behave_the_same_locally_and_over_ssh(
    servers: Servers, folder: Path, tmp_path: Path
) -> None:
    slides = tmp_path / "slides"
    (slides / "deep").mkdir(parents=True)
    (slides / "a.txt").write_text("a")
    (slides / "deep" / "b.txt").write_text("b")
    config = inventory(servers.get(), ["far", "near"], near={"transport": "local"})
    home = f"{folder}/{{{{ target.name }}}}"
    tasks: list[dict[str, object]] = [
        {
            "name": "Sync",
            "module": "signage_sync",
            "params": {"source": str(slides), "dest": f"{home}/slides"},
        },
        {
            "name": "Mark",
            "module": "marker_file",
            "params": {"path": f"{home}/ready", "content": "x"},
        },
    ]
    args = write_project(tmp_path, config, *tasks)
    seen: dict[str, list[object]] = {}
    for _ in range(2):
        with RunningCommand(tmp_path, args, events=True) as command:
            assert command.finish() == 0, command.stderr()
        for name in ("far", "near"):
            seen.setdefault(name, []).extend(
                (event["type"], event.get("task"), event.get("status"), event.get("phase"))
                for event in command.events
                if event.get("target") == name
                and str(event["type"]).startswith("task_")
                # output batching depends on timing
                and event["type"] != "task_output"
            )
    assert seen["far"] == seen["near"]
    assert ("task_finished", "sync", "ok", None) in seen["far"]
    assert (folder / "far" / "slides" / "deep" / "b.txt").read_text() == "b"


def test_cancel_reaches_the_remote_command_of_a_plugin(servers: Servers, tmp_path: Path) -> None:
    server = servers.get()
    probe: dict[str, object] = {
        "name": "P",
        "module": "slow_probe",
        "params": {"mode": "polite", "seconds": 300},
    }
    args = write_project(tmp_path, inventory(server, ["far"]), probe)
    with RunningCommand(tmp_path, [*args, "--cancel-grace", "5m"], events=True) as command:
        command.wait_for("task_output")
        wait_until(lambda: len(server.ops()) >= 2)
        pids = [process.pid for process in server.ops()]
        command.send(signal.SIGINT)
        wait_until(lambda: gone(pids))
        assert command.finish() == 130
    assert command.wait_for("plugin_cancel_received")["op"] == "run_command"
    assert command.wait_for("target_op_cancelled")["target"] == "far"


def test_undefined_variable_fails_only_its_target(servers: Servers, tmp_path: Path) -> None:
    config = inventory(servers.get(), ["a", "b"], b={"vars": {"greeting": "hi"}})
    args = write_project(tmp_path, config, shell("Say", "echo {{ vars.greeting }}"))
    with RunningCommand(tmp_path, args, events=True) as command:
        assert command.finish() == 1
    assert ends(command) == {"a": "failed", "b": "ok"}
    assert command.wait_for("task_finished", target="a")["reason"] == "template_error"


def test_facts_error_masks_a_password_that_the_target_repeats(servers, tmp_path):
    server = servers.get("ForceCommand echo no shell for open-sesame >&2; exit 1")
    write_project(tmp_path, inventory(server, ["a"], a={"password": "open-sesame"}))
    error = preflight(tmp_path, "facts").err
    assert "no shell for ******" in error
    assert "open-sesame" not in error

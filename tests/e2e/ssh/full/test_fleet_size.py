"""The expensive tests of ``../test_fleet_size.py``."""

from __future__ import annotations

import os
import socket
from collections import Counter
from collections.abc import Generator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest

from tests.e2e.ssh.test_fleet_size import pytestmark as pytestmark
from tests.support.command import Fields, RunningCommand
from tests.support.fleet import cancel, ends, inventory, names, shell, write_project
from tests.support.ssh_fixtures import Servers
from tests.support.unreachable import black_hole
from tests.support.waiting import wait_until


def test_50_targets_behind_a_server_that_takes_two_at_a_time_all_succeed(
    servers: Servers, tmp_path: Path
) -> None:
    server = servers.isolated("MaxStartups 2:100:2", "SetEnv XDG_STATE_HOME=")
    args = write_project(tmp_path, inventory(server, names(50)), shell("Hello", "echo hello"))
    with RunningCommand(tmp_path, [*args, "--concurrency", "50"], events=True) as command:
        assert command.finish(within_s=90) == 0, command.stderr()
    assert set(ends(command).values()) == {"ok"}
    message = [str(event["summary"]) for event in command.events if event["type"] == "diagnostic"]
    assert len(message) == 1, message  # once per run, however many targets were dropped
    assert "MaxStartups" in message[0]
    assert message[0].startswith(f"127.0.0.1:{server.port} dropped connections")


@contextmanager
def silent_port(*, backlog: int | None) -> Generator[int]:
    """Yield a silent port that accepts connections if it has a backlog, and else refuses them."""
    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))
        if backlog is not None:
            server.listen(backlog)
        yield server.getsockname()[1]


def session_of(pid: int) -> list[int]:
    """Return the processes in the session that ``pid`` leads."""
    pids: list[int] = []
    for entry in Path("/proc").iterdir():
        if entry.name.isdigit():
            try:
                if os.getsid(int(entry.name)) == pid:
                    pids.append(int(entry.name))
            except OSError:
                continue
    return pids


@pytest.mark.parametrize("size", [40, 200])
def test_each_target_gets_the_right_outcome(servers: Servers, tmp_path: Path, size: int) -> None:
    """20 are unreachable, 5 hang and 2 lose their connection; the rest are unaffected."""
    targets = names(size)
    hanging, cancelled, lost = targets[30:33], targets[33:35], targets[-3:-1]
    good = [servers.isolated(f"ClientAliveInterval {number}") for number in (97, 98, 99)]
    cut = servers.isolated("ClientAliveInterval 96")  # all its connections get cut
    with ExitStack() as stack:
        refused = stack.enter_context(silent_port(backlog=None))
        silent = stack.enter_context(silent_port(backlog=64))
        hole = stack.enter_context(black_hole())
        dead = dict.fromkeys(targets[3:10], refused)
        dead |= dict.fromkeys(targets[12:19], hole) | dict.fromkeys(targets[22:28], silent)
        assert len(dead) == 20
        ports = {name: good[number % 3].port for number, name in enumerate(targets)}
        ports |= dead | dict.fromkeys(lost, cut.port)
        fields: dict[str, dict[str, object]] = {
            name: {"port": port} for name, port in ports.items()
        }
        for name, port in ports.items():
            server = next(
                (candidate for candidate in (*good, cut) if candidate.port == port), good[0]
            )
            fields[name] |= {"private_key": str(server.key_file)}
            fields[name] |= {"known_hosts_file": str(server.known_hosts())}
            fields[name] |= {"timeout": "4s"} if name in dead else {"timeout": "30s"}
        tasks: list[dict[str, object]] = [
            shell("Hello", "echo hello"),
            shell("Hang", "sleep 300", when=f"target.name in {hanging}", timeout="2s"),
            shell("Wait", "echo here; sleep 300", when=f"target.name in {cancelled}"),
            shell("Lose", "echo here; sleep 300", when=f"target.name in {lost}"),
            {"name": "Look", "directory": {"path": "/tmp"}},
        ]
        args = write_project(tmp_path, inventory(good[0], targets, **fields), *tasks)
        with RunningCommand(tmp_path, [*args, "--run-id", "r"], events=True) as command:
            for name in cancelled:
                command.wait_for("task_output", target=name, task="wait", within_s=90)
                cancel(tmp_path, "r", f"{name}/wait")
            for name in lost:
                command.wait_for("task_output", target=name, task="lose", within_s=90)
            cut.cut()
            assert command.finish(within_s=90) == 1
            assert command.stderr() == ""
            wait_until(lambda: session_of(command.pid) == [])
    expected = dict.fromkeys(targets, "ok") | dict.fromkeys(dead, "unreachable")
    expected |= dict.fromkeys((*hanging, *lost), "failed") | dict.fromkeys(cancelled, "cancelled")
    assert ends(command) == expected
    assert_true_outcomes(command, size, sorted(dead), hanging, lost)
    for server in (*good, cut):
        wait_until(lambda candidate=server: candidate.ops() == [])


def assert_true_outcomes(
    command: RunningCommand, size: int, dead: list[str], hanging: list[str], lost: list[str]
) -> None:
    """Check that every target and task finishes once, and that the totals add up."""
    ended: Counter[object] = Counter(
        event["target"] for event in command.events if event["type"] == "target_finished"
    )
    assert set(ended.values()) == {1}
    reasons = {
        str(event["target"]): str(event["reason"])
        for event in command.events
        if event["type"] == "target_unreachable"
    }
    assert sorted(reasons) == dead
    prefixes = {" ".join(reason.split()[:2]) for reason in reasons.values()}
    assert prefixes == {"connection refused", "no SSH", "connection to"}
    tasks = [event for event in command.events if event["type"] == "task_finished"]
    assert len(tasks) == 5 * (size - len(dead))
    failed = {
        str(event["target"]): event["reason"] for event in tasks if event["status"] == "failed"
    }
    expected = dict.fromkeys(hanging, "timeout") | dict.fromkeys(lost, "unknown_outcome")
    assert failed == expected
    reached = size - len(dead)
    unaffected = reached - 7
    finished = command.wait_for("run_finished")
    assert _counts(finished, "targets") == {
        "ok": unaffected,
        "failed": 5,
        "unreachable": 20,
        "cancelled": 2,
    }
    assert _counts(finished, "tasks") == {
        "ok": unaffected,
        "changed": reached,
        "failed": 5,
        "cancelled": 2,
        "unreachable": len(dead),
        "skipped": 5 * size - unaffected - reached - 5 - 2 - len(dead),
    }
    numbers = [event["seq"] for event in command.events]
    assert numbers == list(range(1, len(numbers) + 1))


def _counts(finished: Fields, name: str) -> dict[str, object]:
    counts = finished[name]
    assert isinstance(counts, dict)
    return {key: count for key, count in counts.items() if count}  # pyright: ignore[reportUnknownVariableType]  # JSON

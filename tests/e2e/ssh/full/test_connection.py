"""The expensive tests of ``../test_connection.py``."""

from __future__ import annotations

import asyncio
import math
import os
import signal
from pathlib import Path

import pytest

from preflight.errors import PreflightError, Reason, TargetError, TargetUnreachable
from preflight.interfaces.target import Become, KillReport
from preflight.scripting import posix
from preflight.system.asyncssh_adapter import ping
from preflight.targets.ssh import handshake
from preflight.targets.ssh import shell as ssh_shell
from preflight.targets.ssh.target import SshTarget
from tests.e2e.ssh.test_connection import pytestmark as pytestmark
from tests.support.processes import (
    LineCollector,
    cancel_when_ready,
    kill_and_wait,
    sleepers,
    start_daemon,
    unique_duration,
    until_exists,
    wait_for_no_sleepers,
    wait_for_sleeper,
)
from tests.support.ssh_fixtures import Servers, ssh_over, ssh_target
from tests.support.sshd import accounts_skip_reason
from tests.support.tcp_proxy import proxy
from tests.support.waiting import advance_clock, default_timeout, eventually


async def exec_error(target: SshTarget, script: str, watch: LineCollector) -> PreflightError | None:
    """Run a script, and return its error instead of raising it."""
    try:
        await target.exec(script, on_line=watch)
    except PreflightError as exc:
        return exc
    return None


@pytest.mark.skipif(bool(accounts_skip_reason()), reason=accounts_skip_reason() or "-")
async def test_command_that_survives_a_disconnect_is_reported(servers: Servers) -> None:
    """The engine reconnects to look for it, but does not kill it."""
    server = servers.isolated("ClientAliveInterval 94")  # a dedicated server
    seconds = unique_duration()
    try:
        async with (
            default_timeout(),
            ssh_target(server) as target,
            asyncio.TaskGroup() as group,
        ):
            watch = LineCollector()
            running = group.create_task(
                exec_error(target, f"echo ready; exec sleep {seconds}", watch)
            )
            await watch.wait(lambda seen: "ready" in seen.of("out"))
            await wait_for_sleeper(seconds)
            for process in server.processes():
                if not process.marked and "sh" in process.command:
                    os.kill(process.pid, signal.SIGSTOP)  # hang the control shell
            server.cut()
            lost = await running
            assert isinstance(lost, TargetError)
            assert lost.reason is Reason.UNKNOWN_OUTCOME
            assert "it may still be running on the target (pid " in lost.message
            assert len(sleepers(seconds)) == 1
            assert (await target.exec("echo on")).text == "on\n"
    finally:
        kill_and_wait(*(process.pid for process in server.processes()))


@pytest.mark.usefixtures("quiet_control_shell")
async def test_commands_and_small_files_take_one_round_trip(servers: Servers, folder: Path) -> None:
    path = str(folder / "f")
    async with proxy(servers.get().port) as line, ssh_over(line, servers.get()) as target:
        await target.exec("true")
        before = line.turns
        await target.exec("cat; echo err >&2; exit 3", stdin=b"x" * 50_000, env={"A": "b"})
        assert line.turns - before == 1
        await target.put_file(path, b"y" * 50_000, mode=0o600)
        assert line.turns - before == 2
        assert await target.get_file(path) == b"y" * 50_000
        assert line.turns - before == 3


@pytest.mark.usefixtures("quiet_control_shell")
async def test_connecting_takes_a_bounded_number_of_round_trips(servers: Servers) -> None:
    """Version 1, key exchange 2, authentication 4, channels 1, probe 1, and one last write."""
    server = servers.get()
    async with proxy(server.port, delay_s=0.02) as line, ssh_over(line, server) as target:
        assert target.info.hostname
        assert line.turns <= 13  # normally 10; replies that arrive apart add turns


async def test_interrupted_command_is_not_run_again(
    servers: Servers, folder: Path, monkeypatch
) -> None:
    more_attempts = posix._FIND_OPERATION.replace("1 2 3 4 5", "$(seq 25)")
    monkeypatch.setattr(posix, "_FIND_OPERATION", more_attempts)
    counter = folder / "count"
    watch = LineCollector()
    server = servers.get()
    script = f"echo x >>{counter}; echo ready; sleep 60"
    async with (
        default_timeout(),
        proxy(server.port) as line,
        ssh_over(line, server) as target,
        asyncio.TaskGroup() as group,
    ):
        task = group.create_task(exec_error(target, script, watch))
        await watch.wait(lambda seen: "ready" in seen.of("out"))
        line.cut()
        lost = await task
        assert isinstance(lost, TargetError)
        assert lost.reason is Reason.UNKNOWN_OUTCOME
        assert "it is no longer running on the target" in lost.message
        assert "any daemon that it started ends with it" in lost.message
        assert (await target.exec(f"cat {counter}")).text == "x\n"  # on a new connection
        assert line.connections == 2


async def test_reconnects_after_the_server_drops_an_idle_connection(servers: Servers) -> None:
    server = servers.get("ClientAliveInterval 93")
    if not server.isolated:
        pytest.skip("needs a namespace to identify the server's connections")
    async with default_timeout(), ssh_target(server) as target:
        for _ in range(2):
            server.cut()
            await eventually(lambda: not target._connections.is_open)
            assert (await target.exec("echo on")).text == "on\n"


async def test_reconnects_once_per_disconnect(servers: Servers) -> None:
    server = servers.get()
    async with (
        default_timeout(),
        proxy(server.port) as line,
        ssh_over(line, server) as target,
    ):
        for again in (2, 3):
            line.cut()
            await eventually(lambda: not target._connections.is_open)
            assert (await target.exec("echo on")).text == "on\n"
            assert line.connections == again


async def test_failed_reconnect_before_a_command_is_unreachable(
    servers: Servers,
) -> None:
    async with default_timeout():
        async with proxy(servers.get().port) as line:
            target = await ssh_over(line, servers.get()).__aenter__()
        await eventually(lambda: not target._connections.is_open)
        with pytest.raises(TargetUnreachable, match="connection refused"):
            await target.exec("true")
        await target.__aexit__(None, None, None)


async def test_keepalive_detects_a_dead_connection(
    servers: Servers, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(ssh_shell, "_INQUIRY_S", 0.2)  # no reply will come
    async with proxy(servers.get().port) as line:
        target = await ssh_over(line, servers.get()).__aenter__()
        connection, watch = await target._connections.main(), LineCollector()
        running = asyncio.create_task(exec_error(target, "echo ready; sleep 300", watch))
        await watch.wait(lambda seen: "ready" in seen.of("out"))
        for _ in range(4):
            await advance_clock(handshake.KEEPALIVE_S)
            await ping(connection.ssh)  # the keepalive's reply comes first
        assert connection.is_open  # a quiet command is fine
        line.freeze()
        for _ in range(3):
            await advance_clock(handshake.KEEPALIVE_S)
        assert not connection.is_open
        assert (await running).reason is Reason.UNKNOWN_OUTCOME
        line.cut()
        await target.__aexit__(None, None, None)


@pytest.mark.parametrize("sessions", [1, 2, 3])
async def test_works_with_low_max_sessions(servers: Servers, folder: Path, sessions: int) -> None:
    seconds = unique_duration()
    server = servers.get(f"MaxSessions {sessions}")
    data = b"z" * 200_000
    async with default_timeout(), ssh_target(server) as target:
        assert (await target.exec("echo on")).text == "on\n"
        await target.put_file(str(folder / "f"), data)
        assert await target.get_file(str(folder / "f")) == data
        reports = await cancel_when_ready(target, f"setsid sleep {seconds} & echo ready; wait")
        assert reports[0].survivors == []
        await wait_for_no_sleepers(seconds)
        message = " ".join(map(str, target.notices))
        assert ("second connection" in message) == (sessions == 1)


async def test_daemon_output_does_not_reach_later_commands(servers: Servers, folder: Path) -> None:
    async with default_timeout(), ssh_target(servers.get()) as target:
        idle, busy, done = folder / "idle", folder / "busy", folder / "done"
        daemon = f"{until_exists(idle)}; echo stray; {until_exists(busy)}; echo stray >&2"
        await target.exec(start_daemon(f"sh -c '{daemon}; touch {done}'"))
        idle.touch()
        result = await target.exec(f"touch {busy}; {until_exists(done)}; echo mine")
        assert (result.stdout, result.stderr) == (b"mine\n", b"")


async def test_a_shell_that_is_killed_leaves_the_outcome_unknown(
    servers: Servers, monkeypatch
) -> None:
    monkeypatch.setattr("preflight.targets.ssh.connection._LATE_OUTPUT_S", 0.2)
    async with default_timeout(), ssh_target(servers.get()) as target:
        seconds, reports = unique_duration(), list[KillReport]()
        script = f"kill -s KILL $PPID; setsid sleep {seconds} & sleep {seconds}"
        with pytest.raises(TargetError) as caught:
            await target.exec(script, on_kill=reports.append)
        assert caught.value.reason is Reason.UNKNOWN_OUTCOME
        assert sleepers(seconds) == []
        assert [report.survivors for report in reports] == [[]]
        assert (await target.exec("echo on")).text == "on\n"


async def test_concurrent_commands_keep_their_output_separate(servers: Servers) -> None:
    async with default_timeout(), ssh_target(servers.get()) as target:
        async with asyncio.TaskGroup() as group:
            tasks = [
                group.create_task(target.exec(f"echo {n}; sleep 0.01; echo {n} >&2"))
                for n in range(20)
            ]
        assert [task.result().text for task in tasks] == [f"{n}\n" for n in range(20)]
        assert [task.result().error_text for task in tasks] == [f"{n}\n" for n in range(20)]


@pytest.mark.parametrize("sessions", [1, 2, 3])
async def test_extra_connections_are_opened_only_when_needed(
    servers: Servers, sessions: int
) -> None:
    server = servers.isolated(f"MaxSessions {sessions}")
    rights = (None, Become(user="root"))
    async with default_timeout(), proxy(server.port) as line:
        async with ssh_over(line, server) as target:
            for _again in range(5):
                for become in rights:
                    assert (await target.exec("echo on", become=become)).text == "on\n"
        assert line.connections == math.ceil(4 / sessions)  # two shells per account


async def test_slow_disconnect_is_not_an_error(
    servers: Servers, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("preflight.targets.ssh.target._CLOSE_S", 0)
    async with default_timeout(), ssh_target(servers.get(), servers.get().me) as target:
        assert (await target.exec("echo done")).text == "done\n"

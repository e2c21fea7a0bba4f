"""The expensive tests of ``../test_kill.py``."""

from __future__ import annotations

import asyncio
import contextlib
import os
import signal
import subprocess
import sys
from contextlib import AsyncExitStack
from pathlib import Path

import pytest

from preflight.errors import Reason, TargetError
from preflight.interfaces.target import Become, KillReport
from preflight.targets.posix.kill import MISSED_BEATS, new_operation_id
from preflight.targets.ssh import session as ssh_session
from preflight.targets.ssh import shell as ssh_shell
from preflight.targets.ssh.target import SshTarget
from tests.e2e.ssh.test_kill import pytestmark as pytestmark
from tests.e2e.ssh.test_kill import started
from tests.support.processes import (
    LineCollector,
    cancel_when_ready,
    kill_and_wait,
    sleepers,
    start_daemon,
    unique_duration,
    wait_for_exit,
    wait_for_no_sleepers,
    wait_for_sleeper,
)
from tests.support.ssh_fixtures import Servers, ssh_over, ssh_target
from tests.support.sshd import PASSWORD, sudo_skip_reason
from tests.support.tcp_proxy import proxy
from tests.support.waiting import TIMEOUT_S, advance_clock, default_timeout, eventually

ACCOUNTS = ["free", "root"]
LONG_HEARTBEAT_S = 4321
ESCAPES = {
    "setsid": "setsid sleep {} & echo ready; wait",
    "env -i in the group": "env -i sleep {} & echo ready; wait",
    "setsid and env -i": "setsid env -i sleep {} & echo ready; wait",
    "daemon": "(setsid sh -c 'sleep {} & sleep {}' &) ; echo ready; sleep {}",
    "leader without a mark": "echo ready; exec env -i sleep {}",
    "ignores TERM, escaped": "trap '' TERM INT HUP; setsid env -i sleep {} & echo ready; wait",
    "tree of 6": "sh -c 'sleep {} & sleep {}' & sh -c 'sleep {} & wait' & echo ready; wait",
    "50 children": "for i in $(seq 50); do sleep {} & done; echo ready; wait",
}

# A separate controller process, to be killed with SIGKILL.
CONTROLLER = """
import asyncio, sys
from preflight.project.inventory.hosts import Host
from preflight.targets.ssh.target import SshTarget

async def main(port, account, key, script):
    host = Host(name="there", address="127.0.0.1", port=port, username=account, private_key=key,
                host_key_policy="insecure", ssh_config=False)
    async with SshTarget(host) as target:
        await target.exec(script, on_line=lambda _, text: print(text, flush=True))

asyncio.run(main(int(sys.argv[1]), *sys.argv[2:]))
"""


async def test_a_cancel_in_the_first_round_trip_leaves_nothing(servers: Servers) -> None:
    """The cancel comes before the controller knows the pid."""
    seconds = unique_duration()
    server = servers.isolated()
    async with (
        default_timeout(),
        proxy(server.port, delay_s=0.05) as line,
        ssh_over(line, server) as target,
    ):
        for after_s in (0.0, 0.02, 0.06, 0.11):
            reports: list[KillReport] = []
            with pytest.raises(TimeoutError):
                async with asyncio.timeout(after_s):
                    await target.exec(f"sleep {seconds}", on_kill=reports.append)
            assert sleepers(seconds) == []
            assert [report.survivors for report in reports] == [[]]
            assert reports[0].how in ("SIGTERM", "SIGKILL")  # the latter if it forked meanwhile
        assert (await target.exec("echo on")).text == "on\n"


@pytest.mark.usefixtures("long_grace")
async def test_twenty_targets_are_cancelled_at_once(servers: Servers) -> None:
    seconds = unique_duration()
    server = servers.isolated()
    targets = [ssh_target(server) for _ in range(20)]
    reports: list[KillReport] = []
    async with default_timeout():
        for target in targets:
            await target.__aenter__()
        tasks: list[asyncio.Task[object]] = []
        async with asyncio.TaskGroup() as group:
            for target in targets:
                watch = LineCollector()
                running = target.exec(
                    f"echo ready; exec sleep {seconds}", on_line=watch, on_kill=reports.append
                )
                tasks.append(group.create_task(running))
                await watch.wait(lambda seen: "ready" in seen.of("out"))
            for task in tasks:
                task.cancel()
            await wait_for_no_sleepers(seconds)
        assert [report.how for report in reports] == ["SIGTERM"] * 20
        for target in targets:
            await target.__aexit__(None, None, None)


@pytest.mark.skipif(bool(sudo_skip_reason()), reason=sudo_skip_reason() or "-")
async def test_unkillable_process_is_reported_as_a_survivor(servers: Servers) -> None:
    """The script calls sudo itself, so the login account may not signal its child."""
    seconds = unique_duration()
    script = f"sudo -n setsid sh -c 'trap \"\" TERM; echo ready; exec sleep {seconds}'"
    try:
        async with default_timeout(), ssh_target(servers.isolated(), "free") as target:
            reports = await cancel_when_ready(target, script)
            assert reports[0].how == "SIGKILL"
            assert len(reports[0].survivors) >= 1
            await wait_for_sleeper(seconds)
            assert (await target.exec("echo on")).text == "on\n"
    finally:
        kill_and_wait(*sleepers(seconds))


def heartbeat_timers(server) -> list[int]:
    command = f"sleep {LONG_HEARTBEAT_S}"
    return [process.pid for process in server.processes() if process.command == command]


async def tick(server) -> None:
    """End the control shell's current heartbeat interval early."""
    await eventually(lambda: heartbeat_timers(server))
    (pid,) = heartbeat_timers(server)
    os.kill(pid, signal.SIGKILL)
    await wait_for_exit(pid)


async def wait_disconnected(target: SshTarget) -> None:
    """Wait until the target has noticed the disconnect."""
    await eventually(lambda: not target._connections.is_open)


@pytest.mark.parametrize("account", ACCOUNTS)
@pytest.mark.parametrize("name", ESCAPES)
async def test_cancel_kills_every_process(servers: Servers, account: str, name: str) -> None:
    seconds = unique_duration()
    async with default_timeout(), ssh_target(servers.isolated(), account) as target:
        reports = await cancel_when_ready(target, ESCAPES[name].replace("{}", seconds))
        assert sleepers(seconds) == []
        assert [report.survivors for report in reports] == [[]]
        # A process forked while the signals are sent gets no grace period.
        assert reports[0].how in (("SIGKILL",) if "ignores" in name else ("SIGTERM", "SIGKILL"))
        assert (await target.exec("echo on")).text == "on\n"


@pytest.mark.parametrize("account", ACCOUNTS)
@pytest.mark.parametrize("name", ESCAPES)
async def test_disconnect_kills_every_process(servers: Servers, account: str, name: str) -> None:
    """The control shell reacts to the closed socket, and the outcome is unknown."""
    seconds = unique_duration()
    server = servers.isolated()
    async with default_timeout(), AsyncExitStack() as stack:
        line = await stack.enter_async_context(proxy(server.port))
        target = await stack.enter_async_context(ssh_over(line, server, account))
        group = await stack.enter_async_context(asyncio.TaskGroup())
        running = await started(group, target, ESCAPES[name].replace("{}", seconds))
        await wait_for_sleeper(seconds)
        line.cut()
        lost = await running
        assert isinstance(lost, TargetError)
        assert lost.reason is Reason.UNKNOWN_OUTCOME
        await wait_for_no_sleepers(seconds)


@pytest.mark.parametrize("account", ACCOUNTS)
async def test_controller_death_kills_every_process(servers: Servers, account: str) -> None:
    seconds = unique_duration()
    server = servers.isolated()
    script = f"trap '' TERM; setsid sleep {seconds} & echo ready; sleep {seconds}"
    arguments = [str(server.port), account, str(server.key_file), script]
    controller = subprocess.Popen(
        [sys.executable, "-c", CONTROLLER, *arguments], stdout=subprocess.PIPE
    )
    with controller:
        try:
            assert controller.stdout is not None
            assert controller.stdout.readline() == b"ready\n"
            await wait_for_sleeper(seconds)
        finally:
            controller.kill()
    await wait_for_no_sleepers(seconds)


async def test_missed_heartbeats_kill_every_process(
    servers: Servers, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The socket stays open, but no data passes."""
    monkeypatch.setattr(ssh_shell, "_INQUIRY_S", 0.2)  # no reply will come
    seconds = unique_duration()
    server = servers.isolated("ClientAliveInterval 83")  # a dedicated server
    async with proxy(server.port) as line, asyncio.TaskGroup() as group:
        target = await ssh_over(line, server, heartbeat_s=LONG_HEARTBEAT_S).__aenter__()
        running = await started(group, target, f"setsid env -i sleep {seconds} & echo ready; wait")
        await wait_for_sleeper(seconds)
        control = target._session._pools[None].first._control
        for _ in range(MISSED_BEATS + 1):
            await tick(server)
            await eventually(lambda: heartbeat_timers(server))  # the tick has been sent
            await advance_clock(LONG_HEARTBEAT_S)
            # The reply to a request that matches nothing shows that the heartbeat has been read.
            assert await control.kill(new_operation_id(), 2**22 + 1, within_s=TIMEOUT_S)
        line.freeze()
        for _ in range(MISSED_BEATS):
            assert sleepers(seconds)
            await tick(server)
        await wait_for_no_sleepers(seconds)
        line.cut()
        assert isinstance(await running, TargetError)
        await target.__aexit__(None, None, None)


async def test_daemons_of_finished_commands_survive(servers: Servers) -> None:
    seconds = unique_duration()
    server = servers.isolated()
    daemon = start_daemon(f"sleep {seconds} >/dev/null 2>&1")
    try:
        async with default_timeout(), ssh_target(server) as target:
            await target.exec(daemon)
        async with (
            default_timeout(),
            proxy(server.port) as line,
            ssh_over(line, server) as target,
        ):
            await target.exec(daemon)
            line.cut()
            await wait_disconnected(target)
            assert (await target.exec("echo on")).text == "on\n"
            await cancel_when_ready(target, "echo ready; sleep 100")
        await eventually(lambda: len(sleepers(seconds)) == 2)
    finally:
        kill_and_wait(*sleepers(seconds))


async def test_command_waiting_for_a_shell_is_cancelled_unsent(
    servers: Servers, folder: Path
) -> None:
    seconds = unique_duration()
    reports: list[KillReport] = []
    async with default_timeout(), ssh_target(servers.isolated()) as target:
        async with asyncio.TaskGroup() as group:
            script = f"echo ready; sleep {seconds}"
            busy = [await started(group, target, script) for _ in range(ssh_session.MAX_SHELLS)]
            with pytest.raises(TimeoutError):
                async with asyncio.timeout(0.1):
                    await target.exec(f"touch {folder}/never", on_kill=reports.append)
            assert reports == []
            for task in busy:
                task.cancel()
        assert (await target.exec("echo on")).text == "on\n"
    assert not (folder / "never").exists()


@pytest.mark.usefixtures("long_grace")
async def test_second_connection_replaces_a_hung_control_shell(
    servers: Servers, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(ssh_shell, "_KILL_REPLY_S", 0.2)  # it will not answer
    monkeypatch.setattr(ssh_session, "_QUIT_S", 0.2)
    seconds = unique_duration()
    server = servers.isolated("ClientAliveInterval 100")  # a dedicated server
    reports: list[KillReport] = []
    script = f"echo ready; setsid sleep {seconds} & sleep {seconds}"
    async with default_timeout(), ssh_target(server) as target:
        async with asyncio.TaskGroup() as group:
            running = await started(group, target, script, reports.append)
            await eventually(lambda: len(sleepers(seconds)) == 2)
            for process in server.processes():
                with contextlib.suppress(ProcessLookupError):
                    if not process.marked:
                        os.kill(process.pid, signal.SIGSTOP)  # hang the control shell
            running.cancel()
        assert sleepers(seconds) == []
        assert [(report.how, report.survivors) for report in reports] == [("SIGTERM", [])]
        assert (await target.exec("echo on")).text == "on\n"  # in a new work shell
    kill_and_wait(*(process.pid for process in server.processes()))


async def test_kill_without_a_reply_is_unconfirmed(
    servers: Servers, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name in ("_KILL_REPLY_S", "_FALLBACK_S", "_REUSE_S"):
        monkeypatch.setattr(ssh_shell, name, 0.2)
    server = servers.isolated()
    reports: list[KillReport] = []
    seconds = unique_duration()
    async with (
        default_timeout(),
        proxy(server.port) as line,
        asyncio.TaskGroup() as group,
    ):
        target = await ssh_over(line, server).__aenter__()
        running = await started(group, target, f"echo ready; sleep {seconds}", reports.append)
        line.freeze()
        running.cancel()
        await asyncio.wait([running])
        assert [(report.how, report.survivors) for report in reports] == [("unconfirmed", [])]
        line.cut()
        await wait_for_no_sleepers(seconds)
        await target.__aexit__(None, None, None)


@pytest.mark.skipif(bool(sudo_skip_reason()), reason=sudo_skip_reason() or "-")
@pytest.mark.parametrize(("account", "password"), [("free", ""), ("asks", PASSWORD)])
@pytest.mark.parametrize("name", ["setsid and env -i", "ignores TERM, escaped"])
async def test_cancel_kills_processes_under_sudo(
    servers: Servers, account: str, password: str, name: str
) -> None:
    seconds = unique_duration()
    reports: list[KillReport] = []
    watch = LineCollector()
    script = ESCAPES[name].replace("{}", seconds)
    async with default_timeout(), ssh_target(servers.isolated(), account) as target:
        async with asyncio.TaskGroup() as group:
            running = group.create_task(
                target.exec(
                    f"[ $(id -u) = 0 ] && {script}",
                    on_line=watch,
                    on_kill=reports.append,
                    become=Become(password=password),
                )
            )
            await watch.wait(lambda seen: "ready" in seen.of("out"))
            running.cancel()
        assert sleepers(seconds) == []
        assert [report.survivors for report in reports] == [[]]


async def test_kill_works_in_a_time_namespace(servers: Servers) -> None:
    """Start times are compared only with each other."""
    seconds = unique_duration()
    server = servers.isolated()
    inner = f"sleep {seconds} & echo ready; wait"
    async with default_timeout(), ssh_target(server, "root") as target:
        reports = await cancel_when_ready(
            target, f"unshare --time --boottime 3600 --fork sh -c '{inner}'"
        )
        assert sleepers(seconds) == []
        assert reports[0].elapsed_ms < 60_000

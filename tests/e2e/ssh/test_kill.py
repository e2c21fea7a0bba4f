"""Killing remote processes after a cancel or a lost connection."""

from __future__ import annotations

import asyncio
import os
import signal
from contextlib import AsyncExitStack
from pathlib import Path

import pytest

from preflight.errors import TargetError
from preflight.interfaces.target import ExecResult, OnKill, Target
from preflight.targets.ssh import shell as ssh_shell
from tests.support.processes import (
    LineCollector,
    kill_and_wait,
    namespace_pid,
    sleepers,
    start_daemon,
    unique_duration,
    wait_for_exit,
    wait_for_sleeper,
)
from tests.support.ssh_fixtures import Servers, ssh_over, ssh_target
from tests.support.sshd import accounts_skip_reason
from tests.support.tcp_proxy import proxy
from tests.support.waiting import advance_clock, default_timeout, eventually

pytestmark = pytest.mark.skipif(bool(accounts_skip_reason()), reason=accounts_skip_reason() or "-")


async def started(
    group: asyncio.TaskGroup, target: Target, script: str, on_kill: OnKill | None = None
) -> asyncio.Task[ExecResult | TargetError]:
    """Start a script and wait for ``ready``. The task returns errors instead of raising them."""

    async def run() -> ExecResult | TargetError:
        try:
            return await target.exec(script, on_line=watch, on_kill=on_kill)
        except TargetError as exc:
            return exc

    watch = LineCollector()
    task = group.create_task(run())
    await watch.wait(lambda seen: "ready" in seen.of("out"))
    return task


async def test_daemon_survives_if_only_the_result_of_its_command_is_lost(servers, folder):
    seconds, server = unique_duration(), servers.isolated()
    wait = f"echo ready; until [ -e {folder}/go ]; do sleep 0.05; done\n"
    try:
        async with default_timeout(), AsyncExitStack() as stack:
            line = await stack.enter_async_context(proxy(server.port))
            target = await stack.enter_async_context(ssh_over(line, server))
            group = await stack.enter_async_context(asyncio.TaskGroup())
            script = wait + start_daemon(f"sleep {seconds} >/dev/null 2>&1")
            running = await started(group, target, script)
            await advance_clock(ssh_shell._REGISTER_S)
            await target.exec("true")  # a round trip behind the registration
            line.hold_replies()
            (folder / "go").touch()
            await eventually(lambda: [op.command for op in server.ops()] == [f"sleep {seconds}"])
            shells = [p.pid for p in server.processes() if p.command == "/bin/sh"]
            assert shells
            line.cut()
            line.thaw()
            assert "is no longer running" in (await running).message
            for pid in shells:
                await wait_for_exit(pid)
        assert len(sleepers(seconds)) == 1
    finally:
        kill_and_wait(*sleepers(seconds))


async def test_daemons_survive_a_delayed_quit_request(servers: Servers) -> None:
    seconds = unique_duration()
    server = servers.isolated()
    daemon = start_daemon(f"sleep {seconds} >/dev/null 2>&1") + "; sleep 0.3"  # gets registered
    thaw = asyncio.get_running_loop().call_later
    try:
        async with default_timeout(), proxy(server.port) as line:
            async with ssh_over(line, server) as target:
                await target.exec(daemon)
                line.freeze()  # later requests arrive together
                thaw(0.5, line.thaw)
            await eventually(
                lambda: not (any(process.command == "/bin/sh" for process in server.processes()))
            )
        await wait_for_sleeper(seconds)
    finally:
        kill_and_wait(*sleepers(seconds))


async def test_command_cancelled_before_it_starts_never_runs(
    servers: Servers, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The command is already queued in the shell's input."""
    monkeypatch.setattr(ssh_shell, "_START_S", 0.1)
    server = servers.isolated()
    async with default_timeout(), ssh_target(server) as target:
        inside = (await target.exec("echo $$", short=True)).text.strip()
        (shell,) = [
            process.pid for process in server.processes() if namespace_pid(process.pid) == inside
        ]
        os.kill(shell, signal.SIGSTOP)
        try:
            with pytest.raises(TimeoutError):
                async with asyncio.timeout(0.1):
                    await target.exec(f"touch {folder}/late")
        finally:
            os.kill(shell, signal.SIGCONT)
        await wait_for_exit(shell)
        assert list(folder.iterdir()) == []
        assert (await target.exec("echo on")).text == "on\n"

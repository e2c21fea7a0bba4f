"""Background work survives as under plain ``ssh``, unless its command is unfinished."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Iterator
from contextlib import AsyncExitStack, asynccontextmanager, nullcontext
from pathlib import Path

import pytest

from preflight.errors import ModuleError, TargetError
from preflight.interfaces.target import Become, NextChecks
from tests.support.modules import Workbench, workbench
from tests.support.processes import (
    kill_and_wait,
    sleepers,
    unique_duration,
    until_exists,
    wait_for_no_sleepers,
    wait_for_sleeper,
)
from tests.support.ssh_fixtures import ssh_over, ssh_target
from tests.support.sshd import Sshd, sudo_skip_reason
from tests.support.system_shell import SYSTEM_SHELLS, server_with_shell
from tests.support.tcp_proxy import proxy
from tests.support.waiting import default_timeout, eventually

pytestmark = pytest.mark.skipif(bool(sudo_skip_reason()), reason=sudo_skip_reason() or "-")

WAYS = {
    "plain": "./work &",
    "redirected": "./work >log 2>&1 &",
    "only stdout redirected": "./work >log &",
    "only stderr redirected": "./work 2>log &",
    "nohup": "nohup ./work &",
    "nohup redirected": "nohup ./work >log 2>&1 </dev/null &",
    "setsid": "setsid ./work &",
    "setsid forks": "setsid -f ./work",
    "double fork": "(./work &)",
    "delayed": "sleep 1 && ./work &",
    "output kept for later": "(./work >log 2>&1 && echo done) &",
    "pipeline": "./work 2>&1 | tee log &",
    "loop": "while :; do ./work; break; done &",
    "function": "start() { ./work; }; start &",
    "empty environment": "env -i ./work &",
    "disown": "bash -c './work & disown'",
    "job control": "bash -c 'set -m; ./work &'",
    "script logs itself": "bash -c 'exec > >(tee log) 2>&1; ./work &'",
    "script fails": "./work & trap 'exit 3' EXIT",
    "script is killed": "./work & trap 'kill -KILL $$' EXIT",
}
USERS = {"login": "", "root": "root", "other": "nobody"}

# It prints more than a pipe holds, so it survives only if something reads its output.
WORK = """#!/bin/sh
sleep {seconds}
seq 30000 && seq 30000 >&2 && touch survived
"""

each_way = pytest.mark.parametrize("way", WAYS)
each_user = pytest.mark.parametrize("user", USERS.values(), ids=USERS)
each_transport = pytest.mark.parametrize("transport", ["local", "ssh"])


@pytest.fixture
def server(servers) -> Sshd:
    return servers.isolated()


@pytest.fixture
def seconds(folder) -> Iterator[str]:
    """Write the program ``work``, and return the duration of the ``sleep`` that holds it back."""
    duration = unique_duration()
    (folder / "work").write_text(WORK.format(seconds=duration))
    (folder / "work").chmod(0o755)
    yield duration
    kill_and_wait(*sleepers(duration))


@asynccontextmanager
async def bench_on(target, folder: Path, user: str) -> AsyncGenerator[Workbench]:
    """Without a ``target``, the bench is local."""
    async with default_timeout(), workbench(folder) as bench, AsyncExitStack() as stack:
        if target is not None:
            bench.change_context(target=await stack.enter_async_context(target))
        bench.change_context(become=Become(user=user) if user else None)
        yield bench


async def run(bench: Workbench, script: str) -> None:
    await bench.apply("shell", script=script, working_dir=str(bench.folder))


async def assert_work_survives(folder: Path, seconds: str) -> None:
    await wait_for_sleeper(seconds)
    kill_and_wait(*sleepers(seconds))
    async with default_timeout():
        await eventually((folder / "survived").exists)


@pytest.mark.full_except("delayed-root-local", "plain-other-ssh", "setsid forks-login-ssh")
@each_transport
@each_user
@each_way
async def test_survives_the_run(server, folder, seconds, way, user, transport) -> None:
    target = ssh_target(server, "free") if transport == "ssh" else None
    async with bench_on(target, folder, user) as bench:
        fails = way in ("script fails", "script is killed")
        with pytest.raises(ModuleError, match="exit code") if fails else nullcontext():
            await run(bench, WAYS[way])
        assert (await bench.ctx.exec("echo next")).text == "next\n"
    await assert_work_survives(folder, seconds)
    async with default_timeout():
        await eventually(lambda: all(each.command != "cat" for each in server.processes()))


@pytest.mark.full_except("setsid-root-local", "nohup redirected-other-ssh")
@each_transport
@each_user
@each_way
async def test_cancel_kills_it(server, folder, seconds, way, user, transport) -> None:
    target = ssh_target(server, "free") if transport == "ssh" else None
    async with bench_on(target, folder, user) as bench:
        running = asyncio.create_task(run(bench, f"{WAYS[way]}\nsleep {seconds}"))
        await eventually(lambda: len(sleepers(seconds)) == 2)
        running.cancel()
        with pytest.raises(asyncio.CancelledError):
            await running
        assert sleepers(seconds) == []


@pytest.mark.full_except("redirected-root")
@each_user
@each_way
async def test_lost_connection_kills_it(server, folder, seconds, way, user) -> None:
    async with proxy(server.port) as line:
        async with bench_on(ssh_over(line, server, "free"), folder, user) as bench:
            running = asyncio.create_task(run(bench, f"{WAYS[way]}\nsleep {seconds}"))
            await eventually(lambda: len(sleepers(seconds)) == 2)
            line.cut()
            with pytest.raises(TargetError, match="connection was lost"):
                await running
        await wait_for_no_sleepers(seconds)


async def test_command_that_a_lost_connection_ends_is_unfinished(server, folder, seconds) -> None:
    """SIGPIPE ends the command at once, and so the control shell no longer finds it running."""
    script = f"sleep {seconds} >/dev/null 2>&1 & while echo on; do :; done"
    async with proxy(server.port) as line:
        async with bench_on(ssh_over(line, server, "free"), folder, "") as bench:
            running = asyncio.create_task(bench.ctx.exec(script))
            await wait_for_sleeper(seconds)
            line.cut()
            with pytest.raises(TargetError, match="connection was lost"):
                await running
        await wait_for_no_sleepers(seconds)


@pytest.mark.full_except("dash")
@pytest.mark.parametrize("shell", SYSTEM_SHELLS)
async def test_later_output_reaches_no_other_command(folder, seconds, shell) -> None:
    async def prepare() -> str:
        return f"touch {folder}/followed"

    checks = NextChecks(prepare)
    await checks.prepare()
    with server_with_shell(shell) as server:
        async with default_timeout(), ssh_target(server, "free") as target:
            # The login account cannot see the descriptors of a process that sudo has started.
            started = await target.exec(f"cd {folder}; sudo ./work & echo on", next_checks=checks)
            assert (started.text, checks.fetch) == ("on\n", None)
            script = f"touch {folder}/waits; {until_exists(folder / 'survived')}; echo mine"
            later = asyncio.create_task(target.exec(script))
            await eventually((folder / "waits").exists)
            await assert_work_survives(folder, seconds)
            assert ((await later).stdout, (await later).stderr) == (b"mine\n", b"")
    assert not (folder / "followed").exists()


async def test_redirected_work_needs_no_new_shell(server, folder, seconds) -> None:
    async with default_timeout(), ssh_target(server, "free") as target:
        first = await target.exec(f"cd {folder}; ./work >log 2>&1 & echo $PPID")
        assert (await target.exec("echo $PPID")).text == first.text
        await assert_work_survives(folder, seconds)

"""The expensive tests of ``../test_background_work.py``."""

from __future__ import annotations

import asyncio
import shlex
from contextlib import nullcontext
from pathlib import Path

import pytest

from preflight.errors import ModuleError, TargetError
from preflight.interfaces.target import NextChecks
from tests.e2e.ssh.test_background_work import WAYS, bench_on, each_user, each_way, run
from tests.e2e.ssh.test_background_work import pytestmark as pytestmark
from tests.e2e.ssh.test_background_work import seconds as seconds
from tests.e2e.ssh.test_background_work import server as server
from tests.support.openssh import run_ssh, ssh_skip_reason
from tests.support.processes import (
    kill_and_wait,
    sleepers,
    until_exists,
    wait_for_no_sleepers,
    wait_for_sleeper,
)
from tests.support.ssh_fixtures import ssh_over, ssh_target
from tests.support.system_shell import SYSTEM_SHELLS, server_with_shell
from tests.support.tcp_proxy import proxy
from tests.support.waiting import default_timeout, eventually

each_transport = pytest.mark.parametrize("transport", ["local", "ssh"])


async def assert_work_survives(folder: Path, seconds: str) -> None:
    await wait_for_sleeper(seconds)
    kill_and_wait(*sleepers(seconds))
    async with default_timeout():
        await eventually((folder / "survived").exists)


@pytest.mark.skipif(bool(ssh_skip_reason()), reason=ssh_skip_reason() or "-")
@each_user
@each_way
async def test_survives_under_plain_ssh(server, folder, seconds, tmp_path, way, user) -> None:
    """``ssh`` stays connected for as long as a process holds its output."""
    script = f"cd {folder}\n{WAYS[way]}\necho $$ >pid"
    command = [*(["sudo", "-u", user] if user else []), "sh", "-c", script]
    login = ["-F", "none", "-i", str(server.key_file), "-p", str(server.port), "-l", "free"]
    login += ["-o", f"UserKnownHostsFile={server.known_hosts()}", server.address]
    async with default_timeout(), asyncio.TaskGroup() as group:
        group.create_task(asyncio.to_thread(run_ssh, tmp_path, *login, shlex.join(command)))
        await eventually((folder / "pid").exists)
        await assert_work_survives(folder, seconds)


async def test_many_commands_with_background_work_share_one_login(folder, seconds) -> None:
    """Each needs a new shell, and the server allows ten at once."""
    with server_with_shell("dash") as server:
        async with ssh_target(server, "free") as target:
            for _ in range(12):
                await target.exec(f"sleep {seconds} &")
        assert len(sleepers(seconds)) == 12
        assert (server.folder / "sshd.log").read_text().count("Accepted publickey") == 1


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

"""The expensive tests of ``../ci/test_shell.py``."""

from __future__ import annotations

import asyncio
import subprocess
import sys
from functools import partial

import pytest

from preflight.interfaces.target import Become, KillReport
from preflight.targets.local.target import MAX_SHELLS, LocalTarget
from tests.support.loop import in_loop
from tests.support.processes import (
    LineCollector,
    sleepers,
    unique_duration,
    wait_for_no_sleepers,
    wait_for_sleeper,
)
from tests.unit.preflight.targets.local.ci.test_shell import _ENGINE, ACCOUNTS, for_each_account


@for_each_account
async def test_sequential_scripts_share_a_shell(become: Become | None) -> None:
    async with LocalTarget("box") as target:
        short = partial(target.exec, short=True, become=become)
        first, second = [await short("echo $$; V=x") for _ in range(2)]
        assert first.text == second.text
        concurrent = await asyncio.gather(*(short("echo $$") for _ in range(6)))
        assert len({reply.text for reply in concurrent}) == 6
        own = await target.exec("echo $$", become=become)
        assert own.text != first.text


@for_each_account
async def test_pool_size_is_limited(become: Become | None) -> None:
    """Background tasks must not exhaust the file descriptors."""
    async with LocalTarget("box") as target:
        short = partial(target.exec, "echo $$", short=True, become=become)
        concurrent = await asyncio.gather(*(short() for _ in range(5 * MAX_SHELLS)))
        assert len({reply.text for reply in concurrent}) == MAX_SHELLS


@ACCOUNTS
@pytest.mark.parametrize("trap", ["", "trap '' TERM; "], ids=["obeys", "ignores"])
def test_cancel_kills_the_script_and_its_shell(request, trap: str, become: Become | None) -> None:
    if not trap:
        request.getfixturevalue("long_grace")

    @in_loop
    async def test() -> None:
        seconds, watch = unique_duration(), LineCollector()
        reports: list[KillReport] = []
        async with LocalTarget("box") as target:
            script = f"{trap}sleep {seconds} & echo ready; sleep {seconds}"
            running = asyncio.create_task(
                target.exec(
                    script, short=True, on_line=watch, on_kill=reports.append, become=become
                )
            )
            await watch.wait(lambda seen: bool(seen.lines))
            await wait_for_sleeper(seconds)
            running.cancel()
            with pytest.raises(asyncio.CancelledError):
                await running
            assert sleepers(seconds) == []
            assert [report.how for report in reports] == ["SIGKILL" if trap else "SIGTERM"]
            result = await target.exec("echo on", short=True, become=become)
            assert result.text == "on\n"

    test()


@for_each_account
async def test_script_that_kills_its_shell_returns_its_exit_code(
    become: Become | None,
) -> None:
    async with LocalTarget("box") as target:
        ended = await target.exec("kill -s KILL $$; sleep 60", short=True, become=become)
        assert ended.exit_code == 137
        assert (await target.exec("echo on", short=True, become=become)).text == "on\n"


@in_loop
async def test_guard_kills_processes_that_left_the_group() -> None:
    seconds = unique_duration()
    script = _ENGINE.replace("sleep", "setsid -w sleep").replace("short=True, ", "")
    with subprocess.Popen(
        [sys.executable, "-c", script, seconds], stdout=subprocess.PIPE
    ) as engine:
        engine.stdout.readline()  # the script is registered by now
        await wait_for_sleeper(seconds)
        engine.kill()
    await wait_for_no_sleepers(seconds)

"""The pool of local work shells for short scripts."""

from __future__ import annotations

import asyncio
import os
import shlex
import shutil
import signal
import subprocess
import sys
from collections.abc import Callable, Coroutine
from pathlib import Path

import pytest

from preflight.control import bind_kill_event
from preflight.errors import TargetError
from preflight.interfaces.target import Become
from preflight.system.processes import Process
from preflight.targets.local.target import LocalTarget
from tests.support.loop import in_loop
from tests.support.processes import (
    unique_duration,
    wait_for_no_sleepers,
    wait_for_sleeper,
)
from tests.support.waiting import yield_to_loop

needs_sudo = pytest.mark.skipif(
    os.getuid() != 0 or not shutil.which("sudo"), reason="needs root, and sudo"
)
ACCOUNTS = pytest.mark.parametrize(
    "become", [None, pytest.param(Become(user="nobody"), marks=needs_sudo)], ids=["own", "nobody"]
)


def for_each_account(
    test: Callable[[Become | None], Coroutine[object, object, None]],
) -> Callable[[Become | None], None]:
    """Run an async test with and without ``become``."""

    def run(become: Become | None) -> None:
        in_loop(test)(become)

    run.__name__ = test.__name__
    return ACCOUNTS(run)


@for_each_account
async def test_streams_exit_codes_and_variables_work(become: Become | None) -> None:
    async with LocalTarget("box") as target:
        script = "printf a; printf '\\377' >&2; cat; exit $V"
        result = await target.exec(script, env={"V": "7"}, short=True, become=become)
        assert (result.stdout, result.stderr, result.exit_code) == (b"a", b"\xff", 7)
        large = await target.exec(
            f"{'# long ' * 30_000}\nhead -c 300000 /dev/zero", short=True, become=become
        )
        assert large.stdout == bytes(300_000)


def test_shell_follows_the_engine_environment_and_directory(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    @in_loop
    async def test() -> None:
        async with LocalTarget("box") as target:
            await target.exec("true", short=True)
            monkeypatch.setenv("SEEN", "yes")
            monkeypatch.chdir(tmp_path)
            result = await target.exec('echo "$SEEN"; pwd -P', short=True)
            assert result.text == f"yes\n{tmp_path.resolve()}\n"

    test()


@pytest.mark.full_for("own")
@for_each_account
async def test_cancel_at_any_moment_leaks_nothing(become: Become | None) -> None:
    for late in range(0, 30, 3):
        async with LocalTarget("box") as target:
            running = asyncio.create_task(target.exec("sleep 60", short=True, become=become))
            await yield_to_loop(late)
            running.cancel()
            with pytest.raises(asyncio.CancelledError):
                await running


def test_cancel_while_a_shell_closes_leaks_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    wait_exit = Process.wait_exit

    @in_loop
    async def test() -> None:
        leaving = asyncio.Event()

        async def slow(process: Process, timeout: float | None = None) -> bool:
            leaving.set()
            await yield_to_loop(5)
            return await wait_exit(process, timeout)

        async with LocalTarget("box") as target:
            monkeypatch.setenv("SEEN", "yes")  # the next script needs another shell
            monkeypatch.setattr(Process, "wait_exit", slow)
            running = asyncio.create_task(target.exec("true", short=True))
            await leaving.wait()
            running.cancel()
            with pytest.raises(asyncio.CancelledError):
                await running

    test()


@for_each_account
async def test_invalid_script_is_refused(become: Become | None) -> None:
    async with LocalTarget("box") as target:
        for script, env in (("echo a\0b", {}), ("true", {"A-B": "x"})):
            with pytest.raises(TargetError):
                await target.exec(script, env=env, short=True, become=become)
        assert (await target.exec("echo on", short=True, become=become)).text == "on\n"


_ENGINE = """
import asyncio, sys
from preflight.system.processes import Process
from preflight.targets.local.target import LocalTarget
async def main():
    async with LocalTarget("box") as target:
        say = lambda stream, line: print(line, flush=True)
        await target.exec(f"echo ready; sleep {sys.argv[1]}", short=True, on_line=say)
asyncio.run(main())
"""


@in_loop
async def test_guard_kills_scripts_when_the_engine_is_killed() -> None:
    seconds = unique_duration()
    command = [sys.executable, "-c", _ENGINE, seconds]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as engine:
        assert engine.stdout is not None
        assert engine.stdout.readline() == b"ready\n"
        await wait_for_sleeper(seconds)
        os.kill(engine.pid, signal.SIGKILL)
        await wait_for_no_sleepers(seconds)


@in_loop
async def test_guard_survives_the_cancel_of_the_script_that_started_its_engine() -> None:
    seconds, kill = unique_duration(), asyncio.Event()
    stubborn = _ENGINE.replace("echo", "trap '' TERM; echo")
    with bind_kill_event(kill):
        script = shlex.join([sys.executable, "-c", stubborn, seconds])
        running = asyncio.create_task(LocalTarget("box").exec(script))
        await wait_for_sleeper(seconds)
        kill.set()
        running.cancel()
        with pytest.raises(asyncio.CancelledError):
            await running
    await wait_for_no_sleepers(seconds)

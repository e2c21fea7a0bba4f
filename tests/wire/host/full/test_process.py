"""The expensive tests of ``../test_process.py``."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

from preflight.events import PluginReady, PluginStopped
from tests.support.fake_plugin import (
    R1,
    R2,
    Action,
    after_handshake,
    child,
    eof,
    exit_with,
    gate,
    ignore,
    is_alive,
    kill,
    note,
    open_fds,
    open_gate,
    read,
    sleep,
    stderr,
    write,
    write_fake_plugin,
)
from tests.support.loop import in_loop
from tests.support.plugin_harness import PluginHarness
from tests.support.waiting import TIMEOUT_S, wait_until


def wait_for_exit(pid: int) -> None:
    """Block the event loop until a child has exited."""
    os.waitid(os.P_PID, pid, os.WEXITED | os.WNOWAIT)


HOST = """\
import asyncio, sys
sys.path[:0] = {path!r}
from pathlib import Path
from preflight.events import PluginSpawned
from tests.support.plugin_harness import PluginHarness, plugin_at

async def main():
    harness = PluginHarness()
    async with harness.open():
        print("ready", flush=True)
        await harness.check(plugin_at(Path({plugin!r})))
        print("done", len(harness.of(PluginSpawned)), flush=True)

asyncio.run(main())
"""

STUBBORN: list[Action] = [ignore(signal.SIGTERM), *after_handshake(read(), write(R2), sleep(60))]


@pytest.mark.usefixtures("real_exit_timeouts")
@in_loop
async def test_plugin_that_ignores_everything_is_killed_in_time(tmp_path: Path) -> None:
    # 2 s from the end of stdin, 1 s from SIGTERM.
    plugin = write_fake_plugin(tmp_path, *STUBBORN)
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
        start = time.monotonic()
    assert time.monotonic() - start > 2.9
    (stopped,) = harness.of(PluginStopped)
    assert (stopped.how, stopped.signal) == ("killed", "SIGKILL")


@pytest.mark.usefixtures("real_exit_timeouts")
@in_loop
async def test_twenty_stubborn_plugins_are_ended_in_parallel(tmp_path: Path) -> None:
    plugins = [
        write_fake_plugin(
            tmp_path,
            ignore(signal.SIGTERM),
            *after_handshake(
                read(), write(R2), sleep(60), handshake=R1.replace(b"demo", b"p%d" % number)
            ),
            name=f"p{number}",
        )
        for number in range(20)
    ]
    harness = PluginHarness()
    async with harness.open():
        for number, plugin in enumerate(plugins):
            await harness.check(plugin, str(number))
        start = time.monotonic()
    assert time.monotonic() - start < 30  # sequential shutdown would take a minute
    assert [event.how for event in harness.of(PluginStopped)] == ["killed"] * 20


@in_loop
async def test_two_hundred_sessions_leave_no_fd_and_no_zombie(tmp_path: Path) -> None:
    # Leaks are checked both here and by in_loop.
    plugin = write_fake_plugin(tmp_path, exit_with(0))
    plugin.path.write_bytes(  # a shell starts in a tenth of the time
        b"#!/bin/sh\nread line\necho '%b'\nread line\necho '%b'\n" % (R1.strip(), R2.strip())
    )
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin, "first")
        max_fds = len(open_fds()) + 4
        for number in range(200):
            wait_for_exit(harness.of(PluginReady)[-1].pid)
            await harness.check(plugin, str(number))
            assert len(open_fds()) <= max_fds
    assert len(harness.of(PluginStopped)) == 201


@in_loop
async def test_children_in_the_plugins_group_end_with_it(tmp_path: Path) -> None:
    waits = child(ignore(signal.SIGTERM), note("child"), sleep(60))
    plugin = write_fake_plugin(tmp_path, *after_handshake(waits, read(), write(R2), eof()))
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
        pid = plugin.pid_of("child")
    assert not is_alive(pid)
    (warning,) = harness.warnings("left_behind")
    assert warning.startswith("terminated processes that the plugin left running: ")


@in_loop
async def test_crash_between_calls_is_not_an_error(tmp_path: Path) -> None:
    # Even if the host has not noticed the exit yet.
    plugin = write_fake_plugin(tmp_path, *after_handshake(read(), write(R2), read()))
    harness = PluginHarness()
    async with harness.open():
        for task in ("one", "two", "three", "four", "five"):
            assert not (await harness.check(plugin, task)).needs_change
            pid = harness.of(PluginReady)[-1].pid
            os.kill(pid, signal.SIGKILL)
            wait_for_exit(pid)
    stopped = harness.of(PluginStopped)
    assert [(event.how, event.signal) for event in stopped] == [("crashed", "SIGKILL")] * 5


@pytest.mark.usefixtures("io_backend")
@in_loop
async def test_crash_with_an_answer_in_the_pipe_loses_no_answer(tmp_path: Path) -> None:
    plugin = write_fake_plugin(tmp_path, *after_handshake(read(), write(R2), kill(signal.SIGKILL)))
    harness = PluginHarness()
    async with harness.open():
        for task in range(10):
            assert not (await harness.check(plugin, str(task))).needs_change
            wait_for_exit(harness.of(PluginReady)[-1].pid)


def test_resumed_host_kills_no_plugin(tmp_path: Path) -> None:
    # For a stall beyond init_timeout, see test_handshake.py.
    noted = [note("asked"), gate(), write(R2), note("answered")]
    plugin = write_fake_plugin(tmp_path, *after_handshake(read(), stderr(b"x\n"), *noted, read()))
    code = HOST.format(path=sys.path, plugin=str(plugin.path))
    with subprocess.Popen([sys.executable, "-c", code], stdout=subprocess.PIPE, text=True) as host:
        assert host.stdout is not None
        assert host.stdout.readline() == "ready\n"
        wait_until(lambda: plugin.notes == ["asked"])
        host.send_signal(signal.SIGSTOP)
        open_gate(plugin.pid_of("asked"))
        wait_until(lambda: "answered" in plugin.notes)  # the host is suspended
        host.send_signal(signal.SIGCONT)
        assert host.stdout.readline() == "done 1\n"
        assert host.wait(TIMEOUT_S) == 0

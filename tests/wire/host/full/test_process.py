"""The expensive tests of ``../test_process.py``."""

from __future__ import annotations

import signal
import time
from pathlib import Path

import pytest

from preflight.events import PluginReady, PluginStopped
from tests.support.fake_plugin import (
    R1,
    R2,
    Action,
    after_handshake,
    exit_with,
    ignore,
    open_fds,
    read,
    sleep,
    write,
    write_fake_plugin,
)
from tests.support.loop import in_loop
from tests.support.plugin_harness import PluginHarness
from tests.wire.host.test_process import wait_for_exit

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

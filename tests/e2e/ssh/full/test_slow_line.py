"""The expensive tests of ``../test_slow_line.py``."""

from __future__ import annotations

import asyncio
import os
from contextlib import suppress
from pathlib import Path

import pytest

from preflight.control import bind_kill_event
from preflight.targets.ssh import files as ssh_files
from preflight.targets.ssh import streams
from tests.e2e.ssh.test_slow_line import get_midway, put_midway
from tests.e2e.ssh.test_slow_line import pytestmark as pytestmark
from tests.support.ssh_fixtures import Servers, ssh_over
from tests.support.streams import MIB
from tests.support.tcp_proxy import proxy
from tests.support.waiting import advance_clock, default_timeout, eventually


async def test_slow_transfer_does_not_time_out(servers: Servers, folder: Path) -> None:
    """The file fits in the default window, but takes longer than the idle timeout."""
    data, server = os.urandom(800_000), servers.get()

    def written_bytes() -> int:
        with suppress(OSError, ValueError):  # the file does not exist yet, or was renamed
            return max(path.stat().st_size for path in folder.iterdir())
        return 0

    async with proxy(server.port) as line, ssh_over(line, server) as target:
        line.rate = 400_000
        putting = asyncio.create_task(target.put_file(str(folder / "f"), data))
        for size in range(20_000, 700_000, 20_000):
            await eventually(lambda size=size: written_bytes() >= size or putting.done())
            await advance_clock(streams._STALL_S / 30)
        await putting
        assert await target.get_file(str(folder / "f")) == data
    assert (folder / "f").read_bytes() == data


@pytest.mark.parametrize(("kill", "grace_s"), [(False, 15.0), (True, 300.0)])
async def test_cancel_does_not_wait_for_the_transfer(
    servers: Servers,
    folder: Path,
    monkeypatch: pytest.MonkeyPatch,
    *,
    kill: bool,
    grace_s: float,
) -> None:
    """A kill does not wait for the clean-up, but the next command does."""
    monkeypatch.setattr(ssh_files, "_CLEAN_S", grace_s)
    server = servers.get()
    async with (
        default_timeout(),
        proxy(server.port) as line,
        ssh_over(line, server) as target,
    ):
        force = asyncio.Event()
        with bind_kill_event(force):
            putting = await put_midway(target, line, folder)
        putting.cancel()
        if kill:
            force.set()
        with pytest.raises(asyncio.CancelledError):
            await putting
        assert line.sent_bytes < 1_250_000  # a quarter of the file
        assert (await target.exec(f"ls -A {folder}; echo on")).text == "on\n"


async def test_cancel_does_not_wait_for_a_picture(servers, folder):
    server = servers.get()
    async with default_timeout(), proxy(server.port) as line, ssh_over(line, server) as target:
        putting = await put_midway(target, line, folder, 750_000)
        putting.cancel()
        with pytest.raises(asyncio.CancelledError):
            await putting
        assert (await target.exec(f"ls -A {folder}; echo on")).text == "on\n"
        assert line.sent_bytes < 375_000


async def test_kill_interrupts_the_wait_for_cleanup(
    servers: Servers, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The connection is frozen, so only the kill can end the wait."""
    monkeypatch.setattr(ssh_files, "_CLEAN_S", 300.0)
    server = servers.get()
    async with (
        default_timeout(),
        proxy(server.port) as line,
        ssh_over(line, server) as target,
    ):
        force = asyncio.Event()
        with bind_kill_event(force):
            putting = await put_midway(target, line, folder)
        line.freeze()
        putting.cancel()
        await asyncio.wait([putting], timeout=0.2)
        assert not putting.done()
        force.set()
        with pytest.raises(asyncio.CancelledError):
            await putting
        line.thaw()
        assert (await target.exec(f"ls -A {folder}; echo on")).text == "on\n"


async def test_a_cancelled_download_leaves_little_in_the_way_of_the_next_command(servers, folder):
    server = servers.get()
    async with default_timeout(), proxy(server.port) as line, ssh_over(line, server) as target:
        getting = await get_midway(target, line, folder)
        getting.cancel()
        with pytest.raises(asyncio.CancelledError):
            await getting
        line.rate = 0
        assert (await target.exec("echo on")).text == "on\n"
        assert line.received_bytes < MIB


@pytest.mark.parametrize("script", ["yes 'a line of a command that never stops'", "cat {}"])
async def test_a_cancel_does_not_wait_for_megabytes_of_output(
    servers: Servers, folder: Path, script: str
) -> None:
    """Output in flight arrives before the reply to the cancel."""
    (folder / "f").write_bytes(bytes(20_000_000))  # 50 s
    server = servers.get()
    async with (
        default_timeout(),
        proxy(server.port) as line,
        ssh_over(line, server) as target,
    ):
        line.rate = 400_000
        running = asyncio.ensure_future(target.exec(script.format(folder / "f")))
        await eventually(lambda: line.received_bytes >= 200_000)
        running.cancel()
        with pytest.raises(asyncio.CancelledError):
            await running
        assert (await target.exec("echo on")).text == "on\n"
        assert line.received_bytes < 10_000_000

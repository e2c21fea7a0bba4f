"""Transfers and cancellation on a slow connection."""

from __future__ import annotations

import asyncio
from pathlib import Path

import pytest

from preflight.control import bind_kill_event
from preflight.errors import TargetError
from preflight.interfaces.target import Target
from preflight.targets.ssh import files as ssh_files
from preflight.targets.ssh import streams
from tests.support.ssh_fixtures import Servers, ssh_over
from tests.support.sshd import sshd_skip_reason
from tests.support.streams import MIB, DigestSink, wait_for_listing, wait_for_temporary, write_zeros
from tests.support.tcp_proxy import Proxy, proxy
from tests.support.waiting import advance_clock, default_timeout, eventually

pytestmark = pytest.mark.skipif(bool(sshd_skip_reason()), reason=sshd_skip_reason() or "-")


async def test_stalled_transfer_times_out(servers: Servers, folder: Path, monkeypatch) -> None:
    server, idle_s = servers.get(), streams._STALL_S
    async with proxy(server.port) as line, ssh_over(line, server) as target:
        line.rate = 400_000
        putting = asyncio.ensure_future(target.put_file(str(folder / "f"), bytes(2_000_000)))
        await wait_for_temporary(folder, 100_000)
        line.freeze()
        monkeypatch.setattr(streams, "_STALL_S", 0)  # a reply in transit may restart the timer
        await advance_clock(idle_s)
        line.thaw()
        with pytest.raises(TargetError, match="timed out"):
            await putting
        await wait_for_listing(folder)


async def test_a_receiver_that_stops_reading_times_out(servers, folder, monkeypatch):
    """The server still answers, as it does when its disk hangs."""
    monkeypatch.setattr(ssh_files, "STREAM_THEN", "\nwhile echo; do sleep 0.1; done\n")
    server = servers.get()
    async with default_timeout(), proxy(server.port) as line, ssh_over(line, server) as target:
        putting = asyncio.ensure_future(target.put_file(str(folder / "f"), bytes(5_000_000)))
        await eventually(lambda: line.sent_bytes > 2_000_000)
        stall_s = streams._STALL_S
        monkeypatch.setattr(streams, "_STALL_S", 0)
        (await target._connections.main()).ssh.set_keepalive(0)
        await advance_clock(stall_s)
        with pytest.raises(TargetError, match="timed out"):
            await putting
        await wait_for_listing(folder)


async def get_midway(target, line, folder):
    """Start the download of a large file, and return its task while data is in flight."""
    write_zeros(folder / "f", 24 * MIB)
    (folder / "f").chmod(0o644)
    line.rate, sink = 42_000, DigestSink()
    getting = asyncio.ensure_future(target.get_file(str(folder / "f"), into=sink))
    await eventually(lambda: sink.size > 30_000)
    return getting


async def test_stalled_download_times_out(servers, folder, monkeypatch):
    server, stall_s = servers.get(), streams._STALL_S
    async with proxy(server.port) as line, ssh_over(line, server) as target:
        getting = await get_midway(target, line, folder)
        line.freeze()
        monkeypatch.setattr(streams, "_STALL_S", 0)  # a block in transit may restart the timer
        await advance_clock(stall_s)
        line.thaw()
        line.rate = 0
        with pytest.raises(TargetError, match=r"can't read .* timed out"):
            await getting


async def put_midway(
    target: Target, line: Proxy, folder: Path, size=5_000_000
) -> asyncio.Task[None]:
    """Start an upload, and return its task while data is in flight."""
    line.rate = 42_000
    putting = asyncio.ensure_future(target.put_file(str(folder / "f"), bytes(size)))
    await wait_for_temporary(folder, 20_000)
    before = line.sent_bytes
    await eventually(lambda: line.sent_bytes >= before + 10_000)
    return putting


async def test_kill_and_disconnect_leave_no_partial_file(servers: Servers, folder: Path) -> None:
    server = servers.get()
    async with default_timeout(), proxy(server.port) as line:
        async with ssh_over(line, server) as target:
            force = asyncio.Event()
            with bind_kill_event(force):
                putting = await put_midway(target, line, folder)
            force.set()
            putting.cancel()
            with pytest.raises(asyncio.CancelledError):
                await putting
        await wait_for_listing(folder)

"""A request that a tunnel holds back is not carried out once the controller has given up."""

from __future__ import annotations

import asyncio
import os
from contextlib import asynccontextmanager

import pytest

from preflight.errors import Reason, TargetError
from preflight.interfaces.transfers import LARGE_BYTES
from preflight.system.asyncssh_adapter import ping
from preflight.targets.posix import lease
from preflight.targets.ssh import files as ssh_files
from preflight.targets.ssh import shell as ssh_shell
from preflight.targets.ssh.connection import Channel
from tests.support.ssh_fixtures import ssh_over
from tests.support.sshd import sshd_skip_reason
from tests.support.tcp_proxy import proxy
from tests.support.waiting import default_timeout, eventually

pytestmark = pytest.mark.skipif(bool(sshd_skip_reason()), reason=sshd_skip_reason() or "-")

INLINE, FED, STREAMED = b"x" * 40_000, b"x" * 100_000 + b"end", b"x" * LARGE_BYTES
EACH_WAY = {"inline": INLINE, "fed": FED, "streamed": STREAMED}


@pytest.fixture
def file(folder):
    path = folder / "player.conf"
    path.write_text("old")
    path.chmod(0o666)
    return path


def stop_waiting_soon(monkeypatch):
    for name in ("_INQUIRY_S", "_START_S", "_KILL_REPLY_S", "_FALLBACK_S", "_REUSE_S"):
        monkeypatch.setattr(ssh_shell, name, 0.05)
    monkeypatch.setattr(ssh_files, "_CLEAN_S", 0.05)
    monkeypatch.setattr("preflight.targets.ssh.session._QUIT_S", 0.05)


@asynccontextmanager
async def behind_a_tunnel(server, monkeypatch):
    """Yield a proxy and a target that soon stops waiting when the proxy is frozen."""
    monkeypatch.setattr(lease, "LEASE_S", 1.0)
    async with default_timeout(), proxy(server.port) as line, ssh_over(line, server) as target:
        line.hides_disconnects = True
        stop_waiting_soon(monkeypatch)
        yield line, target
        line.cut()


async def start_and_hold(request, line, monkeypatch, content=INLINE):
    """Start a request, and return its task once the proxy holds it, or the end of its data."""
    if content is STREAMED:
        return await start_and_hold_end_of_stream(request, line, monkeypatch)
    is_held, write = asyncio.Event(), Channel.write

    def hold_request(channel, data):
        if data.endswith(b"end") if content is FED else b"pf_start" in data:
            line.freeze()
            is_held.set()
        write(channel, data)

    with monkeypatch.context() as patch:
        patch.setattr(Channel, "write", hold_request)
        task = asyncio.create_task(request)
        await is_held.wait()
    return task


async def start_and_hold_end_of_stream(request, line, monkeypatch):
    """Data that waits for SSH's window would never reach a frozen proxy, so let it all pass."""
    at_end = asyncio.Queue()
    with monkeypatch.context() as patch:
        patch.setattr(Channel, "write_eof", lambda channel: at_end.put_nowait(channel))
        task = asyncio.create_task(request)
        channel = await at_end.get()
    await eventually(lambda: not channel._channel.get_write_buffer_size())
    await ping(channel._channel.get_connection())
    line.freeze()
    sent_bytes = line.sent_bytes
    channel.write_eof()
    await eventually(lambda: line.sent_bytes > sent_bytes)
    return task


async def lose_connection(target, task):
    target._connections.abort()
    with pytest.raises(TargetError) as lost:
        await task
    assert lost.value.reason is Reason.UNKNOWN_OUTCOME


@pytest.mark.parametrize("way", ["fed", "streamed"])
async def test_lost_data_never_replaces_its_file_later(servers, file, monkeypatch, way):
    server, receiver = servers.isolated(), "head -c" if way == "fed" else "read -r line"

    def is_receiving():
        return any(receiver in process.command for process in server.processes())

    async with behind_a_tunnel(server, monkeypatch) as (line, target):
        request = target.put_file(str(file), EACH_WAY[way])
        task = await start_and_hold(request, line, monkeypatch, EACH_WAY[way])
        await eventually(is_receiving)
        await lose_connection(target, task)
        file.write_text("by hand")
        line.thaw()
        await eventually(lambda: not is_receiving())
        assert file.read_text() == "by hand"
    await eventually(lambda: os.listdir(file.parent) == [file.name])

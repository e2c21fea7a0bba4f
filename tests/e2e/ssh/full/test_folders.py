"""The expensive tests of ``../test_folders.py``."""

from __future__ import annotations

import asyncio
from pathlib import Path

import pytest

from tests.e2e.ssh.test_folders import pytestmark as pytestmark
from tests.support.ssh_fixtures import Servers, ssh_over
from tests.support.streams import MIB, wait_for_listing, write_zeros
from tests.support.tcp_proxy import proxy
from tests.support.waiting import default_timeout, eventually


async def test_little_data_is_queued_on_a_slow_connection(
    servers: Servers, folder: Path, tmp_path: Path
) -> None:
    """Without pacing, minutes of data would be queued ahead of the cancel."""
    names = ["one", "two", "three", "four"]
    for name in names:
        write_zeros(tmp_path / name, 5 * MIB)
    server = servers.get()
    async with default_timeout(), proxy(server.port) as line, ssh_over(line, server) as target:
        line.rate = 42_000
        before = line.sent_bytes
        putting = target.put_folder(str(folder / "there"), str(tmp_path), names)
        task = asyncio.ensure_future(putting)
        await eventually(lambda: line.sent_bytes > before + 100_000)
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task
        assert line.sent_bytes - before < 1_000_000
        await wait_for_listing(folder)

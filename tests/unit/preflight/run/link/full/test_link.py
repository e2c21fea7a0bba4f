"""The expensive tests of ``../ci/test_link.py``."""

from __future__ import annotations

import asyncio
import gc
import socket
from pathlib import Path

import pytest

from preflight.run.link.client import LinkClient
from preflight.run.link.protocol import SOCKET_NAME
from tests.support.waiting import TIMEOUT_S
from tests.unit.preflight.run.link.ci.test_link import listening, read
from tests.unit.preflight.run.link.ci.test_link import socket_kind as socket_kind


@pytest.mark.usefixtures("socket_kind")
async def test_last_events_reach_the_client_when_the_engine_exits(
    tmp_path: Path, monkeypatch
) -> None:
    monkeypatch.setattr("preflight.run.link.server._DRAIN_TIMEOUT_S", TIMEOUT_S)
    async with listening(tmp_path) as run:
        client = await LinkClient.connect(tmp_path)
        run.emit("first")
        await read(client, 1)
        run.emit(*(str(n) for n in range(5000)))
        reading = asyncio.ensure_future(read(client, 10_000))
    assert len(await reading) == 5000
    await client.close()


@pytest.mark.parametrize("turns", range(5))
async def test_a_connection_just_before_the_end_is_closed(tmp_path: Path, turns: int) -> None:
    with socket.socket(socket.AF_UNIX) as probe:
        async with listening(tmp_path):
            probe.connect(str(tmp_path / SOCKET_NAME))
            probe.shutdown(socket.SHUT_WR)
            for _ in range(turns):
                await asyncio.sleep(0)
        assert probe.recv(1, socket.MSG_DONTWAIT) == b""
    gc.collect()  # reports a leaked socket

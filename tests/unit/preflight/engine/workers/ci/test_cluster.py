"""The slower tests of ``../test_cluster.py``."""

from __future__ import annotations

import asyncio
from pathlib import Path

import psutil

from preflight import __version__
from preflight.engine.workers import relay
from tests.support.command import gone
from tests.support.waiting import wait_until


async def test_idle_relay_stops_its_worker(tmp_path: Path) -> None:
    before = set(psutil.Process().children())
    assert await relay.begin("x", __version__, str(tmp_path), 0.01) == ""
    (worker,) = set(psutil.Process().children()) - before
    await asyncio.to_thread(wait_until, lambda: gone([worker.pid]))
    assert await relay.end("x") == "exited (status 0)"

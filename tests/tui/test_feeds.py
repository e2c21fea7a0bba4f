"""The record feeds and the bridge to the store."""

from __future__ import annotations

import asyncio
import math
import time
from pathlib import Path

import pytest

from preflight.records.run_folders import RECORD_NAME
from preflight_tui.console.feed.bridge import Bridge
from preflight_tui.console.feed.feeds import (
    FileFeed,
    FileRecord,
    LinkFeed,
    MemoryFeed,
    PacedFeed,
)
from preflight_tui.views.store import Store
from preflight_tui.views.text.clock import EngineClock
from tests.support.waiting import default_timeout
from tests.tui.harness import scene_lines


async def read_all(feed: FileFeed | PacedFeed | LinkFeed) -> list[bytes]:
    return [line async for batch in feed.batches() for line in batch]


@pytest.mark.parametrize("end", [b"\n", b"", b'\n{"type":"task_out'])
async def test_file_feed_yields_a_truncated_last_line(tmp_path: Path, end: bytes) -> None:
    path = tmp_path / RECORD_NAME
    lines = scene_lines("running")
    path.write_bytes(b"\n".join(lines) + end)
    rest = [end[1:]] if len(end) > 1 else []
    assert await read_all(FileFeed(path)) == [*lines, *rest]


async def test_missing_file_yields_no_lines(tmp_path: Path) -> None:
    assert await read_all(FileFeed(tmp_path / "absent")) == []


async def test_record_supports_random_access(tmp_path: Path) -> None:
    path = tmp_path / RECORD_NAME
    path.write_bytes(b"0123456789")
    record = FileRecord(path)
    assert record.read(3, 4) == b"3456"
    assert record.read(8, 10) == b"89"
    assert record.read(20, 10) == b""
    record.close()
    assert record.read(0, 1) == b"0"
    record.close()
    assert FileRecord(tmp_path / "absent").read(0, 1) == b""


async def test_a_run_without_an_engine_is_read_from_its_record(tmp_path: Path) -> None:
    lines = scene_lines("green")
    (tmp_path / RECORD_NAME).write_bytes(b"\n".join(lines) + b"\n")
    feed = LinkFeed(tmp_path)
    assert not feed.live
    assert await read_all(feed) == lines


async def test_a_paced_replay_takes_the_time_of_the_run_divided_by_its_speed(
    tmp_path: Path,
) -> None:
    path = tmp_path / RECORD_NAME
    lines = scene_lines("running")
    path.write_bytes(b"\n".join(lines) + b"\n")
    start = time.monotonic()
    assert await read_all(PacedFeed(path, 50)) == lines
    assert time.monotonic() - start >= 9.0 / 50


async def test_bridge_ends_only_after_draining() -> None:
    feed = MemoryFeed(scene_lines("green"), live=False)
    bridge = Bridge(Store(EngineClock()), feed, feed.record)
    await bridge.pump()
    assert not bridge.ended  # otherwise the run would briefly show as incomplete
    bridge.drain(math.inf)
    assert bridge.ended
    assert bridge.store.grid.finished is not None


async def test_arrival_wakes_on_new_lines_and_at_the_end() -> None:
    feed = MemoryFeed([], live=True)
    bridge = Bridge(Store(EngineClock()), feed, feed.record)
    task = asyncio.ensure_future(bridge.pump())
    await bridge.arrival(within_s=0)
    assert bridge.behind_bytes == 0
    feed.push(scene_lines("lost"))
    async with default_timeout():
        await bridge.arrival(within_s=60)
        await bridge.arrival(within_s=60)
        assert bridge.behind_bytes
        bridge.drain(math.inf)
        feed.end()
        await bridge.arrival(within_s=60)
        await task
    assert bridge.ended


async def test_a_file_feed_continues_after_the_lines_that_were_taken(tmp_path: Path) -> None:
    path = tmp_path / "events.ndjson"
    path.write_bytes(b"one\ntwo\nthree\n")
    feed = FileFeed(path)
    assert feed.take_start(6) == [b"one"]
    assert [line async for batch in feed.batches() for line in batch] == [b"two", b"three"]

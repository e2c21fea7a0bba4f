"""The expensive tests of ``../test_feeds.py``."""

from __future__ import annotations

import asyncio

from hypothesis import given
from hypothesis import strategies as st

from preflight_tui.console.feed.bridge import FULL_BYTES, Bridge
from preflight_tui.console.feed.feeds import MemoryFeed
from preflight_tui.views.store import Store
from preflight_tui.views.text.clock import EngineClock
from tests.support.waiting import default_timeout, eventually, yield_to_loop
from tests.tui.harness import scene_lines


@given(st.lists(st.integers(min_value=0, max_value=400), max_size=8))
def test_a_record_cut_at_any_byte_opens(cuts: list[int]) -> None:
    whole = b"\n".join(scene_lines("lost")) + b"\n"
    for cut in cuts:
        store = Store(EngineClock())
        store.feed_all(whole[: len(whole) * cut // 400].split(b"\n"))
        assert store.unknown <= 2


async def test_bridge_applies_backpressure() -> None:
    feed = MemoryFeed([], live=True)
    bridge = Bridge(Store(EngineClock()), feed, feed.record)
    batch = [b"x" * 1000] * 100
    for _ in range(200):
        feed.push(batch)
    feed.end()
    task = asyncio.ensure_future(bridge.pump())
    async with default_timeout():
        await eventually(lambda: bridge.behind_bytes > FULL_BYTES)
        assert bridge.behind_bytes <= FULL_BYTES + 100_000
        while not bridge.ended:
            bridge.drain(1.0)
            await yield_to_loop()
        await task
    assert bridge.store.unknown == 20_000

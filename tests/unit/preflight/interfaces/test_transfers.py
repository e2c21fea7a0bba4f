"""The sharing of a limited bandwidth."""

import asyncio
from collections import Counter
from types import SimpleNamespace

from preflight.interfaces import transfers


async def test_large_blocks_get_no_larger_share(monkeypatch):
    monkeypatch.setattr(transfers, "time", SimpleNamespace(monotonic=lambda: 0.0))
    limit, sent = transfers.Transfers(bytes_per_s=1e15), Counter()
    small, large, total = 8 * 1024, 256 * 1024, 8 * 1024 * 1024

    async def send(block):
        while sent.total() < total:
            await limit.throttle(block)
            sent[block] += block

    await asyncio.gather(send(small), send(large))
    assert abs(sent[small] - sent[large]) <= large

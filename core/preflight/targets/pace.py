"""Limit the bytes in flight to what the network delivers in under a second.

Every message queues behind data sent earlier. Without a limit, a cancel could wait a minute behind
a file on a slow connection.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Generator
from contextlib import contextmanager

_BACKLOG_S = 0.75  # the target queueing delay; longer than normal jitter
_INITIAL_BYTES = 64 * 1024  # 1.5 s on the slowest practical connections
_MIN_BYTES = 16 * 1024  # smaller samples measure latency, not bandwidth
_MIN_BLOCK_BYTES = 8 * 1024  # smaller ones overload the controller, which looks like a slow line
_BLOCKS = 8  # in a window that is large enough
_GROWTH = 32  # per round trip, so the second one can fill the 2 MiB of an SSH channel
_INITIAL_GROWTH = 4  # until the latency is known


class Pace:
    """A transfer window that adapts to how long each block takes to arrive."""

    def __init__(self, max_bytes: int, *, clock: Callable[[], float] = time.monotonic) -> None:
        self.window_bytes = float(min(_INITIAL_BYTES, max_bytes))
        self._max_bytes = max_bytes
        self._clock = clock
        self._in_flight_bytes = 0
        self._round_trip_s = float("inf")  # the shortest round trip seen
        self._arrived = asyncio.Event()

    @property
    def block_bytes(self) -> int:
        """The size of a block for a sender that keeps several in flight."""
        return max(int(self.window_bytes) // _BLOCKS, _MIN_BLOCK_BYTES)

    def room(self, max_bytes: int) -> int:
        """Return the size of the next block, or 0 if it does not fit into the window yet."""
        size = min(self.block_bytes, max_bytes)
        fits = not self._in_flight_bytes or self._in_flight_bytes + size <= self.window_bytes
        return size if fits else 0

    async def wait_for_room(self, max_bytes: int, *, stall_s: float | None = None) -> int:
        """Wait until another block fits into the window, and return its size.

        Raises ``TimeoutError`` if no block arrives for ``stall_s`` seconds.
        """
        while not (size := self.room(max_bytes)):
            self._arrived.clear()
            async with asyncio.timeout(stall_s):
                await self._arrived.wait()
        return size

    @contextmanager
    def in_flight(self, size: int) -> Generator[None]:
        """Time the delivery of ``size`` bytes, which the caller awaits inside the block."""
        self._in_flight_bytes += size
        queued_bytes, start = self._in_flight_bytes, self._clock()
        try:
            yield
        finally:
            self._in_flight_bytes -= size
            self._arrived.set()
        self._adjust(queued_bytes, self._clock() - start)

    def _adjust(self, size: int, elapsed_s: float) -> None:
        growth = _GROWTH if self._round_trip_s < float("inf") else _INITIAL_GROWTH
        self._round_trip_s = min(self._round_trip_s, elapsed_s)
        if size < _MIN_BYTES:
            return
        queued_s = max(elapsed_s - self._round_trip_s, 0.001)
        window = size * (_BACKLOG_S + self._round_trip_s) / queued_s
        if window > self.window_bytes:
            window = max(self.window_bytes, min(window, size * growth))
        self.window_bytes = min(max(window, _MIN_BYTES), self._max_bytes)

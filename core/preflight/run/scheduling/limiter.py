"""Limit how many targets connect and run at the same time."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from typing import Protocol

SLOW_CONNECT_S = 1.0
"""After this time a target that is still connecting releases its connection slot."""

# If nothing has to change, connecting takes about this many times as long as the tasks.
_CONNECTIONS_PER_SLOT = 3


class Limiter(Protocol):
    """A source of slots, in this process or in the main process."""

    async def acquire(self, *, resuming: bool = False) -> None:
        """Wait for a slot; a ``resuming`` target has priority."""
        ...

    def release(self) -> None: ...


class CapacityLimiter:
    """A semaphore that serves resuming targets before new ones.

    Otherwise, on slow links, every target would connect before the first task ran.
    """

    def __init__(self, count: int) -> None:
        self._free = count
        self._resuming: deque[asyncio.Future[None]] = deque()
        self._new: deque[asyncio.Future[None]] = deque()

    async def acquire(self, *, resuming: bool = False) -> None:
        """Wait for a slot; a ``resuming`` target has priority."""
        if self._free:
            self._free -= 1
            return
        waiter: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        (self._resuming if resuming else self._new).append(waiter)
        try:
            await waiter
        except asyncio.CancelledError:
            if waiter.done() and not waiter.cancelled():
                self.release()  # the slot was granted just before the cancel
            raise

    def release(self) -> None:
        """Pass a slot to the next waiter, or free it."""
        for waiting in (self._resuming, self._new):
            while waiting:
                waiter = waiting.popleft()
                if not waiter.done():
                    waiter.set_result(None)
                    return
        self._free += 1


def connection_limiter(count: int) -> CapacityLimiter:
    """Return the limiter for connecting targets. A concurrency of 1 stays sequential."""
    return CapacityLimiter(count * _CONNECTIONS_PER_SLOT if count > 1 else 1)


class SlotPool:
    """The slots of one run, or of several that share a concurrency. See :class:`Slot`."""

    def __init__(self, concurrency: int, max_hold_s: float | None = None) -> None:
        self.concurrency = concurrency
        self._max_hold_s = max_hold_s
        self._running = CapacityLimiter(max(1, concurrency))
        self._connections = connection_limiter(max(1, concurrency))

    def slot(self, *, strict: bool) -> Slot:
        return Slot(self._running, self._connections, strict=strict, max_hold_s=self._max_hold_s)


class Slot:
    """One target's share of the run's concurrency, as an async context manager.

    A target holds a ``connections`` slot from the start, and a ``running`` slot from its first
    task. There are more of the former, because connecting is mostly waiting. With ``strict`` it
    holds a ``running`` slot throughout, which preserves the order of targets. After
    ``max_hold_s`` it goes on without its slots, so that targets that hang cannot use them all up.
    """

    def __init__(
        self,
        running: Limiter,
        connections: Limiter,
        *,
        strict: bool = False,
        max_hold_s: float | None = None,
    ) -> None:
        self._max_hold_s = max_hold_s
        self._expiry: asyncio.TimerHandle | None = None
        self._running = running
        self._connections = connections
        self._strict = strict
        self._holds_running = False
        self._holds_connection = False

    async def __aenter__(self) -> Slot:
        await (self._running if self._strict else self._connections).acquire()
        if self._strict:
            self._begin_running()
        self._holds_connection = not self._strict
        return self

    async def __aexit__(self, *exc: object) -> None:
        self.release()

    @asynccontextmanager
    async def connecting(self) -> AsyncGenerator[None]:
        """Let other targets start if the block is slow, and acquire a running slot after it."""
        if self._strict:
            yield
            return
        timer = asyncio.get_running_loop().call_later(SLOW_CONNECT_S, self.release)
        try:
            yield
        finally:
            timer.cancel()
        await self.reacquire()

    @asynccontextmanager
    async def released(self) -> AsyncGenerator[None]:
        """Release the slot while the block waits for other targets, then reacquire it."""
        self.release()
        yield
        await self.reacquire()

    async def reacquire(self) -> None:
        """Acquire a running slot unless it is held, ahead of targets that have not started."""
        if not self._holds_running:
            if not self._holds_connection and not self._strict:
                await self._connections.acquire(resuming=True)
                self._holds_connection = True
            await self._running.acquire(resuming=True)
            self._begin_running()

    def _begin_running(self) -> None:
        self._holds_running = True
        if self._max_hold_s is not None:
            self._expiry = asyncio.get_running_loop().call_later(self._max_hold_s, self.release)

    def release(self) -> None:
        """Release all held slots."""
        if self._expiry is not None:
            self._expiry.cancel()
        if self._holds_connection:
            self._holds_connection = False
            self._connections.release()
        if self._holds_running:
            self._holds_running = False
            self._running.release()

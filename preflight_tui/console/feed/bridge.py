"""Buffer record lines from a feed and drain them into the store in bounded time slices."""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections import deque
from collections.abc import Callable

from preflight_tui.console.feed.feeds import Feed
from preflight_tui.views.logs.log import LogReader, Record, StreamReader
from preflight_tui.views.run_screens.action_log import ActionLog
from preflight_tui.views.store import Key, Store
from preflight_tui.views.tasks.outline import Branch

DRAIN_S = 0.05
"""Seconds between two drains."""

SLICE_S = 0.012  # per drain; the rest of the interval is for input and painting
FULL_BYTES = 8 * 1024 * 1024  # stop reading the feed while this much is buffered

_MAX_CACHED_READERS = 8  # readers with marked lines are never evicted


class Bridge:
    """Moves lines from a feed into the store, and provides readers for the output."""

    def __init__(
        self,
        store: Store,
        feed: Feed,
        record: Record,
        *,
        monotonic: Callable[[], float] = time.monotonic,
    ) -> None:
        self.store = store
        self.feed = feed
        self.record = record
        self.behind_bytes = 0
        """The number of bytes received but not yet in the store."""
        self._exhausted = False
        self._monotonic = monotonic
        self._buffer: deque[bytes] = deque()
        self._has_space = asyncio.Event()
        self._arrived = asyncio.Event()
        self._readers: dict[Key, LogReader] = {}
        self._stream: StreamReader | None = None

    @property
    def ended(self) -> bool:
        """Whether the feed has ended and all of its lines are in the store."""
        return self._exhausted and not self._buffer

    @property
    def live(self) -> bool:
        """Whether a running engine can still send events."""
        return self.feed.live and not self.ended

    def reader(self, key: Key) -> LogReader:
        """Return the output reader for a (target, task) pair."""
        if key not in self._readers:
            self._evict_readers()
            index = self.store.log(key)
            self._readers[key] = LogReader(
                self.record, index, dry_run=self.store.is_check, scripts=self.store.scripts
            )
        return self._readers[key]

    def action_log(self, row: int, action: Branch, *, keep_lines: bool) -> ActionLog:
        """Return the current output of a built-in action. Marks keep its lines in place too."""
        key = self.store.grid.rows[row].target, action.action
        if isinstance(log := self._readers.get(key), ActionLog):
            log.catch_up(row, action)
            if keep_lines or log.marks or not log.can_shrink:
                return log
        self._evict_readers()
        log = self._readers[key] = ActionLog(self.record, self.store)
        log.catch_up(row, action)
        return log

    def _evict_readers(self) -> None:
        if len(self._readers) > _MAX_CACHED_READERS:
            self._readers = {key: reader for key, reader in self._readers.items() if reader.marks}

    def stream(self) -> StreamReader:
        """Return the reader for the combined output of all targets."""
        if self._stream is None:
            store = self.store
            self._stream = StreamReader(
                self.record,
                store.stream,
                store.grid,
                dry_run=store.is_check,
                scripts=store.scripts,
            )
        return self._stream

    async def pump(self) -> None:
        """Buffer lines until the feed ends, pausing while the buffer is full."""
        async for batch in self.feed.batches():
            self._buffer.extend(batch)
            self.behind_bytes += sum(map(len, batch))
            self._arrived.set()
            while self.behind_bytes > FULL_BYTES:
                self._has_space.clear()
                await self._has_space.wait()
        self._exhausted = True
        self._arrived.set()

    async def arrival(self, *, within_s: float) -> None:
        """Wait for buffered lines, a call to :meth:`wake`, or the timeout."""
        if not self._buffer:
            self._arrived.clear()
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(self._arrived.wait(), within_s)

    def wake(self) -> None:
        """Interrupt :meth:`arrival`, for example after a key press."""
        self._arrived.set()

    def drain(self, slice_s: float = SLICE_S) -> None:
        """Feed buffered lines to the store for up to ``slice_s`` seconds."""
        deadline = self._monotonic() + slice_s
        while self._buffer and self._monotonic() < deadline:
            lines = [self._buffer.popleft() for _ in range(min(16, len(self._buffer)))]
            self.store.feed_all(lines)
            self.behind_bytes -= sum(map(len, lines))
        self.store.is_behind = bool(self._buffer)
        if self.behind_bytes <= FULL_BYTES // 2:
            self._has_space.set()
        if self.ended:
            self.store.end()

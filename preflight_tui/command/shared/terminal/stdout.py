"""Buffer stdout so that a slow reader never blocks the engine.

The descriptor stays in blocking mode, because other processes may share it.

The command exits when the reader has read everything, or two seconds after a cancel. While the
reader is more than 32 MiB behind, lines of output are dropped, and stderr reports how many.
"""

from __future__ import annotations

import asyncio
import io
from collections import deque
from typing import TYPE_CHECKING

from preflight.system import pipes

if TYPE_CHECKING:
    from _typeshed import ReadableBuffer

MAX_BACKLOG_BYTES = 32 * 1024 * 1024
"""The backlog above which task output is dropped."""

# A write of up to PIPE_BUF bytes to a writable pipe does not block; see pipe(7).
_CHUNK_BYTES = 4096


class NonBlockingWriter(io.RawIOBase):
    """A stream that writes what it can immediately, and the rest from the event loop."""

    def __init__(self, fd: int) -> None:
        super().__init__()
        self._fd = fd
        self._pending: deque[memoryview] = deque()
        self._pending_bytes = 0
        self._error: OSError | None = None
        self._discarded = False
        self._loop: asyncio.AbstractEventLoop | None = None
        self._empty = asyncio.Event()

    @property
    def is_backlogged(self) -> bool:
        """Whether the backlog exceeds its limit."""
        return self._pending_bytes > MAX_BACKLOG_BYTES

    @property
    def is_ready(self) -> bool:
        """Whether a short write would reach the reader at once."""
        return not self._pending and bool(pipes.wait([], [self._fd], 0))

    def writable(self) -> bool:
        return True

    def write(self, data: ReadableBuffer, /) -> int:
        """Write or buffer all of ``data``. May raise the ``OSError`` of an earlier write."""
        if self._error is not None:
            raise self._error
        copy = memoryview(bytes(data))
        if copy:
            self._pending.append(copy)
            self._pending_bytes += len(copy)
            try:
                self._write_pending()
            except OSError as exc:
                self._fail(exc)
                raise
            if self._pending and self._loop is None:
                self._loop = asyncio.get_running_loop()
                pipes.add_writer(self._loop, self._fd, self._on_writable)
        return len(copy)

    async def drain(self, *, within_s: float | None = None) -> bool:
        """Wait until the backlog is written. Return ``False`` if it was discarded."""
        if self._pending:
            self._empty.clear()
            try:
                async with asyncio.timeout(within_s):
                    await self._empty.wait()
            except TimeoutError:
                self.discard_backlog()
        return not self._discarded

    def discard_backlog(self) -> None:
        """Discard the backlog and stop waiting for the reader."""
        if self._pending:
            self._discarded = True
            self._fail(BrokenPipeError("the reader stopped reading"))

    def text(self, encoding: str) -> io.TextIOWrapper:
        """Return a text stream that escapes the characters that ``encoding`` lacks."""
        # No BufferedWriter is needed, because write() always accepts all data.
        return io.TextIOWrapper(self, encoding=encoding, errors="backslashreplace")  # pyright: ignore[reportArgumentType]

    def _on_writable(self) -> None:
        try:
            self._write_pending()
        except OSError as exc:
            self._fail(exc)
        if not self._pending:
            self._stop_watching()

    def _write_pending(self) -> None:
        while self._pending and pipes.wait([], [self._fd], 0):
            head = self._pending[0]
            count = pipes.write(self._fd, head[:_CHUNK_BYTES])
            self._pending_bytes -= count
            if count == len(head):
                self._pending.popleft()
            else:
                self._pending[0] = head[count:]

    def _fail(self, exc: OSError) -> None:
        self._error = exc
        self._pending.clear()
        self._pending_bytes = 0
        self._stop_watching()

    def _stop_watching(self) -> None:
        if self._loop is not None:
            pipes.remove_writer(self._loop, self._fd)
            self._loop = None
        self._empty.set()

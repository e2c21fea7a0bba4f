"""Drain a plugin's stderr, forwarding its lines and keeping the tail for error reports."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable

from preflight.events import Stream
from preflight.plugins.crash_cause import find_cause
from preflight.scripting.lines import LiveLines
from preflight.system.pipe_reader import PipeReader

TAIL_BYTES = 64 * 1024
"""The size of the retained tail (docs/plugins/protocol.md, section 5)."""

_CHUNK_BYTES = 64 * 1024
_QUOTED_LINES = 20
# The capacity of a full pipe. Anything more comes from an escaped child that is still writing.
_DRAIN_BYTES = 1024 * 1024


class StderrTail:
    """The lines of a pipe. Tolerates binary data, endless lines and floods."""

    def __init__(self, fd: int, on_lines: Callable[[list[str]], None]) -> None:
        self._on_lines = on_lines
        self._lines: deque[str] = deque()
        self._bytes = 0
        self._new_count = 0  # lines since the last mark
        self._batch: list[str] = []
        self._splitter = LiveLines("err", self._on_line, keep_bytes=0)
        self._loop = asyncio.get_running_loop()
        self._pipe = PipeReader(fd, self._on_data, self._on_close, chunk_bytes=_CHUNK_BYTES)

    @property
    def lines(self) -> list[str]:
        """The last lines, 64 KiB at most."""
        return list(self._lines)

    @property
    def excerpt(self) -> list[str]:
        """The last twenty non-blank lines."""
        return _excerpt(self.lines)

    @property
    def excerpt_since_mark(self) -> list[str]:
        """The last twenty non-blank lines since :meth:`mark`."""
        return _excerpt(self.lines[-self._new_count :] if self._new_count else [])

    def mark(self) -> None:
        """Read up to one buffer of pending output, then mark the position."""
        self._pipe.read()
        self._new_count = 0

    def close(self) -> None:
        """Read the remaining output and release the pipe."""
        for _ in range(_DRAIN_BYTES // _CHUNK_BYTES):
            if not self._pipe.read():
                break
        self._pipe.close()

    def _on_data(self, chunk: bytes) -> None:
        self._splitter.feed(chunk)
        self._flush()

    def _on_close(self) -> None:
        self._splitter.close()
        self._flush()

    def _on_line(self, stream: Stream, line: str) -> None:
        line = str(line)  # plugin_stderr has no parts: each is a line
        if not self._batch:  # an unterminated line arrives from a timer, not from a read
            self._loop.call_soon(self._flush)
        self._batch.append(line)
        self._lines.append(line)
        self._new_count += 1
        self._bytes += len(line) + 1
        while self._bytes > TAIL_BYTES and len(self._lines) > 1:
            self._bytes -= len(self._lines.popleft()) + 1

    def _flush(self) -> None:
        if self._batch:
            batch, self._batch = self._batch, []
            self._on_lines(batch)


def _excerpt(lines: list[str]) -> list[str]:
    """Return the last lines, after the cause of a crash if a long stack has pushed that out."""
    last = [line for line in lines if line.strip()][-_QUOTED_LINES:]
    cause = find_cause(lines)
    return [cause, *last[1:]] if cause and cause not in last else last

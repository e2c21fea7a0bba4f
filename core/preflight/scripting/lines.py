"""Split a byte stream into lines while retaining a bounded prefix.

A line that is emitted before its newline stays *open*. It and all that follows up to the newline
are emitted as parts with one number, from which the views put the line together again.
"""

from __future__ import annotations

import asyncio
import codecs
import itertools

from preflight.events import LinePart, Stream
from preflight.events.whole_lines import PartText
from preflight.interfaces.target import OnLine

MAX_LINE_BYTES = 64 * 1024
"""Longer lines are emitted in pieces, which bounds memory use."""

IDLE_POLL_S = 0.2
"""An unterminated line may be a prompt, so it is emitted when two polls find it unchanged."""

PROGRESS_S = 1.0
"""The interval between updates of a progress line that overwrites itself."""

_line_numbers = itertools.count(1)  # shared, so that the lines of two commands never join


class LineReader:
    """Passes a stream's lines to ``on_line`` and retains its first ``keep_bytes``.

    Characters may span chunks. Invalid UTF-8 is replaced in lines but kept in :attr:`captured`.
    """

    def __init__(self, stream: Stream, on_line: OnLine | None, keep_bytes: int) -> None:
        self.truncated = False
        self._stream: Stream = stream
        self._on_line = on_line
        self._keep_bytes = keep_bytes
        self._chunks: list[bytes] = []
        self._captured_bytes = 0
        self._pending: bytes = b""
        self._partly_emitted = False  # part of the current line was already emitted
        self._open_line = 0  # its number, or 0 if no line is open
        self._open_bytes = 0
        self._indent: str | None = None  # after a carriage return, the blanks that were not emitted

    @property
    def captured(self) -> bytes:
        """The first ``keep_bytes`` of the stream."""
        return b"".join(self._chunks)

    def feed(self, chunk: bytes) -> None:
        """Process the next chunk."""
        self._capture(chunk)
        if self._on_line is None:
            return
        # The newline that ends an emitted fragment must not produce an empty line.
        if self._partly_emitted and not self._pending:
            if chunk.startswith(b"\r"):
                chunk, self._indent = chunk[1:], ""
            if chunk.startswith(b"\n"):
                chunk, self._open_line = chunk[1:], 0
        self._partly_emitted = False
        whole, newline, rest = chunk.rpartition(b"\n")
        if newline:
            self._emit_lines(self._pending + whole)
            self._pending = rest
        else:
            self._pending += chunk
        self._pending = self._emit_pieces(self._pending)

    def close(self) -> None:
        """Emit the last line if it has no newline."""
        if self._pending:
            self._emit(self._pending.decode("utf-8", "replace"))
            self._pending = b""

    def flush_partial(self) -> None:
        """Emit the unterminated line, or its latest update if it contains carriage returns."""
        text, consumed = codecs.utf_8_decode(self._pending, "replace", False)
        if text.strip():
            self._pending = self._pending[consumed:]
            self._partly_emitted = True
            self._emit_update(text)

    def flush_progress(self) -> None:
        """Emit the last complete update of a line that is overwritten by carriage returns."""
        whole, separator, rest = self._pending.rpartition(b"\r")
        text = (whole + separator).decode("utf-8", "replace")
        if text.strip():
            self._pending = rest
            self._partly_emitted = not rest
            self._emit_update(text)

    def _emit_update(self, text: str) -> None:
        """Emit the last update in ``text`` that is not blank, and leave its line open."""
        updates = text.split("\r")
        last = max(index for index, update in enumerate(updates) if update.strip())
        if last:
            self._indent = ""
        part = self._as_part(updates[last])
        self._indent = updates[-1] if last < len(updates) - 1 else None
        if self._on_line is not None:
            self._on_line(self._stream, part)

    def _as_part(self, text: str) -> PartText:
        """Add ``text`` to the open line. Open another if there is none, or if it is full."""
        size = len(text.encode())
        self._open_bytes = size + (self._open_bytes if self._indent is None else 0)
        if not self._open_line or self._open_bytes > MAX_LINE_BYTES:
            self._open_line, self._open_bytes, self._indent = next(_line_numbers), size, None
        redraws = self._indent is not None
        return PartText(text, LinePart(self._open_line, redraws, self._indent or ""))

    def _emit_lines(self, data: bytes) -> None:
        if len(data) <= MAX_LINE_BYTES:
            for line in data.decode("utf-8", "replace").split("\n"):
                self._emit(line)
            return
        for line in data.split(b"\n"):
            self._emit(self._emit_pieces(line).decode("utf-8", "replace"))

    def _emit_pieces(self, line: bytes) -> bytes:
        """Emit maximum-length pieces of an overlong line, and return the remainder."""
        start = 0
        while len(line) - start > MAX_LINE_BYTES:
            end = _character_boundary(line, start + MAX_LINE_BYTES)
            self._emit(line[start:end].decode("utf-8", "replace"))
            start = end
        return line[start:]

    def _emit(self, line: str) -> None:
        """Emit a line, or the rest of the open one."""
        line = line.removesuffix("\r")
        if self._open_line:
            line, self._open_line = self._as_part(line), 0
        if self._on_line is not None:
            self._on_line(self._stream, line)

    def _capture(self, chunk: bytes) -> None:
        capacity = self._keep_bytes - self._captured_bytes
        if len(chunk) > capacity:
            self.truncated = True
            chunk = chunk[:capacity]
        if chunk:
            self._chunks.append(chunk)
            self._captured_bytes += len(chunk)


class LiveLines(LineReader):
    """A reader that also emits unterminated lines once they are idle. Needs an event loop."""

    def __init__(self, stream: Stream, on_line: OnLine | None, keep_bytes: int) -> None:
        super().__init__(stream, on_line, keep_bytes)
        self._loop = asyncio.get_running_loop()
        self._timer: asyncio.TimerHandle | None = None
        self._poll_interval_s = IDLE_POLL_S
        self._idle = False  # no data since the last poll
        self._shown_at = self._loop.time()

    def feed(self, chunk: bytes) -> None:
        """Process the next chunk."""
        super().feed(chunk)
        self._idle = False
        if b"\n" in chunk:
            self._poll_interval_s = IDLE_POLL_S
        if self._pending and self._timer is None:
            self._timer = self._loop.call_later(self._poll_interval_s, self._poll)

    def close(self) -> None:
        """Stop polling, and emit the last line if it has no newline."""
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        super().close()

    def _poll(self) -> None:
        # Even a busy event loop reads all available data between two polls, so a line is split only
        # if its writer is really idle.
        self._timer = None
        if self._pending and self._idle:
            if b"\r" not in self._pending:
                self._poll_interval_s *= 2  # back off, or a row of dots becomes one line per dot
            self.flush_partial()
        elif self._pending:
            self._idle = True
            if self._loop.time() - self._shown_at >= PROGRESS_S:
                self._shown_at = self._loop.time()
                self.flush_progress()
            self._timer = self._loop.call_later(self._poll_interval_s, self._poll)


def _character_boundary(data: bytes, end: int) -> int:
    """Return the nearest UTF-8 character boundary at or before ``end``."""
    for back in range(4):
        if data[end - back] & 0xC0 != 0x80:  # not a continuation byte
            return end - back
    return end  # not UTF-8 at all

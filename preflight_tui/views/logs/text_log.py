"""A log file's lines in memory, in the form that the output pane displays and searches."""

from __future__ import annotations

import re
from collections.abc import Sequence

from preflight_tui.views.logs.log import LineIndex, LogReader, LogRow
from preflight_tui.views.text.sanitize import plain_output

_BATCH_LINES = 200  # a search can be interrupted between two batches
_ERROR = re.compile(r"\b(error|fatal|panic|traceback)\b|exception\b", re.IGNORECASE)
_WARNING = re.compile(r"\bwarn(ing)?\b", re.IGNORECASE)


def _row(line: str) -> LogRow:
    text = plain_output(line)
    if _ERROR.search(text):
        return LogRow("", "error", line)
    return LogRow("", "warn" if _WARNING.search(text) else "", line)


class TextLog(LogReader):
    """A reader that is its own record, with a batch of lines in place of each event."""

    def __init__(self) -> None:
        super().__init__(self, LineIndex())
        self._text = bytearray()
        self._notes: set[int] = set()

    @property
    def size(self) -> int:
        """The number of bytes held."""
        return len(self._text)

    def add(self, lines: Sequence[str]) -> None:
        """Append lines of the file."""
        for first in range(0, len(lines), _BATCH_LINES):
            batch = lines[first : first + _BATCH_LINES]
            data = "\n".join(batch).encode(errors="replace")
            self._index.append(self.size, len(data), len(batch))
            self._text += data

    def add_note(self, note: str) -> None:
        """Append a line of our own."""
        self._notes.add(self.events)
        self.add([note])

    def read(self, offset: int, length: int) -> bytes:
        return bytes(self._text[offset : offset + length])

    def cannot_contain(self, event: int, needle: bytes, *, ignore_case: bool) -> bool:
        return False

    def _read(self, event: int) -> list[LogRow]:
        text = self.read(*self._index.extent(event)).decode()
        if event in self._notes:
            return [LogRow("", "note", text)]
        return list(map(_row, text.split("\n")))

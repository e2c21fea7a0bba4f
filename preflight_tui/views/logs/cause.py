"""Find the line of a task's output that its error quotes.

A record does not store that line's number, so the line is found by its text.
"""

from __future__ import annotations

import re
from collections.abc import Callable

from preflight.errors import ErrorParts, Reason
from preflight.events.from_text.failures import error_parts
from preflight.events.masking import MASK
from preflight.scripting.failed_output import without_credential_values
from preflight_tui.views.logs.log import LogReader, LogRow
from preflight_tui.views.logs.search import Term
from preflight_tui.views.text.sanitize import plain_lines, plain_output

_OUTPUT_KINDS = ("out", "err", "stderr")
_FIRST_LINES = 500  # are searched at once, so that the pane is usually right at its first paint
_MIN_WRAPPED_CHARS = 30  # a shorter line may begin like the quote by chance
# PowerShell puts a command's name or a gutter before a message, in the error or in the output.
_POWERSHELL_PREFIX = re.compile(r"^(\S+ : |\w+-\w+: |\| )")
_WORD = re.compile("[0-9A-Za-z]+")


def _comparable(text: str) -> str:
    return _POWERSHELL_PREFIX.sub("", " ".join(text.split()))


class CauseSearch:
    """Searches a log in slices, from its end, for the last line that an error quotes."""

    def __init__(self, reader: LogReader, error: str, parts: ErrorParts | None) -> None:
        self.error = error
        self.line: int | None = None
        """The quoted line. If the output has none, it is the first line of the error itself."""
        self.is_quoted = False
        """Whether ``line`` is a line of the program's output."""
        self._reader = reader
        self._first_line = next(iter(plain_lines(error)), "")
        if parts is None or not parts.cause:  # a plugin's error has only its text
            parts = error_parts(Reason.MODULE_ERROR, self._first_line) or ErrorParts()
        self._ending = parts.ending
        self._quote = _comparable(next(iter(plain_lines(parts.cause)), self._first_line))
        words = _WORD.findall(self._quote[:_MIN_WRAPPED_CHARS])
        self._word = Term(max(words, key=len, default=""))
        self._error_line: int | None = None
        self._events_left = reader.events
        self.step(lambda: len(reader) - reader.first(self._events_left) < _FIRST_LINES)

    @property
    def done(self) -> bool:
        return self.is_quoted or not self._events_left

    def step(self, has_time: Callable[[], bool]) -> None:
        """Search events, newest first, while ``has_time()`` is true."""
        while not self.done and has_time():
            self._events_left -= 1
            if not self._word.is_absent(self._reader, self._events_left):
                self._search(self._events_left)
        if self.done and not self.is_quoted:
            self.line = self._error_line

    def without_quote(self, line: int, row: LogRow) -> LogRow:
        """Shorten the error's own line to how the command ended. Other lines stay as they are."""
        if self.is_quoted and self._ending and line == self._error_line:
            return row._replace(text=self._ending)
        return row

    def _search(self, event: int) -> None:
        first, rows = self._reader.rows(event)
        for line, row in reversed(list(enumerate(rows, first))):
            if row.kind == "error" and self._error_line is None:
                self._error_line = line
            elif row.kind in _OUTPUT_KINDS and self._is_quote(plain_output(row.text)):
                self.line, self.is_quoted = line, True
                return

    def _is_quote(self, output: str) -> bool:
        """Return whether a line is the quote, which may be cut short or join wrapped lines."""
        text, quote = _comparable(output), self._quote
        if not text:
            return False
        if MASK in quote and text != quote:
            text = without_credential_values(text)
        is_cut = len(quote) > _MIN_WRAPPED_CHARS and quote.endswith("…")
        if text == quote or (is_cut and text.startswith(quote[:-1])):
            return True
        return len(text) >= _MIN_WRAPPED_CHARS and quote.startswith(text)

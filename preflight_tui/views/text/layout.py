"""Fit the report's lines and lists of machines to a width."""

from __future__ import annotations

import math
import re
import textwrap
from collections.abc import Sequence

from preflight_tui.views.text.cells import cell_width
from preflight_tui.views.text.parts import Parts, text_of
from preflight_tui.views.text.sanitize import plain
from preflight_tui.views.text.wording import Most, first_few, most_of

INDENT = "    "
_PIPE_WIDTH = 100  # for lists of names only
_FINAL_COMMAND = re.compile(r"(?<=: )`[^`]+`$")


class _Omission(str):
    """The text of a note that stands for some ``lines``, so that a later cut can add them up."""

    lines: int


def more_lines(count: int, indent: str = "") -> Parts:
    """Return the note that replaces ``count`` lines."""
    note = _Omission(f"{indent}and {count} more lines")
    note.lines = count
    return [(note, "muted")]


def _omitted_by(line: Parts) -> int:
    return sum(text.lines for text, _ in line if isinstance(text, _Omission))


class Layout:
    """``width`` is 0 for a pipe, where a sentence stays on one line so that it can be searched."""

    def __init__(self, fleet: Sequence[str], width: int, *, in_full: bool) -> None:
        self._fleet = fleet
        self._width = width
        self.in_full = in_full
        self.is_shortened = False
        """Whether something has been left out."""

    def wrap(self, text: str, style: str = "", indent: str = INDENT) -> list[Parts]:
        """Break sanitized text between words. A command at its end stays whole, for copying."""
        if not self._width or cell_width(indent + text) <= self._width:
            return [[(indent + text, style)]]
        room = max(20, self._width - len(indent))
        text = _FINAL_COMMAND.sub(lambda command: command[0].replace(" ", "\0"), text)
        lines = textwrap.wrap(text, room, break_long_words=False, break_on_hyphens=False)
        return [[(indent + line.replace("\0", " "), style)] for line in lines]

    def rows(self, lines: Sequence[Parts]) -> int:
        """Count the rows that lines take on the terminal, which breaks the long ones."""
        return sum(max(1, math.ceil(cell_width(text_of(line)) / self._width)) for line in lines)

    def would_wrap(self, line: Parts) -> bool:
        """Return whether a line is too long for the terminal. In a pipe, no line is."""
        return 0 < self._width < cell_width(text_of(line))

    def room_after(self, line: Parts) -> int:
        return (self._width or _PIPE_WIDTH) - cell_width(text_of(line))

    def heading(self, title: Parts, targets: Sequence[str], max_names: int = 12) -> list[Parts]:
        """Follow a title with its machines. Names that do not fit there go below it."""
        names = plain(", ".join(targets))
        most = Most() if self.in_full else most_of(targets, self._fleet, max(max_names, 3))
        for text in filter(None, [plain(most.text), names]):
            if cell_width(text) < self.room_after(title) or len(targets) == 1:
                return [[*title, (f" {text}", "")]]
        below = plain(most.exceptions) or self.names(targets, max_names)
        count = most.total or f"{len(targets)} machines"
        return [[*title, (f" {count}", "")], *self.wrap(below, "muted")]

    def names(self, targets: Sequence[str], limit: int) -> str:
        return plain(first_few(targets, self.allowed(len(targets), limit)))

    def allowed(self, count: int, limit: int) -> int:
        """Return how many of ``count`` things to show. A note never replaces just one."""
        if self.in_full or count <= limit + 1:
            return count
        self.is_shortened = True
        return limit

    def cut(self, lines: list[Parts], limit: int) -> list[Parts]:
        limit = self.allowed(len(lines), limit)
        if 0 < limit < len(lines) and _omitted_by(lines[limit - 1]):
            limit -= 1  # one note, not two in a row
        more = sum(_omitted_by(line) or 1 for line in lines[limit:])  # earlier cuts count too
        return lines[:limit] + ([more_lines(more, INDENT)] if more else [])

    def with_note(self, lines: list[Parts], note: str) -> list[Parts]:
        """Add a remark beside the first line, or else below the last."""
        if lines and cell_width(note) + 4 <= self.room_after(lines[0]):
            return [[*lines[0], (f"  ({note})", "muted")], *lines[1:]]
        return lines + self.wrap(f"({note})", "muted")

"""Write the lines of the log, with untrusted text sanitized and without carriage returns."""

from __future__ import annotations

from collections.abc import Callable
from datetime import tzinfo
from typing import TypeAlias

from preflight.events import Event
from preflight_tui.command.shared.terminal.colours import paint
from preflight_tui.views.text.clock import time_of_day
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import plain, plain_lines

# Part of a line: plain text, or text and the status that determines its colour.
Piece: TypeAlias = str | tuple[str, str]


class LogWriter:
    """Calls ``write`` once per line, without a newline."""

    def __init__(self, write: Callable[[str], None], *, colour: bool, zone: tzinfo | None) -> None:
        self.write = write
        self.zone = zone
        self._colour = colour

    def event(self, event: Event, *pieces: Piece) -> None:
        """Write a line that begins with the event's time and target."""
        target = f"{event.target} " if event.target else ""
        self.write(f"{time_of_day(event.ts, self.zone)} {self._join(target, *pieces)}")

    def line(self, *pieces: Piece) -> None:
        self.write(self._join(*pieces))

    def detail(self, text: str) -> None:
        """Write the lines of a text, indented below the previous line."""
        for line in plain_lines(text):
            self.write(f"    {line}")

    def sanitized(self, lines: list[Parts]) -> None:
        """Write lines that are sanitized already, such as those of the report."""
        for line in lines:
            self.write(paint(line, colour=self._colour))

    def _join(self, *pieces: Piece) -> str:
        parts = [(piece, "") if isinstance(piece, str) else piece for piece in pieces]
        return paint([(plain(text), style) for text, style in parts], colour=self._colour)

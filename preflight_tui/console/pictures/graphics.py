"""Lay terminal graphics over the frames that Textual draws.

Textual knows only characters, so every picture is first drawn with blocks. After a frame, the
graphics are sent for the pictures that are new or were painted over. Where that is impossible,
as under a dialog or before the terminal has answered, the blocks remain.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from itertools import product

from textual.app import App
from textual.errors import NoWidget
from textual.geometry import Region
from textual.signal import Signal
from textual.widget import Widget

from preflight_tui.console.pictures.protocols import Graphic
from preflight_tui.console.pictures.support import CHOICES, VARIABLE, Support, cell_of_window


def _move_to(x: int, y: int) -> str:
    return f"\x1b[{y + 1};{x + 1}H"


class Graphics:
    """Knows what the terminal supports, and which graphics it shows."""

    def __init__(self, app: App[int], write: Callable[[str], None]) -> None:
        self._setting = os.environ.get(VARIABLE, "").lower()
        self.support = Support(self._setting if self._setting in CHOICES else "")
        self.changed = Signal[Support](app, "graphics")
        self.wanted: dict[Widget, tuple[Region, Graphic]] = {}
        """Each widget's graphic, and its place within the widget's content."""
        self._app, self._write = app, write
        self._shown: dict[Widget, tuple[Region, Graphic]] = {}
        self._asked_at_size: object = None

    def ask(self) -> None:
        """Query the terminal without waiting: once, and after a resize, which may be a zoom."""
        if self._asked_at_size == self._app.size:
            return
        if self._asked_at_size is None and self._setting not in ("", "auto", *CHOICES):
            message = f"{VARIABLE}={self._setting} is ignored. Use one of: {', '.join(CHOICES)}."
            self._app.notify(message, severity="warning")
        self._asked_at_size = self._app.size
        if not self._app.is_headless and (questions := self.support.questions(os.environ)):
            self._learn(self.support.with_cell(cell_of_window()))
            self._send(_move_to(0, 0) + questions)
            self._app.screen.refresh()  # some terminals print a query that they do not know

    def take_reply(self, reply: str) -> None:
        self._learn(self.support.with_reply(reply))

    def _learn(self, support: Support) -> None:
        before, self.support = self.support, support
        if support != before and (support.protocol or before.protocol):
            self.changed.publish(support)

    def draw(self, repainted: Sequence[Region]) -> None:
        """Bring the terminal up to date, after Textual has written to ``repainted``."""
        self.ask()
        before, self._shown = self._shown, {}
        for widget, (place, graphic) in self.wanted.items():
            if region := self._uncovered_region(widget, place):
                self._shown[widget] = region, graphic
        output = [old[1].erase for widget, old in before.items() if self._shown.get(widget) != old]
        for widget, (region, graphic) in self._shown.items():
            # Textual may repaint a widget's line from its start, for a change beside the picture.
            lines = Region(widget.region.x, region.y, widget.region.width, region.height)
            is_damaged = any(lines.intersection(each).area for each in repainted)
            if is_damaged or before.get(widget) != (region, graphic):
                for (x, y), sequence in graphic.pieces.items():
                    output.append(_move_to(region.x + x, region.y + y) + sequence)
        if any(output):
            self._send("".join(output))

    def _send(self, sequences: str) -> None:
        self._write(sequences + _move_to(*self._app.cursor_position))

    @property
    def is_in_use(self) -> bool:
        return bool(self.wanted or self._shown)

    def _uncovered_region(self, widget: Widget, place: Region) -> Region | None:
        """Return where a picture is on the screen, if all of it can be seen."""
        if not widget.is_attached or not (screen := widget.screen).is_active:
            return None
        region = place.translate(widget.content_region.offset)
        if region not in widget.content_region or region.bottom >= screen.size.height:
            return None  # on the last line, Sixel would scroll the screen
        # Only a toast can cover a part, and that comes in from the side.
        sides = product((region.x, region.right - 1), region.line_range)
        try:
            return region if all(screen.get_widget_at(*at)[0] is widget for at in sides) else None
        except NoWidget:
            return None

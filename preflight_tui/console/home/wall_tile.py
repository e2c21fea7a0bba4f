"""One tile of the wall: a machine's picture, framed by its name, its state and the age."""

from __future__ import annotations

import asyncio
from pathlib import Path

from rich.cells import cell_len
from textual.geometry import Region
from textual.strip import Strip

from preflight_tui.console.interface import console
from preflight_tui.console.panes.base import wrap
from preflight_tui.console.panes.picture import Picture, read_picture
from preflight_tui.views.status.verdict import Verdict
from preflight_tui.views.tasks.states import ascii_symbols
from preflight_tui.views.text.cells import abbreviate
from preflight_tui.views.text.parts import text_of
from preflight_tui.views.text.sanitize import plain

_TITLE_MARGIN = 8  # the frame's corners and the symbol


def fits_separator(word: str, age: str, width: int) -> bool:
    """Whether a frame of ``width`` cells has room for a separator between its two labels."""
    return len(word + age) < width - _TITLE_MARGIN


class Tile(Picture):
    """Redraws only what has changed, so that a refresh does not flicker."""

    DEFAULT_CSS = """
    Tile { height: 100%; content-align-vertical: middle; border-title-style: none; }
    Tile.warning { border: round $warning; border-subtitle-color: $warning; }
    Tile.error { border: round $error; border-subtitle-color: $error; }
    Tile.selected { border: heavy $primary; border-title-style: bold reverse; }
    Tile.tile.-ascii { border: ascii $frame; }
    """

    _message = ""
    _source: object = None

    def label(self, name: str, verdict: Verdict, age: str, width: int, *, selected: bool) -> None:
        """Write on the frame, which is ``width`` cells wide."""
        is_ascii = console(self).options.ascii
        symbol = ascii_symbols(verdict.symbol) if is_ascii else verdict.symbol
        (name,) = abbreviate([plain(name)], max(4, width - _TITLE_MARGIN))
        word = "" if verdict.style == "ok" else verdict.word  # the tick says it
        separator = ", " if is_ascii else " · "
        gap = separator if fits_separator(word, age, width) else " "
        labels = f"{symbol} {name}", gap.join(filter(None, [word, age]))
        self.frame(*labels)
        classes = {"tile", verdict.style, "selected" * selected, "-ascii" * is_ascii} - {""}
        if classes != self.classes:
            self.set_classes(classes)

    def show_message(self, message: str) -> None:
        """Show a message in place of the picture."""
        if message != self._message:
            self._message, self._source = message, None
            self.show(None)
            self.refresh()

    async def show_file(self, path: Path, columns: int, part: Region | None) -> None:
        """Show a PNG file in at most ``columns``, or a ``part`` of it at true scale."""
        try:
            source = path, path.stat().st_mtime_ns, columns, part  # noqa: ASYNC240  # quick
        except OSError:
            source = path
        if source == self._source:
            return
        image = await asyncio.to_thread(read_picture, path, 0 if part else columns, part)
        if image is None:
            self.show_message("cannot show the image")
        elif self.is_attached:
            self._message, self._source = "", source
            self.show(image, is_true_scale=part is not None)

    def render_line(self, y: int) -> Strip:
        if not self._message:
            return super().render_line(y)
        width, height = self.size
        lines = wrap([(self._message, "")], max(1, width))
        row = y - max(0, height - len(lines)) // 2
        text = text_of(lines[row]).strip() if 0 <= row < len(lines) else ""
        return self.strip([(" " * ((width - cell_len(text)) // 2) + text, "muted")], width)

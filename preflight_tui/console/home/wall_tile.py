"""One tile of the wall: a machine's picture, framed by its name, its state and the age."""

from __future__ import annotations

import asyncio
import os
import sys
import time
from contextlib import suppress
from importlib import import_module
from pathlib import Path

from PIL import Image
from textual.containers import Container
from textual.content import Content
from textual.widget import Widget
from textual.widgets import Static

from preflight.system.terminal import flush_input
from preflight_tui.console.interface import Console, console
from preflight_tui.views.cells import abbreviate
from preflight_tui.views.sanitize import plain
from preflight_tui.views.states import ascii_symbols
from preflight_tui.views.verdict import Verdict

Box = tuple[int, int, int, int]
_LATE_REPLY_S = 0.5
_TITLE_MARGIN = 8  # the frame's corners and the symbol


class Tile(Container):
    """Redraws only what has changed, so that a refresh does not flicker."""

    DEFAULT_CSS = """
    Tile {
        border: round $frame;
        border-title-color: $foreground;
        border-subtitle-color: $quiet;
        align: center middle;
    }
    Tile.warning { border: round $warning; border-subtitle-color: $warning; }
    Tile.error { border: round $error; border-subtitle-color: $error; }
    Tile.selected { border: heavy $primary; border-title-style: bold reverse; }
    Tile.tile.-ascii { border: ascii $frame; }
    Tile .picture { width: auto; height: auto; }
    Tile Static { color: $quiet; text-align: center; max-height: 100%; }
    """

    _body: Image.Image | str = ""
    _source: object = None
    _labels: tuple[str, str] = ("", "")

    def label(self, name: str, verdict: Verdict, age: str, width: int, *, selected: bool) -> None:
        """Write on the frame, which is ``width`` cells wide."""
        is_ascii = console(self).options.ascii
        symbol = ascii_symbols(verdict.symbol) if is_ascii else verdict.symbol
        (name,) = abbreviate([plain(name)], max(4, width - _TITLE_MARGIN))
        word = "" if verdict.style == "ok" else verdict.word  # the tick says it
        gap = " · " if len(word + age) < width - _TITLE_MARGIN else " "
        labels = f"{symbol} {name}", (" " if is_ascii else gap).join(filter(None, [word, age]))
        if labels != self._labels:
            self._labels = labels
            self.border_title, self.border_subtitle = map(Content, labels)
        classes = {"tile", verdict.style, "selected" * selected, "-ascii" * is_ascii} - {""}
        if classes != self.classes:
            self.set_classes(classes)

    async def show(self, body: Image.Image | str) -> None:
        """Show a picture, or a message in its place."""
        if body != self._body and self.is_attached:
            if isinstance(body, str):
                widget: Widget = Static(body, markup=False)
            else:
                widget = _picture(console(self), body).add_class("picture")
            async with self.batch():
                await self.remove_children()
                await self.mount(widget)
        self._body, self._source = body, None

    async def show_file(self, path: Path, pixels: int, part: Box | None) -> None:
        """Show a PNG file, or a ``part`` of it, at most ``pixels`` wide and high."""
        try:
            source = path, (await asyncio.to_thread(path.stat)).st_mtime_ns, pixels, part
            if source != self._source:
                await self.show(await asyncio.to_thread(_thumbnail, path, pixels, part))
                self._source = source
        except (OSError, SyntaxError, ValueError):
            await self.show("cannot show the picture")


def _thumbnail(path: Path, pixels: int, part: Box | None) -> Image.Image:
    with Image.open(path, formats=["PNG"]) as whole:
        image = whole.crop(part)
    image.thumbnail((pixels, pixels))
    return image.convert("RGB")


def _detect_graphics(app: Console) -> None:
    """Import textual-image, which queries the terminal, while Textual is not reading input."""
    with app.suspend():
        with suppress(ValueError):  # a key press garbled the reply; the next import asks again
            import_module("textual_image.widget")
        if "SSH_CONNECTION" in os.environ:  # a late reply would act as key presses
            time.sleep(_LATE_REPLY_S)
        flush_input()


def _picture(app: Console, image: Image.Image) -> Widget:
    """Return a widget that draws with Sixel, Kitty graphics, half blocks or shades."""
    if "textual_image.widget" not in sys.modules and not app.is_headless:
        if os.isatty(1) and not all(os.get_terminal_size(1)):  # textual-image divides by it
            return Static("the terminal has no size: set one with stty", markup=False)
        _detect_graphics(app)
    from textual_image import widget

    if "NO_COLOR" in os.environ or app.options.ascii:
        return widget.UnicodeImage(image)
    return (widget.HalfcellImage if app.is_headless else widget.Image)(image)

"""The widget that draws every picture: with characters, and graphics on top where possible."""

from __future__ import annotations

import asyncio
import math
import os
from functools import partial
from itertools import count
from pathlib import Path
from typing import TYPE_CHECKING, BinaryIO

from textual.geometry import Region, Size
from textual.strip import Strip

from preflight_tui.console.interface import Console, console
from preflight_tui.console.panes.base import Pane
from preflight_tui.console.pictures import characters
from preflight_tui.console.pictures.protocols import encode

if TYPE_CHECKING:
    from PIL.Image import Image

_WIDE_CELL = 16  # pixels
_BORDERS = 2
_numbers = count(2)  # the query for Kitty graphics uses 1


def read_picture(
    png: Path | BinaryIO, columns: int = 0, part: Region | None = None
) -> Image | None:
    """Read a PNG file, or ``part`` of it, with enough detail for ``columns``. None if broken."""
    try:
        from PIL import Image  # slow import

        with Image.open(png, formats=["PNG"]) as whole:
            image = whole.crop(part.corners if part else None).convert("RGB")
    except (ImportError, OSError, SyntaxError, ValueError):  # a bundle has no Pillow
        return None
    return image.reduce(max(1, image.width // (columns * _WIDE_CELL))) if columns else image


def fitted(image: Image, room: tuple[int, int], cell: Size = characters.BLOCK) -> Size:
    """Return the most cells of ``room`` that the image can fill in its own proportions."""
    columns, lines = image.width / cell.width, image.height / cell.height
    scale = min(room[0] / columns, room[1] / lines)
    return Size(max(1, round(columns * scale)), max(1, round(lines * scale)))


def has_colours(app: Console) -> bool:
    """Return whether pictures have colours, without which a small one shows nothing useful."""
    return not app.options.ascii and "NO_COLOR" not in os.environ


def pixels_per_cell(app: Console) -> Size:
    """Return how much of a picture one cell shows at true scale."""
    return app.graphics.support.cell if has_colours(app) else characters.BLOCK


class Picture(Pane):
    """Shows an image in a frame. The style ``content-align-vertical`` can centre it."""

    ALLOW_SELECT = False

    def __init__(self, *, id: str | None = None) -> None:
        super().__init__(id=id)
        self._image: Image | None = None
        self._is_true_scale = False
        self._place = Region()
        self._lines: list[Strip] = []
        self._drawn_for: object = None

    def on_mount(self) -> None:
        console(self).graphics.changed.subscribe(self, lambda _: self._draw())

    def on_unmount(self) -> None:
        console(self).graphics.changed.unsubscribe(self)
        console(self).graphics.wanted.pop(self, None)

    def on_resize(self) -> None:
        self._draw()

    def show(self, image: Image | None, *, is_true_scale: bool = False) -> None:
        """Replace the image. It is scaled to fit, unless it is to be shown pixel for pixel."""
        self._image, self._is_true_scale = image, is_true_scale
        self._draw()

    def set_lines(self, lines: int) -> None:
        """Take the height for a picture of that many lines."""
        if self.styles.height is None or self.styles.height.value != lines + _BORDERS:
            self.styles.height = lines + _BORDERS

    def _draw(self) -> None:
        app, image, room = console(self), self._image, self.size
        if image and room and has_colours(app):
            app.graphics.ask()
        before = self._drawn_for
        self._drawn_for = image, self._is_true_scale, room, app.graphics.support
        if self._drawn_for == before:
            return
        self.workers.cancel_node(self)  # pyright: ignore[reportUnknownMemberType]
        app.graphics.wanted.pop(self, None)
        self._place = Region()
        self.refresh()
        if not (image and room):
            return
        image, cells = self._lay_out(image)
        left, top = (room.width - cells.width) // 2, (room.height - cells.height) // 2
        is_centred = self.styles.content_align_vertical == "middle"
        self._place = Region(left, top if is_centred else 0, *cells)
        if not has_colours(app):
            self._lines = characters.shades(image, cells)
        elif app.graphics.support.protocol:
            self._lines = characters.blocks(image, cells)
            self.run_worker(partial(self._add_graphic, image))
        elif self._is_true_scale and pixels_per_cell(app) == characters.DOTS:
            self._lines = characters.dots(image, cells)
        else:
            self._lines = characters.blocks(image, cells)

    def _lay_out(self, image: Image) -> tuple[Image, Size]:
        """Return what to draw, and the cells that it fills."""
        cell = pixels_per_cell(console(self))
        if not self._is_true_scale:
            return image, fitted(image, self.size, cell)
        columns = min(self.size.width, math.ceil(image.width / cell.width))
        lines = min(self.size.height, math.ceil(image.height / cell.height))
        return image.crop((0, 0, columns * cell.width, lines * cell.height)), Size(columns, lines)

    async def _add_graphic(self, image: Image) -> None:
        graphics, place = console(self).graphics, self._place
        ready = await asyncio.to_thread(encode, image, place.size, graphics.support, next(_numbers))
        graphics.wanted[self] = place, ready
        self.refresh(Region(0, -1, 1, 1))  # graphics follow a frame; a bit of the border will do

    def render_line(self, y: int) -> Strip:
        if y not in self._place.line_range:
            return self.blank(self.size.width)
        line = Strip.join([self.blank(self._place.x), self._lines[y - self._place.y]])
        return line.adjust_cell_length(self.size.width, self.named_style(""))

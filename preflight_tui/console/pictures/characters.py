"""Draw a picture with characters, which every terminal can do."""

# Pillow's annotations name NumPy, which is not installed.
# pyright: reportUnknownMemberType=false

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice
from typing import TYPE_CHECKING

from rich.color import Color
from rich.segment import Segment
from rich.style import Style
from textual.geometry import Size
from textual.strip import Strip

if TYPE_CHECKING:
    from PIL.Image import Image

BLOCK, DOTS = Size(1, 2), Size(2, 4)
"""The pixels in a cell of half blocks, and in one of Braille dots."""

_SHADES = " .:-=+*#%@"
_BRAILLE = 0x2800
_DOT_BITS = (0x01, 0x08, 0x02, 0x10, 0x04, 0x20, 0x40, 0x80)  # in reading order
_STROKE = 5  # what is thinner than this many pixels counts as text
_MIN_CONTRAST = 75  # in the sum of red, green and blue


def blocks(image: Image, cells: Size) -> list[Strip]:
    """Draw two pixels in each cell, in their colours."""
    return _lines((_coloured("▀", *pixels) for pixels in _by_cell(image, cells, BLOCK)), cells)


def shades(image: Image, cells: Size) -> list[Strip]:
    """Draw the brightness in ASCII."""
    levels = image.convert("L").resize(cells).tobytes()
    return _lines((Segment(_SHADES[n * len(_SHADES) // 256], Style()) for n in levels), cells)


def dots(image: Image, cells: Size) -> list[Strip]:
    """Draw thin strokes as Braille dots on their background, so that words fit at true scale."""
    from PIL.ImageFilter import MaxFilter, MinFilter

    levels = image.convert("L").histogram()
    is_light = levels.index(max(levels)) >= len(levels) // 2
    ink = bytes([0 if is_light else 255] * 3)  # dots are small, and need all the contrast
    background = image.filter(MaxFilter(_STROKE) if is_light else MinFilter(_STROKE))

    def cell(pixels: list[bytes], behind: list[bytes]) -> Segment:
        paper = (max if is_light else min)(behind, key=sum)
        contrasts = [abs(sum(paper) - sum(pixel)) for pixel in pixels]
        least = max(_MIN_CONTRAST, max(contrasts) // 2)
        bits = sum(bit for bit, each in zip(_DOT_BITS, contrasts, strict=True) if each >= least)
        return _coloured(chr(_BRAILLE + bits) if bits else " ", ink, paper)

    return _lines(map(cell, _by_cell(image, cells, DOTS), _by_cell(background, cells, DOTS)), cells)


def _coloured(character: str, ink: bytes, paper: bytes) -> Segment:
    return Segment(character, Style.from_color(Color.from_rgb(*ink), Color.from_rgb(*paper)))


def _by_cell(image: Image, cells: Size, cell: Size) -> Iterator[list[bytes]]:
    """Scale the image to ``cell`` pixels per cell, and yield those of each, in reading order."""
    width = cells.width * cell.width
    data = image.resize((width, cells.height * cell.height), reducing_gap=2).tobytes()
    pixels = [data[at : at + 3] for at in range(0, len(data), 3)]
    offsets = [y * width + x for y in range(cell.height) for x in range(cell.width)]
    for start in range(0, len(pixels), width * cell.height):
        for corner in range(start, start + width, cell.width):
            yield [pixels[corner + offset] for offset in offsets]


def _lines(segments: Iterator[Segment], cells: Size) -> list[Strip]:
    return [Strip(islice(segments, cells.width)).simplify() for _ in range(cells.height)]

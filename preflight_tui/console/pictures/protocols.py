"""Encode a picture as Sixel or as Kitty graphics."""

# Pillow's annotations name NumPy, which is not installed.
# pyright: reportUnknownMemberType=false

from __future__ import annotations

import base64
import io
import re
from itertools import product
from typing import TYPE_CHECKING, NamedTuple

from textual.geometry import Offset, Region, Size

from preflight_tui.console.pictures.support import Support

if TYPE_CHECKING:
    from PIL.Image import Image

_KITTY_CHUNK = 4096
_BAND_ROWS = 6
_SIXEL_CHARACTERS = bytes(ord("?") + bits % 64 for bits in range(256))
_RUN = re.compile(rb"(.)\1\1\1+")


class Graphic(NamedTuple):
    """The sequences that draw a picture, each at its cell, and the one that erases it."""

    pieces: dict[Offset, str]
    erase: str = ""  # Sixel needs none, since text replaces it


def encode(image: Image, cells: Size, support: Support, number: int) -> Graphic:
    """Encode an image so that it fills ``cells``. ``number`` identifies it in the terminal."""
    cell = support.cell
    image = image.resize((cells.width * cell.width, cells.height * cell.height))
    if support.protocol == "kitty":
        erase = f"\x1b_Ga=d,d=I,i={number},q=2\x1b\\"
        return Graphic({Offset(0, 0): _kitty(image, cells, number)}, erase)
    return Graphic(_sixel_pieces(image, cells, support))


def _kitty(image: Image, cells: Size, number: int) -> str:
    """Place the image at the cursor. Placeholder characters would need kitty 0.28."""
    png = io.BytesIO()
    image.save(png, "PNG", compress_level=3)
    data = base64.b64encode(png.getvalue()).decode()
    header = f"a=T,f=100,i={number},c={cells.width},r={cells.height},C=1,"
    chunks: list[str] = []
    for start in range(0, len(data), _KITTY_CHUNK):
        end = start + _KITTY_CHUNK
        chunks.append(f"\x1b_G{header}q=2,m={int(end < len(data))};{data[start:end]}\x1b\\")
        header = ""
    return "".join(chunks)


def _sixel_pieces(image: Image, cells: Size, support: Support) -> dict[Offset, str]:
    """Cut the image into pieces that the terminal accepts. It would drop a larger one."""
    from PIL.Image import Quantize

    width, height = support.cell
    columns = support.largest.width // width
    lines = support.largest.height // _BAND_ROWS * _BAND_ROWS // height
    if not (columns and lines):
        return {}
    image = image.quantize(support.colours, Quantize.FASTOCTREE)
    pieces: dict[Offset, str] = {}
    for y, x in product(range(0, cells.height, lines), range(0, cells.width, columns)):
        piece = Region(x, y, columns, lines).intersection(cells.region)
        box = x * width, y * height, piece.right * width, piece.bottom * height
        pieces[piece.offset] = _sixel(image.crop(box))
    return pieces


def _sixel(image: Image) -> str:
    """Encode an image with a palette: its colours in percent, then bands of six rows."""
    data, step = image.tobytes(), image.width * _BAND_ROWS
    levels = [str(round(level * 100 / 255)) for level in image.getpalette() or ()]
    colours = "".join(f"#{n};2;{';'.join(levels[n * 3 : n * 3 + 3])}" for n in sorted(set(data)))
    bands = b"-".join(_band(data[at : at + step], image.width) for at in range(0, len(data), step))
    return f'\x1bP0;1;0q"1;1;{image.width};{image.height}{colours}{bands.decode()}\x1b\\'


def _band(pixels: bytes, width: int) -> bytes:
    """Draw one pass for each colour. A character's bits say which rows of its column have it.

    Each row is read as one large integer, which avoids a slow loop over the pixels.
    """
    passes: list[bytes] = []
    for colour in set(pixels):
        mask = pixels.translate(bytes(colour) + b"\x01" + bytes(255 - colour))
        rows = (mask[at : at + width] for at in range(0, len(mask), width))
        bits = sum(int.from_bytes(row) << number for number, row in enumerate(rows))
        text = bits.to_bytes(width).rstrip(b"\0").translate(_SIXEL_CHARACTERS)
        passes.append(b"#%d" % colour + _RUN.sub(lambda run: b"!%d" % len(run[0]) + run[1], text))
    return b"$".join(passes)

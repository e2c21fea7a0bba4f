"""Find where to start reading a screen that is larger than the window.

Text is full of corners, which plain areas, gradients and straight lines lack. The picture is
divided into squares, those with corners are joined into blocks, and the fullest block wins.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from itertools import product

from PIL import Image, ImageFilter
from textual.geometry import Offset, Region, Size

_CORNERS = ImageFilter.Kernel((3, 3), (1, -1, 0, -1, 1, 0, 0, 0, 0), scale=1)
_MIN_CONTRAST = 24
_MIN_SQUARE, _MAX_SQUARES_ACROSS = 8, 240
_ICON_SQUARES = 8
_NEIGHBOURS = list(product(range(-4, 5), repeat=2))  # this bridges the gap below a heading


def find_content(image: Image.Image, window: Size) -> Offset:
    """Return the window's centre: on the main block if that fits, or else over its beginning."""
    side = max(_MIN_SQUARE, max(image.size) // _MAX_SQUARES_ACROSS)
    weights = _corners_by_square(image, side)
    if not weights:
        return Offset(image.width // 2, image.height // 2)
    block = max(_blocks(set(weights)), key=lambda block: sum(weights[each] for each in block))
    squares = [Region(x * side, y * side, side, side) for x, y in block]
    whole = Region.from_union(squares)
    if whole.height > window.height:  # skip an icon above the text
        rows = Counter(each.y for each in squares)
        first = min((y for y, count in rows.items() if count > _ICON_SQUARES), default=0)
        squares = [each for each in squares if each.y >= first - side]
        whole = Region.from_union(squares)
    top = Region.from_union([each for each in squares if each.y <= whole.y + window.height // 2])
    across = whole if whole.width <= window.width else top
    x = across.x + min(across.width, window.width) // 2
    return Offset(x, whole.y + min(whole.height, window.height) // 2)


def _corners_by_square(image: Image.Image, side: int) -> dict[tuple[int, int], int]:
    if min(image.size) < side:
        return {}
    inside = 1, 1, image.width - 1, image.height - 1  # the filter skips the outermost pixels
    corners = image.convert("L").filter(_CORNERS).crop(inside)
    threshold = [255 if level >= _MIN_CONTRAST else 0 for level in range(256)]
    grid = corners.point(threshold).reduce(side)  # pyright: ignore[reportUnknownMemberType]
    return {(at % grid.width, at // grid.width): n for at, n in enumerate(grid.tobytes()) if n}


def _blocks(squares: set[tuple[int, int]]) -> Iterator[list[tuple[int, int]]]:
    while squares:
        block = [squares.pop()]
        for x, y in block:  # it grows meanwhile
            near = squares.intersection((x + across, y + down) for across, down in _NEIGHBOURS)
            squares -= near
            block += near
        yield block

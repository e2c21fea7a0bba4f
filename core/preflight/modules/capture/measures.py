"""Measure what a frame shows: whether it is blank, how full it is, and how like another.

A picture's *background* is its most common colour, and its *content* is whatever differs from that.
A *mask* is a greyscale image in which the pixels that it selects are 255 and all others 0.

The constants were chosen on captures of browsers and players. They separate crash and error pages
from dark film scenes, and from sparse pages that were dimmed or show another time.
"""

from __future__ import annotations

from functools import reduce
from typing import cast

from PIL import Image, ImageChops

MIN_RESEMBLANCE = 45
"""In percent. Error pages reach 37 against a sparse page, and a nearly empty timetable 48."""

_SAME_COLOUR = 8  # the largest difference in any channel, for dithering and faint boxes
_SIMILAR_COLOUR = 96  # the same for content that was dimmed, or whose text has changed
_EDGE = 0.02  # of the shorter side; a window may leave this much of the desktop uncovered
_POINTER = 0.05  # of the shorter side, which allows for a pointer that is scaled with the screen
_AMPLE_CONTENT = 0.05
_SAMPLE_SIZE = (128, 72)
_GRID_SIZE = (64, 36)


def blank_colour(frame: Image.Image) -> str:
    """Return ``#rrggbb`` if a frame has one colour, except for an edge and a pointer, or "".

    Like all frames here, it must be in RGB.
    """
    inside = _without_edge(frame)
    if box := _content(inside).getbbox():
        left, top, right, bottom = box
        if max(right - left, bottom - top) > min(frame.size) * _POINTER:
            return ""
    return "#" + bytes(_background(inside)).hex()


def content_percent(frame: Image.Image) -> float:
    """Return the share of a frame, without its edge, that differs from the background."""
    inside = _without_edge(frame)
    return 100 * _count(_content(inside)) / (inside.width * inside.height)


def has_ample_content(small: Image.Image) -> bool:
    """Return whether a scaled frame proves that the full one is not blank.

    Scaling and JPEG smear the edge and shift the colours, so both get three times the allowance.
    """
    inside = _without_edge(small, 3 * _EDGE)
    content = _content(inside, 3 * _SAME_COLOUR)
    return _count(content) >= _AMPLE_CONTENT * inside.width * inside.height


def layout_of(frame: Image.Image) -> Image.Image:
    """Reduce a frame to a coarse grid, with one pixel for the average colour of each cell."""
    return frame.resize(_GRID_SIZE, Image.Resampling.BOX)  # pyright: ignore[reportUnknownMemberType]


def resemblance_percent(layout: Image.Image, other: Image.Image) -> float:
    """Return the share of the content of two layouts in which they agree.

    Cells that show the same background in both do not count, or any two sparse pages would agree.
    Content may move sideways by one cell, as the digits of a clock do.
    """
    content, other_content = _content(layout), _content(other)
    content_in_both = _union(
        ImageChops.darker(content, _widened(other_content)),
        ImageChops.darker(_widened(content), other_content),
    )
    changed = _union(
        ImageChops.subtract(_difference(layout, other, _SAME_COLOUR), content_in_both),
        _difference(layout, other, _SIMILAR_COLOUR),
    )
    compared_cells = _count(_union(content, other_content, changed))
    if not compared_cells:
        return 100.0
    return 100 * (1 - _count(changed) / compared_cells)


def _without_edge(frame: Image.Image, share: float = _EDGE) -> Image.Image:
    edge = round(min(frame.size) * share)
    return frame.crop((edge, edge, frame.width - edge, frame.height - edge))


def _background(image: Image.Image) -> tuple[int, int, int]:
    sample = image.resize(_SAMPLE_SIZE, Image.Resampling.NEAREST)  # pyright: ignore[reportUnknownMemberType]
    counts = sample.getcolors(sample.width * sample.height)
    _, colour = max(cast("list[tuple[int, tuple[int, int, int]]]", counts))
    return colour


def _content(image: Image.Image, tolerance: int = _SAME_COLOUR) -> Image.Image:
    """Return the mask of the pixels that differ from the background."""
    return _difference(image, Image.new("RGB", image.size, _background(image)), tolerance)


def _difference(image: Image.Image, other: Image.Image, tolerance: int) -> Image.Image:
    """Return the mask of the pixels that differ by more than ``tolerance`` in any channel."""
    largest = reduce(ImageChops.lighter, ImageChops.difference(image, other).split())
    return largest.point([255 if value > tolerance else 0 for value in range(256)])  # pyright: ignore[reportUnknownMemberType]


def _widened(mask: Image.Image) -> Image.Image:
    """Return a mask that also selects the left and right neighbour of each pixel."""
    shifted = (mask.crop((shift, 0, mask.width + shift, mask.height)) for shift in (-1, 0, 1))
    return _union(*shifted)


def _union(*masks: Image.Image) -> Image.Image:
    return reduce(ImageChops.lighter, masks)


def _count(mask: Image.Image) -> int:
    return mask.histogram()[255]

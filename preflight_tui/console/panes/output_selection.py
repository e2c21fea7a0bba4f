"""What is selected in the output pane: whole lines, or the characters under a drag."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import NamedTuple

from rich.cells import cell_len
from rich.segment import Segment
from rich.style import Style
from textual.selection import Selection
from textual.strip import Strip

from preflight_tui.console.panes.output_line import WrappedLine
from preflight_tui.console.panes.viewport import Position
from preflight_tui.views.logs.log import LogRow
from preflight_tui.views.text.sanitize import plain_output


class SelectedLines(NamedTuple):
    """The lines from ``anchor`` to ``cursor``, which is the end that the keys move."""

    anchor: int
    cursor: int

    @property
    def lines(self) -> range:
        return range(min(self), max(self) + 1)


def as_written(row: LogRow) -> str:
    """Return a line's plain text, with its tabs and without its machine's name."""
    text = row.own_text if row.own_start else row.text
    if "\r" in text or "\b" in text:  # what these overwrite depends on the tabs' widths
        return plain_output(text)
    return "\t".join(map(plain_output, text.split("\t")))


def with_overlay(strip: Strip, over: Style) -> Strip:
    """Paint a row as selected. Reversed text, such as a match, keeps its colours."""
    segments = [
        Segment(text, style if style and style.reverse else Style.chain(style or over, over))
        for text, style, _ in strip
    ]
    return Strip(segments, strip.cell_length)


class Drag(NamedTuple):
    """A mouse selection. Textual gives it in rows of the pane, and in characters of those rows.

    Within one row it is what was painted. Over several, it is the lines' text without margins and
    without the breaks of wrapping.
    """

    selection: Selection
    shown: Sequence[Position]
    wrapped: Callable[[int], WrappedLine]
    x_offset: int

    def _span(self, y: int) -> tuple[int, int] | None:
        """Return the selected characters of a row, counting those scrolled out to the left."""
        if (span := self.selection.get_span(y)) is None:
            return None
        number, piece = self.shown[y]
        line = self.wrapped(number)
        strip = line.strip(piece)
        hidden = len(strip.crop(0, self.x_offset).text)
        start, end = span
        start = start + hidden if start or self._is_in_one_row else 0
        end = len(strip.text) if end == -1 else end + hidden
        return (start if self._is_in_one_row else max(start, line.margin(piece))), end

    @property
    def _is_in_one_row(self) -> bool:
        start, end = self.selection
        return start is not None and end is not None and start.y == end.y

    def highlight(self, strip: Strip, y: int) -> Strip:
        """Reverse the selected part of row ``y``, before it is cropped."""
        start, end = (cell_len(strip.text[:at]) for at in self._span(y) or (0, 0))
        if start >= end:
            return strip
        selected = strip.crop(start, end).apply_style(Style(reverse=True))
        return Strip.join([strip.crop(0, start), selected, strip.crop(end)])

    def text(self) -> str:
        """Return the selected text."""
        ranges: dict[int, tuple[int, int]] = {}
        for y, (number, piece) in enumerate(self.shown):
            if (span := self._span(y)) is None:
                continue
            line = self.wrapped(number)
            if self._is_in_one_row:
                return line.strip(piece).text[slice(*span)]
            start, end = (line.text_index(piece, at) for at in span)
            ranges[number] = ranges.get(number, (start, end))[0], end
        return "\n".join(self.wrapped(at).text[slice(*span)] for at, span in ranges.items())

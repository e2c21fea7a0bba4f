"""Render a line of task output: timestamp, colours, search highlights and wrapping."""

from __future__ import annotations

import re
from datetime import tzinfo
from itertools import pairwise
from typing import NamedTuple

from rich.cells import cell_len, set_cell_size
from rich.segment import Segment
from rich.style import Style
from textual.color import Color
from textual.strip import Strip

from preflight_tui.console.interface import console
from preflight_tui.console.panes.base import Pane, sgr_style
from preflight_tui.views.logs.log import LogRow
from preflight_tui.views.text.clock import format_duration, parse_timestamp, time_of_day
from preflight_tui.views.text.sanitize import PLAIN, plain_output, runs
from preflight_tui.views.text.wording import format_bytes

MAX_CELLS = 4096
"""The maximum displayed length of a line. The size of the rest is shown beside it."""

TIMES = ("clock", "since", "off")
"""The timestamp modes."""

HIT_NOW = "hit-now"
"""The style of the current match."""

KIND_CELLS = 7
"""The width of a line's kind, with the cell for a mark after it."""

_KIND_STYLES = {
    "check": "checking",
    "apply": "applying",
    "out": "muted",
    "err": "warning",
    "stderr": "warning",
    "error": "error",
    "warn": "warning",
    "result": "bold",
    "cancel": "stopping",
    "plugin": "in",
    "step": "muted",
    "target": "muted",
    "missing": "muted",
}
_BOLD_KINDS = frozenset({"check", "apply", "result"})
_MIN_CONTRAST = 0.25  # a difference in brightness, from 0 to 1
_UNDERLINE = re.compile(r" +~*\^+~*")


class Hit(NamedTuple):
    """The positions of the search matches in a line, and their style name."""

    spans: list[tuple[int, int]]
    style: str
    filter_words: list[tuple[int, int]]
    """The positions of the filter's words. A search match is painted over them."""


class WrappedLine(NamedTuple):
    """A painted line. Each strip has a margin, and then its part of ``text``."""

    strips: list[Strip]
    text: str
    margins: tuple[int, int]
    """The characters before the text in the first strip, and in the others."""

    def strip(self, piece: int) -> Strip:
        """Return a strip, or the last if the line has become shorter."""
        return self.strips[min(piece, len(self.strips) - 1)]

    def margin(self, piece: int) -> int:
        """Return the number of characters before the text in a strip."""
        first, others = self.margins
        return others if piece else first

    def text_index(self, piece: int, column: int) -> int:
        """Map a character of a strip to its index in ``text``."""
        start = end = 0
        for number, strip in enumerate(self.strips[: piece + 1]):
            part = strip.text[self.margin(number) :]
            start = self.text.index(part, end)  # wrapping drops the spaces at a break
            end = start + len(part)
        return min(start + max(0, column - self.margin(piece)), end)


def stamp_text(ts: str, time: str, zone: tzinfo | None, start_at: float) -> str:
    """Format a timestamp in one of the :data:`TIMES` modes, or as spaces if ``ts`` is empty."""
    if time == "off":
        return ""
    if time == "clock":
        return f"{time_of_day(ts, zone) if ts else '':<12} "
    return f"{format_duration(max(0.0, parse_timestamp(ts) - start_at)) if ts else '':>8} "


def is_underline(text: str) -> bool:
    """Return whether a line only marks a part of the line above it, as in a traceback."""
    return _UNDERLINE.fullmatch(text) is not None


def with_marked_text(underline: LogRow, above: LogRow) -> LogRow:
    """Quote what an underline marks, since its columns do not match a line that is wrapped."""
    start = len(underline.text) - len(underline.text.lstrip())
    marked = plain_output(above.text)[start : len(underline.text)]
    return LogRow(underline.ts, underline.kind, f"    ^ {marked}")


def row_strips(
    pane: Pane,
    row: LogRow,
    stamp: str,
    hit: Hit,
    *,
    available: int,
    marked: bool = False,
    is_cause: bool = False,
) -> WrappedLine:
    """Render an output line as strips of at most ``available`` cells, after ``stamp``."""
    base = pane.named_style("")
    plain = pane.named_style("bold") if row.kind in _BOLD_KINDS else base
    if is_cause:
        plain = pane.named_style("error") + Style(bold=True)
    head = [
        Segment(stamp, pane.named_style("muted")),
        Segment(
            row.kind[: KIND_CELLS - 1].ljust(KIND_CELLS - (marked or is_cause)),
            pane.named_style(_KIND_STYLES.get(row.kind, "")),
        ),
    ]
    if marked:
        head.append(Segment(pane.displayable("▸"), pane.named_style("accent")))
    elif is_cause:
        head.append(Segment(pane.displayable("✗"), pane.named_style("failed")))
    body = [
        Segment(text, plain if sgr == PLAIN or is_cause else _legible(sgr_style(sgr), pane))
        for text, sgr in runs(row.text)
    ]
    if hit.filter_words:
        body = paint_spans(body, hit.filter_words, pane.named_style("filter-word"))
    if hit.spans:
        body = paint_spans(body, hit.spans, pane.named_style(hit.style))
    first = hit.spans[0][1] if hit.spans else 0
    body = truncate(body, MAX_CELLS, pane.named_style("muted"), until=first)
    if pane.in_ascii:
        body = [Segment(pane.displayable(text), style) for text, style, _ in body]
    margin, text = ("".join(segment.text for segment in part) for part in (head, body))
    strips = wrap_segments(head, body, available, base)
    return WrappedLine(strips, text, (len(margin), cell_len(margin)))


def _legible(style: Style, pane: Pane) -> Style:
    """Put a program's style on the pane's, and replace a text colour that would vanish there."""
    base = pane.named_style("")
    if style.color is None or style.bgcolor is not None or base.bgcolor is None:
        return base + style
    palette = console(pane).ansi_theme
    text = Color(*style.color.get_truecolor(palette))
    ground = Color(*base.bgcolor.get_truecolor(palette, foreground=False))
    if abs(text.brightness - ground.brightness) < _MIN_CONTRAST:
        return pane.named_style("muted") + style.without_color
    return base + style


def truncate(segments: list[Segment], cells: int, style: Style, *, until: int = 0) -> list[Segment]:
    """Truncate a line to ``cells`` cells and note the size of the omitted parts.

    Keep the start, or the area around character ``until`` if that lies beyond it.
    """
    text = "".join(segment.text for segment in segments)
    if len(text) <= cells and cell_len(text) <= cells:
        return segments
    offset = cell_len(text[:until])
    start = 0 if offset <= cells else offset - cells // 2
    strip = Strip(segments)
    shown = [*strip.crop(start, start + cells)]
    if start:
        shown.insert(0, Segment(f"{_size(strip.crop(0, start))} … ", style))
    if rest := strip.crop(start + cells):
        shown.append(Segment(f" … +{_size(rest)}", style))
    return shown


def _size(strip: Strip) -> str:
    count = sum(len(segment.text.encode()) for segment in strip)
    return format_bytes(count)


def wrap_segments(head: list[Segment], body: list[Segment], width: int, base: Style) -> list[Strip]:
    """Wrap ``body`` to ``width`` cells, indenting continuation rows past ``head``."""
    indent = sum(segment.cell_length for segment in head)
    available = width - indent
    total = sum(segment.cell_length for segment in body)
    if total <= available or available < 8:
        return [Strip([*head, *body], indent + total)]
    lines: list[list[Segment]] = [[]]
    used = 0
    for piece in body:
        text, style = piece.text, piece.style
        while used + cell_len(text) > available:
            end = _wrap_index(text, available - used, at_start=not lines[-1])
            if end:
                lines[-1].append(Segment(text[:end], style))
            text = text[end:].lstrip(" ") if text[end : end + 1] == " " else text[end:]
            lines.append([])
            used = 0
        if text:
            lines[-1].append(Segment(text, style))
            used += cell_len(text)
    pad = [Segment(" " * indent, base)]
    return [Strip([*(pad if number else head), *line]) for number, line in enumerate(lines) if line]


def _wrap_index(text: str, available: int, *, at_start: bool) -> int:
    """Return the index at which to wrap ``text``, preferring a space."""
    end = len(set_cell_size(text[: available + 1], available)) if available > 0 else 0
    while end and cell_len(text[:end]) > available:
        end -= 1
    if text[end : end + 1] == " ":
        return end
    blank = text.rfind(" ", 0, end)
    if blank > 0 and (not at_start or blank > available // 2):
        return blank + 1
    return end if end or not at_start else 1


def paint_spans(
    segments: list[Segment], spans: list[tuple[int, int]], style: Style
) -> list[Segment]:
    """Apply ``style`` to the character ranges in ``spans``."""
    edges = sorted({edge for bounds in spans for edge in bounds})
    result: list[Segment] = []
    offset = 0
    for segment in segments:
        end = offset + len(segment.text)
        cuts = [offset, *(edge for edge in edges if offset < edge < end), end]
        for start, stop in pairwise(cuts):
            inside = any(first <= start < last for first, last in spans)
            text = segment.text[start - offset : stop - offset]
            result.append(Segment(text, style if inside else segment.style))
        offset = end
    return result


def find_styled(strips: list[Strip], style: Style) -> tuple[int, int, int]:
    """Return the strip index and cell range of the first text in ``style``, or zeros."""
    for number, strip in enumerate(strips):
        start = 0
        for segment in strip:
            end = start + segment.cell_length
            if segment.style == style:
                return number, start, end
            start = end
    return 0, 0, 0

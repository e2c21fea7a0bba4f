"""Line filters applied to all terminal output: sanitizing, ASCII fallback and NO_COLOR."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterable

from rich.cells import cell_len, set_cell_size
from rich.segment import Segment
from rich.style import Style
from textual.color import Color
from textual.filter import LineFilter, Monochrome, NoColor

_MAX_CACHED_STYLES = 1000  # task output can contain any number of styles
_CONTROL = re.compile("[\x00-\x1f\x7f-\x9f\u2028\u2029\u202a-\u202e\u2066-\u2069]")


def _sanitized(segments: list[Segment]) -> list[Segment]:
    """Remove control characters from a line, as the last defence before the terminal."""
    if not _CONTROL.search("".join([segment.text for segment in segments])):
        return segments
    return [
        Segment(_CONTROL.sub("", segment.text), segment.style, segment.control)
        for segment in segments
    ]


def _in_ascii(segments: list[Segment], to_ascii: Callable[[str], str]) -> list[Segment]:
    """Convert each segment to ASCII, even those of Textual's own widgets, preserving its width."""
    if all(segment.text.isascii() for segment in segments):
        return segments
    return [
        Segment(set_cell_size(to_ascii(text), cell_len(text)), style, control)
        for text, style, control in segments
    ]


class CombinedFilter(LineFilter):
    """Combines all filters, because Textual caches a copy of each line per filter.

    Sanitizing comes last. Pass ``to_ascii`` if the terminal lacks the console's symbols.
    """

    def __init__(
        self, filters: Iterable[LineFilter], to_ascii: Callable[[str], str] | None = None
    ) -> None:
        super().__init__()
        no_color = [NoColor()] if "NO_COLOR" in os.environ else []
        # Under NO_COLOR, Textual's Monochrome filter would still emit shades of grey.
        inherited = [line_filter for line_filter in filters if type(line_filter) is not Monochrome]
        self._style_filters: list[LineFilter] = [*inherited, *no_color]
        self._to_ascii = to_ascii
        self._unchanged: dict[Color, set[Style | None]] = {}

    def apply(self, segments: list[Segment], background: Color) -> list[Segment]:
        """Apply the filters in order, skipping style filters that are known to change nothing."""
        unchanged = self._unchanged.setdefault(background, set())
        if not all(segment.style in unchanged for segment in segments):
            before = segments
            for line_filter in self._style_filters:
                segments = line_filter.apply(segments, background)
            if len(unchanged) < _MAX_CACHED_STYLES:
                pairs = zip(before, segments, strict=True)  # style filters map one to one
                unchanged.update(old.style for old, new in pairs if old.style == new.style)
        if self._to_ascii is not None:
            segments = _in_ascii(segments, self._to_ascii)
        return _sanitized(segments)

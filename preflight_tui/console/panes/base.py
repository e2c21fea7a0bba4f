"""The base class of all panes, and helpers that fit and wrap styled lines.

A pane draws each line as a Textual ``Strip``, from ``Parts``: pairs of text and a style name.
Textual asks for all of a widget's lines on every repaint, and recomputes their borders and styles.
:class:`Pane` therefore caches the rendered lines, and renders only the *stale* ones again, which
are those that ``repaint_rows`` or ``refresh`` has marked.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from functools import lru_cache
from typing import Self

from rich.cells import cell_len, set_cell_size
from rich.segment import Segment
from rich.style import Style
from textual.geometry import Region
from textual.selection import Selection
from textual.strip import Strip
from textual.widget import Widget

from preflight_tui.console.interface import console
from preflight_tui.console.keys.table import key_name
from preflight_tui.console.panes.hints import border_label, key_hint, split_style
from preflight_tui.console.theme import paint_style
from preflight_tui.views.tasks.states import ascii_symbols
from preflight_tui.views.text.cells import fit_width
from preflight_tui.views.text.parts import Item, Part, Parts
from preflight_tui.views.text.sanitize import Sgr


class Pane(Widget):
    """A widget that paints styled lines and repaints only those that changed."""

    DEFAULT_CSS = """
    Pane {
        border: round $frame;
        border-title-color: $foreground;
        border-title-style: bold;
        border-subtitle-color: $quiet;
        background: $background;
    }
    Pane:focus { border: round $primary; border-title-color: $primary; }
    Pane.-maximized { min-height: 100% !important; }
    """

    def __init__(self, *, id: str | None = None) -> None:
        super().__init__(id=id)
        self._border_labels: dict[str, Parts] = {}
        self._label_region: Region | None = None
        self._named_styles: dict[str, Style] = {}
        self._ascii: bool | None = None
        self._line_cache: tuple[Region, list[Strip]] | None = None
        self._cached_size = self.outer_size
        self._stale: set[int] = set()

    @property
    def in_ascii(self) -> bool:
        """Whether the console is in ASCII mode."""
        if self._ascii is None:
            self._ascii = self.screen.has_class("-ascii")
        return self._ascii

    def named_style(self, name: str) -> Style:
        """Return a named style on this widget's background."""
        style = self._named_styles.get(name)
        if style is None:
            plain_name, meta = split_style(name)
            base = self.visual_style.rich_style
            variables = console(self).theme_variables
            style = Style(bgcolor=base.bgcolor) + paint_style(plain_name, variables)
            if meta:
                style += Style.from_meta(meta)
            self._named_styles[name] = style
        return style

    def style_over(self, name: str, over: Style | None) -> Style:
        """Return a named style combined with an optional overlay."""
        style = self.named_style(name)
        return style + over if over else style

    def notify_style_update(self) -> None:
        """Discard the cached styles after a theme or background change."""
        self._named_styles.clear()
        self._ascii = self._line_cache = None
        super().notify_style_update()

    def panel_style(self) -> Style:
        """Return the overlay style of the selected line."""
        variables = console(self).theme_variables
        value = variables.get("selection", variables["panel"])
        if not value.startswith("#"):  # an ANSI theme: no colour suits every terminal
            return Style(bold=True, underline=True)
        if value.upper() == self.styles.background.hex:  # a dialog has the panel's colour
            value = variables["background"]
        return Style(color=variables.get("selection-text"), bgcolor=value)

    def key(self, name: str) -> str:
        """Return the display name of the key bound to an action ID."""
        return key_name(name, console(self).key_overrides)

    def hint(self, key: str, text: str, style: str = "") -> Part:
        """Return a key's name and ``text``, on which a click presses the key."""
        return key_hint(console(self), key, text, style)

    def displayable(self, text: str) -> str:
        """Return ``text`` with its symbols replaced if in ASCII mode."""
        return ascii_symbols(text) if self.in_ascii else text

    def strip(self, parts: Parts, width: int, over: Style | None = None) -> Strip:
        """Render a line in exactly ``width`` cells, truncating it with an ellipsis."""
        segments: list[Segment] = []
        used = 0
        total = _cells(parts)
        available = width if total <= width else max(0, width - 1)
        for text, name in parts:
            piece = self.displayable(text)
            cells = cell_len(piece)
            if used + cells > available:
                piece, cells = set_cell_size(piece, available - used), available - used
            segments.append(Segment(piece, self.style_over(name, over)))
            used += cells
            if used >= available:
                break
        rest = self.style_over("", over)
        if total > width:
            segments.append(Segment(self.displayable("…"), rest))
            used += 1
        if used < width:
            segments.append(Segment(" " * (width - used), rest))
        return Strip(segments, max(width, 0))

    def get_selection(self, selection: Selection) -> tuple[str, str] | None:
        """Offer no text. Textual would offer its placeholder, which is the widget's name."""
        return None

    def blank(self, width: int) -> Strip:
        """Return an empty line."""
        return Strip([Segment(" " * width, self.named_style(""))], width)

    @property
    def title_width(self) -> int:
        """The width available for the border title."""
        return self.outer_size.width - 6

    def frame(self, title: str, subtitle: str = "", hints: Sequence[Part] = ()) -> None:
        """Set the border title and subtitle, repainting only the border line that changed."""
        top, bottom = [(title, "")], [(subtitle, ""), *hints]
        labels = (("border_title", top, -1), ("border_subtitle", bottom, self.size.height))
        for name, parts, row in labels:
            if self._border_labels.get(name, [("", "")]) != parts:
                self._border_labels[name] = parts
                # The border and padding begin two cells to the left of the content.
                self._label_region = Region(-2, row, self.size.width + 3, 1)
                shown = [(self.displayable(text), style) for text, style in parts]
                setattr(self, name, border_label(shown, self.displayable(" · ")))
                self._label_region = None

    def refresh(
        self,
        *regions: Region,
        repaint: bool = True,
        layout: bool = False,
        recompose: bool = False,
    ) -> Self:
        """Invalidate the cached lines in ``regions``, or all lines, and request a repaint."""
        # Textual would repaint everything for a new border title.
        if self._label_region is not None:
            regions = (self._label_region,)
        if repaint and not regions:
            self._line_cache = None
        for region in regions:
            self._stale.update(region.translate(self.content_offset).line_range)
        return super().refresh(*regions, repaint=repaint, layout=layout, recompose=recompose)

    def render_lines(self, crop: Region) -> list[Strip]:
        """Return the cached lines, rendering only stale ones. Textual always asks for all."""
        if (
            self._line_cache is None
            or self._line_cache[0] != crop
            or self._cached_size != self.outer_size
        ):
            self._cached_size = self.outer_size
            self._line_cache = crop, super().render_lines(crop)
        elif self._stale:
            self._render_stale(*self._line_cache)
        self._stale.clear()
        return self._line_cache[1]

    def _render_stale(self, crop: Region, lines: list[Strip]) -> None:
        """Render the content of stale lines and reuse their side borders.

        Textual would recompute the border and styles for every line.
        """
        gutter, (width, height) = self.gutter, self.size
        content = range(gutter.top, gutter.top + height)
        whole = crop.column_span == (0, width + gutter.width)
        filters, background = self.get_line_filters(), self.background_colors[1]
        sides: tuple[Strip, Strip] | None = None
        for y in self._stale.intersection(crop.line_range):
            if not whole or y not in content:
                lines[y - crop.y] = super().render_lines(Region(crop.x, y, crop.width, 1))[0]
                continue
            if sides is None:  # they are the same for all lines
                old = lines[y - crop.y]
                sides = old.crop(0, gutter.left), old.crop(gutter.left + width)
            segments = list(self.render_line(y - gutter.top).adjust_cell_length(width))
            for line_filter in filters:
                segments = line_filter.apply(segments, background)
            lines[y - crop.y] = Strip([*sides[0], *segments, *sides[1]], crop.width)

    def repaint_rows(self, rows: Iterable[int]) -> None:
        """Request a repaint of the given content rows."""
        width, height = self.size
        regions = [Region(0, row, width, 1) for row in rows if 0 <= row < height]
        if regions:  # no regions would mean everything
            self.refresh(*regions)


def fit(left: list[Item], right: list[Item], width: int, gap: str = "   ") -> Parts:
    """Lay out a bar, dropping items from the highest rank down until the rest fit.

    If that is not enough, truncate the elastic items on the left.
    """
    left, right = list(left), list(right)
    while True:
        head, tail = _joined(left, gap), _joined(right, gap)
        used = _cells(head) + _cells(tail) + 1
        ranks = [item.rank for item in (*left, *right) if item.rank]
        if used <= width or not ranks:
            break
        # Drop the last item of the highest rank, from the left side if that has one.
        worst = max(ranks)
        side = left if any(item.rank == worst for item in left) else right
        last = max(index for index, item in enumerate(side) if item.rank == worst)
        del side[last]
    if used > width:
        left = [_truncated(item, used - width) if item.elastic else item for item in left]
        head = _joined(left, gap)
    space = max(1, width - _cells(head) - _cells(tail) - 1)
    return [*head, (" " * space, ""), *tail] if tail else head


def _truncated(item: Item, by: int) -> Item:
    text, style = item.parts[0]
    return Item([(fit_width(text, max(1, cell_len(text) - by)), style)])


def _joined(items: list[Item], gap: str) -> Parts:
    parts: Parts = []
    for number, item in enumerate(items):
        parts += [(gap, ""), *item.parts] if number else item.parts
    return parts


def _cells(parts: Parts) -> int:
    return sum(cell_len(text) for text, _ in parts)


def wrap(parts: Parts, width: int, indent: int = 0) -> list[Parts]:
    """Word-wrap a line at ``width`` cells, indenting continuation lines by ``indent``."""
    if _cells(parts) <= width or width <= indent + 4:
        return [parts]
    lines: list[Parts] = [[]]
    used = 0
    for word, name in _words(parts):
        cells = cell_len(word)
        while used + cells > width and word.strip():
            if used > (indent if len(lines) > 1 else 0) and cells <= width - indent:
                # The word fits on a line of its own, so move it there.
                word = word.lstrip()
            else:
                # Moving the word would not help, so split it at the end of this line.
                head = set_cell_size(word, width - used)
                if not word.startswith(head):  # a space replaced half of a wide character
                    head = head[:-1]
                lines[-1].append((head, name))
                word = word[len(head) :]
            lines.append([(" " * indent, "")])
            used, cells = indent, cell_len(word)
        if word:
            lines[-1].append((word, name))
            used += cells
    return lines


def _words(parts: Parts) -> list[Part]:
    """Split styled text into words, each with its leading spaces."""
    return [(word, name) for text, name in parts for word in re.split("(?<=[^ ])(?= )", text)]


@lru_cache(512)
def sgr_style(sgr: Sgr) -> Style:
    """Convert parsed SGR attributes to a Rich style."""
    return Style(
        color=_colour(sgr.fore),
        bgcolor=_colour(sgr.back),
        bold=sgr.bold or None,
        dim=sgr.dim or None,
        italic=sgr.italic or None,
        underline=sgr.underline or None,
        reverse=sgr.reverse or None,
        strike=sgr.strike or None,
    )


def _colour(value: int | tuple[int, int, int] | None) -> str | None:
    if value is None:
        return None
    if isinstance(value, int):
        return f"color({value})"
    return "#{:02x}{:02x}{:02x}".format(*value)

"""A general-purpose scrolling pane of styled lines."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import zip_longest

from textual import events
from textual.geometry import Size
from textual.message import Message
from textual.strip import Strip

from preflight_tui.console.keys.table import bindings
from preflight_tui.console.panes.base import Pane, wrap
from preflight_tui.views.text.parts import Part, Parts

_CHECKBOX_COLUMNS = range(2, 5)  # after the selection marker
_LABEL_MARGIN = 6  # the cells of a border that its label cannot use


def _joined(*labels: str) -> str:
    return " · ".join(filter(None, labels))


class ListPane(Pane, can_focus=True):
    """Scrollable lines. With ``selectable``, one line is selected and Enter opens it.

    The first ``header_rows`` lines do not scroll. ``indent`` applies to wrapped continuation lines.
    With ``has_checkboxes``, each line starts with one, such as ``[x]``.
    """

    BINDINGS = bindings("list")

    class Selected(Message):
        """The operator selected another line."""

        def __init__(self, pane: ListPane, line: int) -> None:
            super().__init__()
            self.pane = pane
            self.line = line

    class Opened(Selected):
        """The operator opened the selected line."""

    class Toggled(Selected):
        """The operator clicked the checkbox of the selected line."""

    class Entered(Selected):
        """Enter was pressed in a pane without selection. ``line`` is -1."""

    def __init__(
        self,
        *,
        selectable: bool = False,
        wrap: bool = True,
        indent: int = 0,
        header_rows: int = 0,
        id: str | None = None,
        focusable: bool = True,
        opens_on_click: bool = False,
        has_checkboxes: bool = False,
    ) -> None:
        super().__init__(id=id)
        self.can_focus = focusable
        self.set_class(not selectable, "-read")
        self.selected = header_rows if selectable else -1
        self._selectable = selectable
        self._header_rows = header_rows
        self._opens_on_click = opens_on_click
        self._has_checkboxes = has_checkboxes
        self._wrap = wrap
        self._indent = indent
        self._source_lines: Sequence[Parts] = []
        self._wrapped: list[tuple[int, Parts]] = []
        self._painted: list[tuple[int, Parts]] = []
        self._painted_size = Size(0, 0)
        self._top = 0
        self._labels: tuple[str, str, Sequence[Part]] = ("", "", ())

    @property
    def lines(self) -> Sequence[Parts]:
        """The current lines, before wrapping."""
        return self._source_lines

    @property
    def content_height(self) -> int:
        """The number of lines after wrapping."""
        return len(self._wrapped) if self._wrap else len(self._source_lines)

    @property
    def visible_rows(self) -> range:
        """The rows in the viewport, counted from the first below the header."""
        return range(self._top, self._top + max(0, self.size.height - self._header_rows))

    def show(self, lines: Sequence[Parts], selected: int | None = None) -> None:
        """Replace the lines and repaint those that differ.

        Without wrapping, only the visible lines are accessed.
        """
        selected = self.selected if selected is None else selected + self._header_rows
        if lines == self._source_lines and selected == self.selected and self._painted:
            return
        grows = len(lines) != len(self._source_lines) and self.styles.auto_dimensions
        self.selected, self._source_lines = selected, lines
        self._lay_out()
        if grows:
            self.refresh(layout=True)

    def frame(self, title: str, subtitle: str = "", hints: Sequence[Part] = ()) -> None:
        """Set the border labels. The subtitle also counts the lines above and below the view."""
        self._labels = (title, subtitle, hints)
        self._update_border()

    def _update_border(self) -> None:
        title, subtitle, hints = self._labels
        available = max(0, self.size.height - self._header_rows)
        below = self.content_height - self._header_rows - self._top - available
        up = f"↑ {self._top} more" if self._top > 0 and self.size.height else ""
        down = f"↓ {below} more" if below > 0 and self.size.height else ""
        whole = _joined(up, down, subtitle, *(text for text, _ in hints))
        if len(whole) <= self.outer_size.width - _LABEL_MARGIN:
            super().frame(title, _joined(up, down, subtitle), hints)
        else:  # keep room for the hints
            super().frame(_joined(title, up), _joined(down, subtitle), hints)

    def get_content_height(self, container: Size, viewport: Size, width: int) -> int:
        """Return the height at ``width``, for ``height: auto``."""
        return len(self._wrap_lines(width)) if self._wrap else len(self._source_lines)

    def _lay_out(self) -> None:
        before = self._painted
        self._arrange()
        lines = enumerate(zip_longest(before, self._painted))
        self.repaint_rows(row for row, (old, new) in lines if old != new)

    def _arrange(self) -> None:
        self._painted_size = self.size
        if self._wrap:
            self._wrapped = self._wrap_lines(self.size.width)
        self._keep_visible()
        self._painted = self._visible()
        self._update_border()

    def _wrap_lines(self, width: int) -> list[tuple[int, Parts]]:
        if self._selectable:
            width -= 2  # the selection marker
        return [
            (number, piece)
            for number, line in enumerate(self._source_lines)
            for piece in wrap(line, width, self._indent)
        ]

    def _visible(self) -> list[tuple[int, Parts]]:
        count, height = self.content_height, self.size.height
        header_rows = min(self._header_rows, count, height)
        first = self._header_rows + self._top
        indexes = [*range(header_rows), *range(first, min(count, first + height - header_rows))]
        shown = [
            self._wrapped[at] if self._wrap else (at, self._source_lines[at]) for at in indexes
        ]
        return [(number if number != self.selected else -1, parts) for number, parts in shown]

    def _keep_visible(self) -> None:
        available = max(1, self.size.height - self._header_rows)
        last = max(0, self.content_height - self._header_rows - available)
        if self.selected >= 0:
            self.selected = min(self.selected, max(self._header_rows, len(self._source_lines) - 1))
            at = self.selected
            if self._wrap:
                rows = enumerate(self._wrapped)
                at = next((row for row, line in rows if line[0] == self.selected), 0)
            at -= self._header_rows
            if self.size.height:  # before the first layout, it would scroll to the selected line
                self._top = max(min(self._top, at), at - available + 1)
        self._top = max(0, min(self._top, last))

    def render_line(self, y: int) -> Strip:
        if self._painted_size != self.size:  # the first paint precedes the resize event
            self._arrange()
        width = self.size.width
        visible = self._painted
        if y >= len(visible):
            return self.blank(width)
        number, parts = visible[y]
        if not self._selectable:
            return self.strip(parts, width)
        over = self.panel_style() if number == -1 else None
        mark = ("▸ ", "key") if number == -1 else ("  ", "")
        return self.strip([mark, *parts], width, over)

    def on_resize(self) -> None:
        """Wrap the lines for the new width."""
        self._arrange()
        self.refresh()

    def action_vertical(self, direction: int) -> None:
        """Go a line up or down."""
        self._move(direction)

    def action_page(self, direction: int) -> None:
        """Go a page up or down."""
        self._move(direction * max(1, self.size.height - self._header_rows - 1))

    def action_edge(self, direction: int) -> None:
        """Go to the first or the last line."""
        self._move(direction * self.content_height)

    def action_open(self) -> None:
        """Open the selected line."""
        if self.selected < 0:
            self.post_message(self.Entered(self, -1))
        elif self.selected >= self._header_rows:
            self.post_message(self.Opened(self, self.selected - self._header_rows))

    def _move(self, by: int) -> None:
        if self.selected < 0:
            self._top += by
            self._lay_out()
            return
        before = self.selected
        self.selected = max(self._header_rows, min(self.selected + by, len(self._source_lines) - 1))
        self._lay_out()
        if self.selected != before:
            self.post_message(self.Selected(self, self.selected - self._header_rows))

    def on_mouse_scroll_down(self, event: events.MouseScrollDown) -> None:
        event.stop()
        self._move(2)

    def on_mouse_scroll_up(self, event: events.MouseScrollUp) -> None:
        event.stop()
        self._move(-2)

    def on_click(self, event: events.Click) -> None:
        """Select the clicked line, or open it if it is already selected. A checkbox toggles."""
        column, row = event.get_content_offset_capture(self)
        if self.selected < 0 or not 0 <= row < len(self._painted):
            return
        number = self._painted[row][0]
        if self._has_checkboxes and column in _CHECKBOX_COLUMNS:
            if number != -1:
                self._move(number - self.selected)
            self.post_message(self.Toggled(self, self.selected - self._header_rows))
        elif number == -1:
            self.action_open()
        elif number >= self._header_rows:
            self._move(number - self.selected)
            if self._opens_on_click:
                self.action_open()

"""The matrix pane, with one row per target and one symbol per task.

```
 target    01 02 03  status
▸lobby-1    ✓  ~  ◕  Fetch films 3/12
```

Three numberings meet here:

- A *row* or *column* is a target or task of the store's grid. The cursor and the messages use them.
- A *position* is a target's place in ``order``, the rows that remain after sorting and filtering.
- A *cell* is a symbol on the screen. It stands for one column, or for all columns of a folded
  action.

The pane scrolls by itself: ``_top`` is the first visible position, and ``_left`` the first visible
cell. It does not own the cursor. A key posts ``Moved``, the screen moves the application's cursor,
and :meth:`Matrix.show` brings it back.

A run can have 60,000 tasks, so only visible lines are rendered, and only those of changed rows are
repainted. Neighbouring cells in the same state share one segment.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import groupby
from typing import NamedTuple

from rich.cells import set_cell_size
from rich.segment import Segment
from rich.style import Style
from textual import events
from textual.geometry import Region, Size
from textual.message import Message
from textual.strip import Strip

from preflight_tui.console.keys.table import bindings
from preflight_tui.console.panes.base import Pane
from preflight_tui.views.cells import abbreviate, cell_width, fit_width
from preflight_tui.views.clock import format_stopwatch
from preflight_tui.views.detail import (
    ACTIVE_STATUSES,
    Order,
    status_text,
    target_elapsed_s,
    target_order,
)
from preflight_tui.views.sanitize import plain
from preflight_tui.views.states import APPEARANCES, NEEDS_ATTENTION, RUNNING, State
from preflight_tui.views.store import Store
from preflight_tui.views.wording import pluralize

# Failed cells are reversed too, so the cursor fills its column or is underlined.
_CURSOR = Style(reverse=True, bold=True)
_CURSOR_NARROW = Style(reverse=True, bold=True, underline=True)
_STATUS_CELLS = 18  # minimum width of the status text
_WANTED_STATUS_CELLS = 42
_MIN_NAME_CELLS = 6
_CELLS_BEFORE = 3  # the mark before the name, and the gap between the name and the symbols
_GAP_CELLS = _CELLS_BEFORE + 2  # with the gap before the status
_NAME_CELLS = 22  # longer names share the spare width with the status text


class Layout(NamedTuple):
    """The widths of the name and of each cell (``step``), and the range of visible columns."""

    name: int
    step: int
    first: int
    columns: int


def allocate_widths(width: int, longest: int, columns: int, left: int) -> Layout:
    """Lay out ``columns`` tasks, scrolled as close to column ``left`` as possible."""
    name = max(_MIN_NAME_CELLS, min(longest, _NAME_CELLS))
    available = width - name - _GAP_CELLS - _STATUS_CELLS
    step = _widest_step(columns, available)
    shown = max(0, min(columns, available // step))
    first = max(0, min(left, columns - shown))
    spare = available - shown * step
    name = max(name, min(longest, name + spare // 2))
    return Layout(name, step, first, shown)


def _widest_step(columns: int, available: int) -> int:
    """Return the widest cell with which all columns fit, or 1 if they must scroll."""
    if columns < 100:  # three-digit numbers do not fit above a cell
        for step in (3, 2):
            if columns * step <= available:
                return step
    return 1


def _heading_height(layout: Layout, columns: int) -> int:
    return 2 if layout.step < 3 and columns > 9 else 1


def column_numbers(numbers: Sequence[int], step: int, *, tens: bool) -> str:
    """Return a heading row of task numbers. Narrow cells need a separate row for the tens.

    A folded action has the number of its first task. The steps of a built-in action share one.
    """
    if step > 2:
        return "".join(f"{number:02}".rjust(step) for number in numbers)
    if not tens:
        return "".join(str(number % 10).rjust(step) for number in numbers)
    above = [" "] * len(numbers)
    for at, number in enumerate(numbers):
        if number % 10 == 0:
            end = at + 1  # the digits end above their column, and are cut at the left edge
            digits = str(number // 10)[-end:]
            above[end - len(digits) : end] = digits
    return "".join(digit.rjust(step) for digit in above)


class Matrix(Pane, can_focus=True):
    """The grid of task states with a cell cursor. Column -1 selects the target itself."""

    BINDINGS = bindings("matrix")

    class Moved(Message):
        """The operator moved the cursor. ``column`` is None if only the target changed.

        ``pin`` pins the column for later moves between targets.
        """

        def __init__(self, row: int, column: int | None, *, pin: bool = True) -> None:
            super().__init__()
            self.row = row
            self.column = column
            self.pin = pin

    class Marked(Message):
        """The operator toggled the marks of these rows."""

        def __init__(self, rows: list[int]) -> None:
            super().__init__()
            self.rows = rows

    class Opened(Message):
        """The operator opened the cell under the cursor."""

    def __init__(self, store: Store, *, id: str | None = None) -> None:
        super().__init__(id=id)
        self.store = store
        self.order: list[int] = []
        self.sorting: Order = "inventory"
        self.filter_text = ""
        self.filtered_rows: Sequence[int] = ()
        self.marked: set[str] = set()
        self.cursor = (0, -1)
        self._top = 0
        self._left = 0
        self._viewport = Size(0, 0)
        self._shape: tuple[int, int, int, int] | None = None
        self._widths = allocate_widths(0, 0, 0, 0)
        self._names: list[str] = []
        self._longest_name = 0

    @property
    def wanted_width(self) -> int:
        """The width, with the border, that shows all tasks and a line of output."""
        self._lay_out()
        cells = 3 * len(self.store.outline.cells)
        return self._longest_name + _GAP_CELLS + cells + _WANTED_STATUS_CELLS + 2

    def height_at(self, width: int) -> int:
        """Return the height that shows all targets. Both sizes include the border."""
        self._lay_out()
        count = len(self.store.outline.cells)
        layout = allocate_widths(width - 2, self._longest_name, count, 0)
        return len(self.store.grid.rows) + _heading_height(layout, count) + 2

    def show(self, dirty: set[int] | None = None, cursor: tuple[int, int] | None = None) -> None:
        """Repaint the ``dirty`` rows, or all if None, and optionally move the cursor."""
        if cursor is not None and cursor != self.cursor:
            if dirty is not None:
                dirty = dirty | {cursor[0], self.cursor[0]}
            self.cursor = cursor
        old_view = self.order, self._top, self._left
        self.order = target_order(self.store, self.sorting)
        if self.filter_text:
            filtered_rows = set(self.filtered_rows)
            self.order = [row for row in self.order if row in filtered_rows]
        self._keep_visible()
        self._update_border()
        if dirty is None or old_view != (self.order, self._top, self._left):
            self.repaint_rows(range(self._viewport.height))
            return
        visible = self.order[self._top : self._top + self._rows]
        self.repaint_rows(
            line
            for line, row in enumerate(visible, self.header_rows)
            if row in dirty or self._shows_timer(row)
        )

    def _shows_timer(self, row: int) -> bool:
        """Return whether a row changes with time alone: it has a countdown or a duration."""
        grid = self.store.grid
        return State.CANCELLING in grid.cells[row] or (self._is_timed and bool(grid.running(row)))

    @property
    def _is_timed(self) -> bool:
        """Whether rows show their duration, which they do when sorted by it."""
        return self.sorting == "slowest first"

    def action_up(self) -> None:
        """Go to the target above."""
        self._move(-1, 0)

    def action_down(self) -> None:
        """Go to the target below."""
        self._move(1, 0)

    def action_left(self) -> None:
        """Go to the previous task."""
        self._move(0, -1)

    def action_right(self) -> None:
        """Go to the next task."""
        self._move(0, 1)

    def action_page(self, direction: int) -> None:
        """Go a page up or down."""
        self._move(direction * max(1, self._rows), 0)

    def action_edge(self, direction: int) -> None:
        """Go to the first or the last target."""
        self._move(direction * len(self.order), 0)

    def action_open(self) -> None:
        """Open the cell under the cursor."""
        self.post_message(self.Opened())

    def action_mark(self) -> None:
        """Toggle the mark of the target under the cursor."""
        if self.cursor[0] in self.order:
            self.post_message(self.Marked([self.cursor[0]]))

    def action_mark_all(self) -> None:
        """Toggle the marks of all listed targets."""
        self.post_message(self.Marked(self.order))

    def action_failure(self, direction: int) -> None:
        """Go to the next or previous failure, row by row."""
        cells = self.store.grid.cells
        width = len(self.store.grid.columns)
        total = width * len(self.order)
        if not total:
            return
        index = self._position() * width + max(0, self.cursor[1])  # in reading order
        for _ in range(total):
            index = (index + direction) % total
            position, column = divmod(index, width)
            row = self.order[position]
            if State(cells[row][column]) in NEEDS_ATTENTION:
                action = self.store.outline.folded_builtin_at(column)
                if action and column != self.store.outline.column_in(row, action.columns):
                    continue  # the cursor stops only once in a folded action
                self.post_message(self.Moved(row, column, pin=False))
                return
        self.notify("No listed target has a failure.")

    def render_lines(self, crop: Region) -> list[Strip]:
        """Compute the layout once, then paint the lines."""
        self._lay_out()
        return super().render_lines(crop)

    def render_line(self, y: int) -> Strip:
        """Paint a line: the heading, or a target."""
        if y < self.header_rows:
            return self._heading(y)
        if y == self.header_rows and self.filter_text and not self.order:
            return self.strip([(" No target matches the filter.", "muted")], self._viewport.width)
        number = self._row_at(y)
        return self.blank(self._viewport.width) if number is None else self._row(number)

    def _row(self, number: int) -> Strip:
        layout, width = self._widths, self._viewport.width
        is_current = number == self.cursor[0]
        over = self.panel_style() if is_current else None
        base_style = self.style_over("bold" if is_current else "", over)
        name = set_cell_size(self.displayable(self._names[number]), layout.name)
        mark = "▸" if is_current else " "
        if self.store.grid.rows[number].target in self.marked:
            mark = "•"
        name_style = base_style
        if is_current and self.cursor[1] < 0 and self.has_focus:
            name_style = base_style + Style(reverse=True)
        segments = [
            Segment(self.displayable(mark), self.style_over("key", over)),
            Segment(name, name_style),
            Segment("  ", base_style),
            *self._cells(number, over),
            Segment("  ", base_style),
        ]
        used = _GAP_CELLS + layout.name + layout.columns * layout.step
        available = max(0, width - used)
        duration = ""
        if self._is_timed:
            duration = f"{format_stopwatch(target_elapsed_s(self.store, number))}  "
        text, style = status_text(self.store, number, available - len(duration))
        text = duration + text
        text = set_cell_size(self.displayable(fit_width(text, available)), available)
        segments.append(Segment(text, self.style_over(style, over)))
        return Strip(segments, used + available).adjust_cell_length(width, base_style)

    def _cells(self, number: int, over: Style | None) -> list[Segment]:
        """Return the segments for a target's task symbols."""
        first, count = self._widths.first, self._widths.columns
        outline = self.store.outline
        if outline.is_plain:
            cells = self.store.grid.cells[number][first : first + count]
        else:
            spans = outline.cells[first : first + count]
            cells = bytearray(outline.state(number, span) for span in spans)
        cursor_at = self._cell - first if number == self.cursor[0] else -1
        segments: list[Segment] = []
        states = [(value, at == cursor_at) for at, value in enumerate(cells)]
        for (value, is_cursor), same in groupby(states):
            segments += self._symbols(State(value), len(list(same)), over, is_cursor=is_cursor)
        return segments

    def _symbols(
        self, state: State, count: int, over: Style | None, *, is_cursor: bool
    ) -> list[Segment]:
        """Return the segments for ``count`` neighbouring cells in one state."""
        step, appearance = self._widths.step, APPEARANCES[state]
        symbol = self.displayable(appearance.symbol)
        style = self.style_over(appearance.style, over)
        before = " " if step > 1 else ""
        after = " " if step > 2 else ""
        if is_cursor:
            style += _CURSOR if step > 1 else _CURSOR_NARROW
        elif state is State.FAILED:  # reverse only the symbol, not its padding
            blank = self.style_over("", over)
            cell = Segment(before, blank), Segment(symbol, style), Segment(after, blank)
            return [segment for segment in cell if segment.text] * count
        return [Segment((before + symbol + after) * count, style)]

    def _heading(self, y: int) -> Strip:
        layout = self._widths
        last = y == self.header_rows - 1
        cells = self.store.outline.cells[layout.first : layout.first + layout.columns]
        tasks = [self.store.outline.number(span.start) for span in cells]
        numbers = column_numbers(tasks, layout.step, tens=not last)
        name = "target" if last else ""
        end = "status" if last else ""
        text = f" {name.ljust(layout.name)}  {numbers}  {end}"
        return self.strip([(text, "muted")], self._viewport.width)

    def _lay_out(self) -> None:
        """Recompute the layout if the size, targets, tasks or scroll position changed."""
        grid, count = self.store.grid, len(self.store.outline.cells)
        self._viewport = self.size
        shape = (self._viewport.width, len(grid.rows), count, self._left)
        if shape != self._shape:
            names = [row.name for row in grid.rows]
            longest = self._longest_name = max(map(cell_width, names), default=6)
            before = (len(self._names), self._widths.name)
            self._shape = shape
            self._widths = allocate_widths(self._viewport.width, longest, count, self._left)
            if before != (len(names), self._widths.name):  # not needed for mere scrolling
                self._names = abbreviate(names, self._widths.name)

    @property
    def header_rows(self) -> int:
        return _heading_height(self._widths, len(self.store.outline.cells))

    @property
    def _rows(self) -> int:
        """The number of lines for targets."""
        return max(0, self._viewport.height - self.header_rows)

    def _row_at(self, line: int) -> int | None:
        """Return the row that a line of the pane shows, if any."""
        position = line - self.header_rows + self._top
        if line < self.header_rows or position >= len(self.order):
            return None
        return self.order[position]

    def _position(self) -> int:
        row = self.cursor[0]
        return self.order.index(row) if row in self.order else 0

    def _move(self, rows: int, columns: int) -> None:
        if not self.order:
            return
        position = max(0, min(self._position() + rows, len(self.order) - 1))
        row = self.order[position]
        column = self._column(row, self._cell + columns) if columns else self.cursor[1]
        if (row, column) != self.cursor:
            self.post_message(self.Moved(row, column if columns else None))

    @property
    def _cell(self) -> int:
        """The cell that the cursor is in."""
        return self.store.outline.cell_of(self.cursor[1])

    def _column(self, row: int, cell: int) -> int:
        """Return a cell's column. For a folded action, that of its most relevant task."""
        cells = self.store.outline.cells
        cell = min(cell, len(cells) - 1)
        return self.store.outline.column_in(row, cells[cell]) if cell >= 0 else -1

    def _keep_visible(self) -> None:
        self._lay_out()
        lines = max(1, self._rows)
        self._top = _scrolled_to(self._position(), self._top, lines)
        self._top = max(0, min(self._top, len(self.order) - lines))  # no empty lines at the end
        self._left = _scrolled_to(max(0, self._cell), self._left, max(1, self._widths.columns))
        self._lay_out()

    def _update_border(self) -> None:
        count = len(self.order)
        lines = range(self._top, min(count, self._top + self._rows))
        title = _title(self.store, count, self.filter_text)
        key = self.key("run.next_failure")
        marked = len(self.marked)
        self.frame(title, _subtitle(self.store, lines, self.order, self._widths, marked, key))

    def on_focus(self) -> None:
        """Repaint the cursor in its focused style."""
        self.refresh()

    def on_resize(self) -> None:
        """Keep the cursor visible."""
        self.show()

    def on_click(self, event: events.Click) -> None:
        """Move the cursor to the clicked cell."""
        offset = event.get_content_offset_capture(self)
        number = self._row_at(offset.y)
        if number is None:
            return
        layout = self._widths
        cell = (offset.x - _CELLS_BEFORE - layout.name) // layout.step + layout.first
        is_on_symbol = layout.first <= cell < layout.first + layout.columns
        column = self._column(number, cell) if is_on_symbol else self.cursor[1]
        self.post_message(self.Moved(number, column))

    def on_mouse_scroll_down(self, event: events.MouseScrollDown) -> None:
        event.stop()
        self._move(1, 0)

    def on_mouse_scroll_up(self, event: events.MouseScrollUp) -> None:
        event.stop()
        self._move(-1, 0)


def _scrolled_to(index: int, first: int, visible: int) -> int:
    """Return the first visible index after scrolling just far enough to show ``index``."""
    if index < first:
        return index
    return max(first, index - visible + 1)


def _title(store: Store, shown: int, filter_text: str) -> str:
    """Return the pane title with the number of finished or matching targets."""
    rows = store.grid.rows
    if filter_text:
        return f"{shown} of {len(rows)} targets · {plain(filter_text)}"
    ended = sum(row.status not in ACTIVE_STATUSES for row in rows)
    if not ended or store.grid.finished is not None:
        return "Targets × tasks"
    return f"Targets × tasks · {ended} of {len(rows)} finished"


def _subtitle(
    store: Store, lines: range, rows: list[int], layout: Layout, marked: int, key: str
) -> str:
    """Return the subtitle: the visible range, the number of problems and their key."""
    cells, count = len(store.outline.cells), len(rows)
    labels = [f"{marked} marked"] if marked else []
    if 0 < len(lines) < count:  # empty before the first paint
        labels.append(f"{lines.start + 1}-{lines.stop} of {count}")
    if layout.columns < cells:
        labels.append(f"tasks {layout.first + 1}-{layout.first + layout.columns} of {cells}")
    if problems := _count(store, rows, NEEDS_ATTENTION):
        labels += [pluralize(problems, "problem"), f"{key} next"]
    running = _count(store, rows, RUNNING)
    return " · ".join(labels) or (f"{running} running" if running else "")


def _count(store: Store, rows: list[int], states: frozenset[State]) -> int:
    """Count the tasks in ``states`` on the given rows."""
    grid = store.grid
    if len(rows) == len(grid.rows):
        return sum(grid.counts[state] for state in states)
    return sum(grid.cells[row].count(state) for row in rows for state in states)

"""The matrix pane, with one row per target and one symbol per task.

```
 target    01 02 03  status
▸lobby-1    ✓  ~  ◕  Fetch films 3/12
```

If there is room, the tasks' names replace their numbers.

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

from bisect import bisect_left, bisect_right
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
from preflight_tui.views.run_screens.detail import (
    ACTIVE_STATUSES,
    Order,
    status_text,
    target_elapsed_s,
    target_order,
    task_elapsed_s,
)
from preflight_tui.views.run_screens.silent_tasks import silent_tasks
from preflight_tui.views.store import Store
from preflight_tui.views.tasks.states import APPEARANCES, RUNNING, State
from preflight_tui.views.text.cells import abbreviate, cell_width, fit_width
from preflight_tui.views.text.clock import format_stopwatch
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import plain
from preflight_tui.views.text.wording import first_few, pluralize

# Failed cells are reversed too, so the cursor fills its column or is underlined.
_CURSOR = Style(reverse=True, bold=True)
_CURSOR_NARROW = Style(reverse=True, bold=True, underline=True)
_STATUS_CELLS = 52  # kept for the status text, or half of a narrow pane
_MIN_SYMBOL_CELLS = 10
_MAX_PADDED_CELLS = 72  # padding beyond this would push the status too far from the name
_NAMED_STEPS = range(16, 7, -1)  # the widths of cells under their task's name
_MIN_NAMED_WIDTH = 78  # in a narrower pane, names would cut off the cause of a failure
_RULER_STEP = 5  # narrow cells have a number above every fifth
_NAMED_PROBLEMS = 3  # of those above the visible rows, and of those below
_MIN_NAME_CELLS = len("machine")  # the heading
_CELLS_BEFORE = 3  # the mark before the name, and the gap between the name and the symbols
_GAP_CELLS = _CELLS_BEFORE + 2  # with the gap before the status
_NAME_CELLS = 22  # longer names share the spare width with the status text


class Layout(NamedTuple):
    """The widths of the name and of each cell (``step``), and the range of visible columns."""

    name: int
    step: int
    first: int
    columns: int


def allocate_widths(
    width: int,
    longest: int,
    columns: int,
    left: int,
    *,
    has_names: bool = False,
    status: int = _STATUS_CELLS,
) -> Layout:
    """Lay out ``columns`` tasks, scrolled as close to column ``left`` as possible.

    ``has_names`` means that each task has one name for all targets, which can be its heading.
    ``status`` is the width of the longest status, if that is known.
    """
    name = max(_MIN_NAME_CELLS, min(longest, _NAME_CELLS))
    shared = width - name - _GAP_CELLS  # by the symbols and the status
    available = max(_MIN_SYMBOL_CELLS, shared - min(_STATUS_CELLS, width // 2))
    # A lone task, such as a script, needs the room for its output more than for a heading.
    least_width = _MIN_NAMED_WIDTH if columns > 1 else 2 * _STATUS_CELLS
    named = _NAMED_STEPS if has_names and width >= least_width else ()
    step = _widest_step((*named, 3, 2), columns, min(available, _MAX_PADDED_CELLS))
    if columns > available:
        # The status gives up what it does not need. To show all tasks, it shrinks to a third.
        fits = columns <= shared - width // 3
        available = max(available, shared - status, columns if fits else 0)
    shown = max(0, min(columns, available // step))
    first = max(0, min(left, columns - shown))
    spare = available - shown * step
    name = max(name, min(longest, name + spare // 2))
    return Layout(name, step, first, shown)


def _widest_step(steps: Sequence[int], columns: int, available: int) -> int:
    """Return the widest cell with which all columns fit, or 1 if they must scroll."""
    return next((step for step in steps if columns * step <= available), 1)


def column_numbers(numbers: Sequence[int], step: int) -> str:
    """Return the heading of task numbers. Above narrow cells it is a ruler: 1, 5, 10, 15.

    A folded action has the number of its first task. The steps of a built-in action share one.
    """
    if step > 2:
        return "".join(f"{number:02}".rjust(step) for number in numbers)
    ruler, previous = "", 0
    for at, number in enumerate(numbers):
        start = (at + 1) * step - 1  # the first digit is above the symbol
        is_due = number != previous and (at == 0 or number % _RULER_STEP == 0)
        if is_due and (not ruler or len(ruler) < start):
            ruler = ruler.ljust(start) + str(number)
        previous = number
    return ruler.ljust(len(numbers) * step)


class Matrix(Pane, can_focus=True):
    """The grid of task states with a cell cursor. Column -1 selects the target itself."""

    BINDINGS = bindings("matrix")
    header_rows = 1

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
        self._sorted_by: Order = self.sorting
        self.filter_text = ""
        self.filtered_rows: Sequence[int] = ()
        self.marked: set[str] = set()
        self.cursor = (0, -1)
        self._top = 0
        self._left = 0
        self._viewport = Size(0, 0)
        self._shape: tuple[int, ...] | None = None
        self._widths = allocate_widths(0, 0, 0, 0)
        self._status_cells = _STATUS_CELLS
        self._names: list[str] = []
        self._problems: list[int] = []  # the positions of the targets that have one
        self._alert: Parts = []
        self._second = 0  # of the engine's clock, when the durations were last painted
        self._visited_silent: tuple[int, int] | None = None  # the cell that a key went to last

    @property
    def wanted_height(self) -> int:
        """The height, with the border, that shows all listed targets."""
        listed = self.filtered_rows if self.filter_text else self.store.grid.rows
        return max(1, len(listed)) + self.header_rows + 2

    def show(self, dirty: set[int] | None = None, cursor: tuple[int, int] | None = None) -> None:
        """Repaint the ``dirty`` rows, or all if None, and optionally move the cursor."""
        if cursor is not None and cursor != self.cursor:
            if dirty is not None:
                dirty = dirty | {cursor[0], self.cursor[0]}
            self.cursor = cursor
        old_view = self.order, self._top, self._left, self._widths
        if self.sorting != self._sorted_by:  # show as much of the new order's start as possible
            self._sorted_by, self._top = self.sorting, 0
        self.order = target_order(self.store, self.sorting)
        if self.filter_text:
            filtered_rows = set(self.filtered_rows)
            self.order = [row for row in self.order if row in filtered_rows]
        problems = self.store.grid.problems
        self._problems = [at for at, row in enumerate(self.order) if row in problems]
        self._keep_visible()
        self._update_border()
        if (alert := self._unseen_problems()) != self._alert:
            self._alert = alert
            self.repaint_rows([self._viewport.height - 1])
        if dirty is None or old_view != (self.order, self._top, self._left, self._widths):
            self.repaint_rows(range(self._viewport.height))
            return
        visible = self.order[self._top : self._top + self._rows]
        second = int(self.store.known_until())
        is_new_second, self._second = second != self._second, second
        self.repaint_rows(
            line
            for line, row in enumerate(visible, self.header_rows)
            if row in dirty or self._timer_has_moved(row, is_new_second=is_new_second)
        )

    @property
    def _has_alert_line(self) -> bool:
        """Whether the last line is kept for the problems that are scrolled out of view."""
        lines = self._viewport.height - self.header_rows
        return bool(self._problems) and 1 < lines < len(self.order)

    def _unseen_problems(self) -> Parts:
        """Count the targets with a problem above and below the visible rows, and name some."""
        if not self._has_alert_line:
            return []
        above = [at for at in reversed(self._problems) if at < self._top]
        below = [at for at in self._problems if at >= self._top + self._rows]
        sides = [side for side in (("↑", "above", above), ("↓", "below", below)) if side[2]]
        parts: Parts = []
        for arrow, where, positions in sides:
            count = f" {arrow} {pluralize(len(positions), 'problem')} {where} "
            names = [self._names[self.order[at]] for at in positions]
            room = self._viewport.width // len(sides) - len(count)
            text = fit_width(f" {first_few(names, _NAMED_PROBLEMS)}", room - 1)
            parts += [(count, "failed"), (f"{text} ", "error")]
        return parts or [(" no problems in the other rows", "muted")]

    def _timer_has_moved(self, row: int, *, is_new_second: bool) -> bool:
        """Return whether a row has changed with time alone: it has a countdown or a duration."""
        grid = self.store.grid
        return State.CANCELLING in grid.cells[row] or (is_new_second and bool(grid.running(row)))

    @property
    def _is_timed(self) -> bool:
        """Whether rows show their target's duration, which they do when sorted by it."""
        return self.sorting == "slowest first"

    def action_vertical(self, direction: int) -> None:
        """Go to the target above or below."""
        self._move(direction, 0)

    def action_horizontal(self, direction: int) -> None:
        """Go to the previous or the next task."""
        self._move(0, direction)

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
        """Go to the next or previous failure, row by row. The silent tasks follow the failures."""
        failures = [(at, column) for at in self._problems for column in self._stops(self.order[at])]
        columns = {task.row: task.column for task in silent_tasks(self.store)}
        silent = [(at, columns[row]) for at, row in enumerate(self.order) if row in columns]
        stops = failures + silent
        if not stops:
            self.notify("No listed machine has a failure.")
            return
        here = self._position(), self.cursor[1]
        # A cursor that follows the run may rest on a silent task. It then begins with the failures.
        if here in failures or (here in silent and self.cursor == self._visited_silent):
            index = (stops.index(here) + direction) % len(stops)
        else:
            first = failures or silent
            index = bisect_right(first, here) if direction > 0 else bisect_left(first, here) - 1
            index %= len(first)
        position, column = stops[index]
        self._visited_silent = (self.order[position], column) if index >= len(failures) else None
        self.post_message(self.Moved(self.order[position], column, pin=False))

    def _stops(self, row: int) -> list[int]:
        """Return the columns of a target's failures, one per folded action, or else the target."""
        outline, columns = self.store.outline, set[int]()
        for column in self.store.grid.needing_attention(row):
            action = outline.folded_builtin_at(column)
            columns.add(outline.column_in(row, action.columns) if action else column)
        return sorted(columns) or [-1]

    def render_lines(self, crop: Region) -> list[Strip]:
        """Compute the layout once, then paint the lines."""
        self._lay_out()
        return super().render_lines(crop)

    def render_line(self, y: int) -> Strip:
        """Paint a line: the heading, or a target."""
        if y < self.header_rows:
            return self._heading()
        if self._has_alert_line and y == self._viewport.height - 1:
            return self.strip(self._alert, self._viewport.width)
        if y == self.header_rows and self.filter_text and not self.order:
            return self.strip([(" No machine matches the filter.", "muted")], self._viewport.width)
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
        if number in self.store.grid.problems:
            name_style += self.style_over("error", over)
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
        duration = self._duration(number)
        text, style = status_text(self.store, number, available - len(duration))
        if style in ("checking", "applying"):  # in colour, these many rows would drown the problems
            style = ""
        text = duration + text
        text = set_cell_size(self.displayable(fit_width(text, available)), available)
        segments.append(Segment(text, self.style_over(style, over)))
        return Strip(segments, used + available).adjust_cell_length(width, base_style)

    def _duration(self, number: int) -> str:
        """Return the text before a target's status: its duration, or that of its running task."""
        seconds = (target_elapsed_s if self._is_timed else task_elapsed_s)(self.store, number)
        return "" if seconds is None else f"{format_stopwatch(seconds)}  "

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
        after = " " * max(0, step - 2)
        if is_cursor and step in _NAMED_STEPS:
            blank = self.style_over("", over)
            return [Segment(f" {symbol} ", style + _CURSOR), Segment(after[1:], blank)]
        if is_cursor:
            style += _CURSOR if step > 1 else _CURSOR_NARROW
        elif state is State.FAILED:  # reverse only the symbol, not its padding
            blank = self.style_over("", over)
            cell = Segment(before, blank), Segment(symbol, style), Segment(after, blank)
            return [segment for segment in cell if segment.text] * count
        return [Segment((before + symbol + after) * count, style)]

    def _heading(self) -> Strip:
        layout = self._widths
        cells = self.store.outline.cells[layout.first : layout.first + layout.columns]
        if layout.step in _NAMED_STEPS:
            names = (self.store.outline.cell_name(span) for span in cells)
            tasks = "".join(f" {fit_width(name, layout.step - 1)}" for name in names) + " "
        else:
            numbers = [self.store.outline.number(span.start) for span in cells]
            tasks = column_numbers(numbers, layout.step).ljust(layout.columns * layout.step + 1)
        text = f" {'machine'.ljust(layout.name)}  {tasks} status"
        return self.strip([(text, "muted")], self._viewport.width)

    def _lay_out(self) -> None:
        """Recompute the layout if anything that it depends on has changed."""
        grid, count = self.store.grid, len(self.store.outline.cells)
        self._viewport = self.size
        content = (len(grid.rows), count, grid.finished is not None, self._is_timed)
        shape = (*content, self._viewport.width, self._left, grid.has_common_names)
        if shape != self._shape:
            if self._shape is None or content != self._shape[: len(content)]:
                self._status_cells = self._longest_status()
            names = [row.name for row in grid.rows]
            longest = max(map(cell_width, names), default=6)
            before = (len(self._names), self._widths.name)
            self._shape = shape
            self._widths = allocate_widths(
                self._viewport.width,
                longest,
                count,
                self._left,
                has_names=grid.has_common_names,
                status=self._status_cells,
            )
            if before != (len(names), self._widths.name):  # not needed for mere scrolling
                self._names = abbreviate(names, self._widths.name)

    def _longest_status(self) -> int:
        """Return the width that the status needs.

        It is measured only after the run. Until then, the columns would jump with each line.
        """
        if self.store.grid.finished is None:
            return _STATUS_CELLS
        rows = range(len(self.store.grid.rows))
        texts = (self._duration(row) + status_text(self.store, row)[0] for row in rows)
        return max(map(cell_width, ("status", *texts)))

    @property
    def _rows(self) -> int:
        """The number of lines for targets."""
        return max(0, self._viewport.height - self.header_rows - self._has_alert_line)

    def _row_at(self, line: int) -> int | None:
        """Return the row that a line of the pane shows, if any."""
        position = line - self.header_rows + self._top
        if not 0 <= line - self.header_rows < self._rows or position >= len(self.order):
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
        hints = [self.hint("run.next_failure", "next")] if self._problems else []
        self.frame(title, self._subtitle(lines), hints)

    def _subtitle(self, lines: range) -> str:
        """Return the visible range and the number of problems."""
        layout, cells, count = self._widths, len(self.store.outline.cells), len(self.order)
        labels = [f"{len(self.marked)} marked"] if self.marked else []
        if 0 < len(lines) < count:  # empty before the first paint
            labels.append(f"{lines.start + 1}-{lines.stop} of {count}")
        if layout.columns < cells:
            labels.append(f"tasks {layout.first + 1}-{layout.first + layout.columns} of {cells}")
        if problems := len(self._problems):
            labels.append(pluralize(problems, "problem"))
        running = _count(self.store, self.order, RUNNING)
        return " · ".join(labels) or (f"{running} running" if running else "")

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
            if self._has_alert_line and offset.y == self._viewport.height - 1:
                self.action_failure(1)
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
        return f"{shown} of {len(rows)} machines · {plain(filter_text)}"
    ended = sum(row.status not in ACTIVE_STATUSES for row in rows)
    if not ended or store.grid.finished is not None:
        return "Machines × tasks"
    return f"Machines × tasks · {ended} of {len(rows)} finished"


def _count(store: Store, rows: list[int], states: frozenset[State]) -> int:
    """Count the tasks in ``states`` on the given rows."""
    grid = store.grid
    if len(rows) == len(grid.rows):
        return sum(grid.counts[state] for state in states)
    return sum(grid.cells[row].count(state) for row in rows for state in states)

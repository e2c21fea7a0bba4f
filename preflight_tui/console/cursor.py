"""The cursor in the grid of targets and tasks, and the target filter that constrains it."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from preflight_tui.views.run_screens.detail import barrier_column, most_relevant_column
from preflight_tui.views.run_screens.target_filter import matching_rows
from preflight_tui.views.store import Store


class Position(NamedTuple):
    """The state of a cursor, kept while another run is open."""

    row: int
    task: str
    query: str
    rows: Sequence[int]
    follows_run: bool
    follows_target: bool
    column_pinned: bool


class Cursor:
    """The selected cell. It follows the run, follows one target, or stays where it was put.

    With a filter, it stays on a displayed target so that keys never act on a hidden one.
    """

    def __init__(self, store: Store) -> None:
        self.row = 0
        self.query = ""
        """The target filter query."""
        self.rows: Sequence[int] = ()
        """An explicit list of rows to show, for a set that no query can express."""
        self.follows_run = True
        self._task = ""
        self._follows_target = False
        self._column_pinned = False
        self._store = store
        self._matching: list[int] = []
        self._is_shown = True

    @property
    def shown(self) -> Sequence[int]:
        """The displayed rows.

        The cursor's row stays even if it no longer matches. Otherwise its result would vanish and
        the next key would act on a different target.
        """
        if not self.query:
            return range(len(self._store.grid.rows))
        stays = self._is_shown and self.row not in self._matching
        return sorted([*self._matching, self.row]) if stays else self._matching

    def save(self) -> Position:
        """Return what :meth:`restore` needs."""
        return Position(
            row=self.row,
            task=self._task,
            query=self.query,
            rows=self.rows,
            follows_run=self.follows_run,
            follows_target=self._follows_target,
            column_pinned=self._column_pinned,
        )

    def restore(self, saved: Position) -> None:
        """Return to a position in the same run."""
        self.row, self._task = saved.row, saved.task
        self.query, self.rows = saved.query, saved.rows
        self.follows_run, self._follows_target = saved.follows_run, saved.follows_target
        self._column_pinned = saved.column_pinned

    def set_filter(self, query: str, rows: Sequence[int] = ()) -> None:
        """Filter by ``query``, or show exactly ``rows`` with ``query`` as their label."""
        self.query, self.rows, self._is_shown = query, rows, False
        self.refilter()

    def refilter(self) -> None:
        """Re-evaluate the filter and move the cursor to a displayed row."""
        rows = self.rows or (matching_rows(self._store, self.query) if self.query else [])
        self._matching = list(rows)
        if self._matching and not self._is_shown and self.row not in self._matching:
            self.row = self._matching[0]
            if not self._column_pinned:
                self.column = most_relevant_column(self._store, self.row)
        self._is_shown = self._is_shown or not self.query or self.row in self._matching

    @property
    def column(self) -> int:
        """The selected task's current column, or -1 for the target itself.

        In a folded built-in action, it is the step that gives the action its state on this target.
        """
        column, outline = self._store.grid.find_column(self._task), self._store.outline
        action = outline.folded_builtin_at(column)
        return outline.column_in(self.row, action.columns) if action else column

    @column.setter
    def column(self, column: int) -> None:
        columns = self._store.grid.columns
        self._task = columns[column].key if 0 <= column < len(columns) else ""

    @property
    def selected(self) -> str:
        """The target that the operator selected, or "" while following the run."""
        rows = self._store.grid.rows
        return "" if self.follows_run or self.row >= len(rows) else rows[self.row].target

    def select_target(self, target: str, task: str = "") -> None:
        """Move to a target if it is part of the run, and to a task if the run has that too."""
        if target and (row := self._store.grid.locate(target)[0]) >= 0:
            column = self._store.grid.find_column(task)
            self.move(row, column if column >= 0 else None, pin=False)

    def reveal(self, row: int, column: int | None) -> None:
        """Move to a cell, and unfold any action that hides it."""
        outline = self._store.outline
        while column is not None and outline.folded_builtin_at(column):
            outline.unfold(column)
            self._store.grid.reshaped = True
        self.move(row, column, pin=False)

    def follow(self, run: bool) -> None:
        """Start or stop following the run."""
        self.follows_run, self._follows_target, self._column_pinned = run, False, False

    def advance(self) -> None:
        """If following, move to a running task, or to the first failure once the run has ended."""
        grid = self._store.grid
        if not (self.follows_run or self._follows_target) or not grid.rows:
            return
        rows, row = self.shown, min(self.row, len(grid.rows) - 1)
        if self.follows_run and grid.finished is not None:
            row = next((at for at in rows if at in grid.problems), row)
        elif self.follows_run and not grid.running(row) and self._is_idle(row):
            row = next(filter(grid.running, rows), row)
        self.row, self.column = row, most_relevant_column(self._store, row)

    def _is_idle(self, row: int) -> bool:
        """Return whether a target has finished or is waiting at a barrier."""
        return bool(self._store.grid.rows[row].elapsed_ms) or barrier_column(self._store, row) >= 0

    def move(self, row: int, column: int | None, *, pin: bool) -> None:
        """Move to a cell and stop following the run.

        If ``column`` is None, follow the target's most relevant task, unless an earlier call pinned
        a column with ``pin``.
        """
        rows, columns = len(self._store.grid.rows), len(self._store.grid.columns)
        if not rows:
            return
        self.row = max(0, min(row, rows - 1))
        self.follows_run, self._is_shown = False, True
        if column is not None:
            self._column_pinned = pin
        self._follows_target = column is None and not self._column_pinned
        if self._follows_target:
            self.column = most_relevant_column(self._store, self.row)
        elif column is not None:
            self.column = min(column, columns - 1)

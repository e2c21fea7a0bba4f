"""The tree of tasks and actions, in which an action can be folded into a single cell.

The grid has a column for each task of the engine. To the operator, a built-in action is one task,
whose columns are its *steps*: it starts folded, has one number, and counts once.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection
from functools import cached_property
from typing import NamedTuple

from preflight_tui.views.tasks.grid import Grid
from preflight_tui.views.tasks.states import State
from preflight_tui.views.tasks.task_keys import builtin_action_of, enclosing_actions
from preflight_tui.views.text.sanitize import plain

# A folded action shows the first of these states that any of its tasks has.
_STATE_PRIORITY = (
    State.CANCELLING,
    State.APPLYING,
    State.CHECKING,
    State.FAILED,
    State.KILLED,
    State.LOST,
    State.UNREACHABLE,
    State.CANCELLED,
    State.NOT_AS_APPROVED,
    State.PENDING,
    State.CHANGED,
    State.WOULD_CHANGE,
    State.IGNORED,
    State.OK,
    State.SKIPPED,
    State.ABSENT,
)


def _leading_state(states: bytes | bytearray) -> State:
    return next(state for state in _STATE_PRIORITY if state in states)


class Branch(NamedTuple):
    """A line of the tree: a task, or an action that spans ``columns``."""

    columns: range
    depth: int
    action: str = ""
    is_folded: bool = False


class _Tree:
    """The tree layout for a fixed set of columns and folded actions."""

    def __init__(self, keys: list[str], actions: Collection[str], folded: frozenset[str]) -> None:
        self._keys = keys
        self._folded = folded
        self._actions = frozenset(actions)

    @cached_property
    def lines(self) -> list[Branch]:
        branches: list[Branch] = []
        enclosing: list[str] = []
        column = 0
        while column < len(self._keys):
            previous, enclosing = enclosing, enclosing_actions(self._keys[column], self._actions)
            shared_depth = len(set(previous) & set(enclosing))
            next_column = column + 1
            for depth, action in enumerate(enclosing[shared_depth:], shared_depth):
                span = range(column, self._end(action, column))
                branches.append(Branch(span, depth, action, action in self._folded))
                if action in self._folded:
                    next_column = span.stop
                    break
            else:
                branches.append(Branch(range(column, next_column), len(enclosing)))
            column = next_column
        return branches

    @cached_property
    def cells(self) -> list[range]:
        return [branch.columns for branch in self.lines if branch.is_folded or not branch.action]

    @cached_property
    def cell_of(self) -> dict[int, int]:
        return {column: cell for cell, span in enumerate(self.cells) for column in span}

    @cached_property
    def line_of(self) -> dict[int, int]:
        leaf_lines = [
            index
            for index, branch in enumerate(self.lines)
            if branch.is_folded or not branch.action
        ]
        return {column: leaf_lines[cell] for column, cell in self.cell_of.items()}

    def _end(self, action: str, column: int) -> int:
        while column < len(self._keys) and self._keys[column].startswith(f"{action}/"):
            column += 1
        return column


class Outline:
    """Tracks folded actions and maps grid columns to visible cells and lines."""

    def __init__(self, grid: Grid) -> None:
        self._grid = grid
        self._folded: frozenset[str] = frozenset()
        self._cache_key: tuple[int, int, frozenset[str]] = (-1, 0, frozenset())
        self._builtin: frozenset[str] = frozenset()
        self._tree = self._tasks = _Tree([], (), frozenset())

    @property
    def folded(self) -> frozenset[str]:
        """The keys of the folded actions."""
        self._update()
        return self._folded

    @folded.setter
    def folded(self, keys: frozenset[str]) -> None:
        self._grid.reshaped |= keys != self._folded
        self._folded = keys

    @property
    def is_plain(self) -> bool:
        """Whether nothing is folded: each column has a cell."""
        return len(self.cells) == len(self._grid.columns)

    @property
    def lines(self) -> list[Branch]:
        """The visible lines, with each action before its tasks."""
        return self._current_tree().lines

    @property
    def cells(self) -> list[range]:
        """The range of columns behind each visible cell."""
        return self._current_tree().cells

    def number(self, column: int) -> int:
        """Return the number of the task that a column is, or is a step of."""
        return self._task_tree().cell_of[column] + 1

    def builtin_at(self, column: int) -> Branch | None:
        """Return the built-in action that a column is a step of."""
        tree = self._task_tree()
        branch = tree.lines[tree.line_of[column]] if column in tree.line_of else None
        return branch if branch and branch.action else None

    def folded_builtin_at(self, column: int) -> Branch | None:
        """Like :meth:`builtin_at`, unless the operator has asked for its steps."""
        branch = self.builtin_at(column)
        return branch if branch and branch.action in self._folded else None

    def name(self, row: int, column: int) -> str:
        """Return a task's name on one target. That of a step begins with its action's."""
        name, branch = self._grid.name_on(row, column), self.builtin_at(column)
        return f"{self._grid.action_on(row, branch.action)}: {name}" if branch else name

    def cell_name(self, columns: range) -> str:
        """Return the name of a cell's task or folded action, for all targets."""
        folded = (each for each in self.lines if each.is_folded and each.columns == columns)
        if (branch := next(folded, None)) is not None:
            return plain(self._grid.actions[branch.action].name)
        return self._grid.columns[columns.start].name

    def title(self, row: int, column: int) -> str:
        """Return a task's number and name."""
        return f"{self.number(column):02} {self.name(row, column)}"

    def counts(self) -> Counter[State]:
        """Count the planned tasks of all targets by state."""
        counts = Counter(self._grid.counts)
        for span in (span for span in self._task_tree().cells if len(span) > 1):
            alike = Counter(bytes(cells[span.start : span.stop]) for cells in self._grid.cells)
            for states, targets in alike.items():
                counts[_leading_state(states)] += targets
                for state in set(states):
                    counts[State(state)] -= targets * states.count(state)
        del counts[State.ABSENT]
        return counts

    def count_changes(self, row: int) -> int:
        """Count the tasks that have changed a target, or would."""
        cells, tasks = self._grid.cells[row], self._task_tree().cell_of
        changing = (State.CHANGED, State.WOULD_CHANGE)
        columns = [column for column, state in enumerate(cells) if state in changing]
        return len({tasks[column] for column in (*columns, *self._grid.partly_changed(row))})

    def neighbour(self, row: int, column: int, direction: int) -> int:
        """Return the column of the next or previous cell, or -1 before the first."""
        cell = min(self.cell_of(column) + direction, len(self.cells) - 1)
        return self.column_in(row, self.cells[cell]) if cell >= 0 else -1

    def cell_of(self, column: int) -> int:
        """Return the cell that contains a column, or -1."""
        return self._current_tree().cell_of.get(column, -1)

    def line_of(self, column: int) -> int:
        """Return the line that contains a column, or -1."""
        return self._current_tree().line_of.get(column, -1)

    def column_at(self, line: int, row: int, previous: int) -> int:
        """Return the column that a line represents on one target.

        An unfolded action has no column, so it is skipped in the direction away from ``previous``.
        """
        lines = self.lines
        step = 1 if line > self.line_of(previous) else -1
        while 0 <= line < len(lines) and lines[line].action and not lines[line].is_folded:
            line += step
        return self.column_in(row, lines[line].columns) if 0 <= line < len(lines) else previous

    def column_in(self, row: int, columns: range) -> int:
        """Return the column whose state represents a range of columns on one target."""
        return columns[self._states(row, columns).index(self.state(row, columns))]

    def state(self, row: int, columns: range) -> State:
        """Return the highest-priority state in a range of columns."""
        return _leading_state(self._states(row, columns))

    def fold(self, column: int) -> bool:
        """Fold the innermost open action around a column, or all if it is in no action.

        Return False if there was nothing to fold.
        """
        enclosing = self._enclosing(column)
        if builtin := self.builtin_at(column):  # it folds as a whole
            enclosing = enclosing[: enclosing.index(builtin.action) + 1]
        still_open = [key for key in enclosing or self._grid.actions if key not in self._folded]
        self._folded |= frozenset(still_open[-1:] if enclosing else still_open)
        return bool(still_open)

    def unfold(self, column: int) -> None:
        """Unfold the outermost folded action around a column, or all if it is in no action."""
        enclosing = self._enclosing(column)
        folded = [key for key in enclosing or self._grid.actions if key in self._folded]
        self._folded -= frozenset(folded[:1] if enclosing else folded)

    def _enclosing(self, column: int) -> list[str]:
        self._update()
        if column < 0:
            return []
        return enclosing_actions(self._grid.columns[column].key, self._grid.actions)

    def _states(self, row: int, columns: range) -> bytearray:
        return self._grid.cells[row][columns.start : columns.stop]

    def _update(self) -> None:
        """Lay out the trees again if the plan or the folds have changed."""
        columns, actions = self._grid.columns, self._grid.actions
        if self._cache_key == (len(columns), len(actions), self._folded):
            return
        keys = [column.key for column in columns]
        builtin = frozenset(builtin_action_of(key, actions) for key in keys) - {""}
        self._folded |= builtin - self._builtin
        self._builtin = builtin
        self._tree, self._tasks = _Tree(keys, actions, self._folded), _Tree(keys, actions, builtin)
        self._cache_key = len(columns), len(actions), self._folded

    def _task_tree(self) -> _Tree:
        """Return the tree with one cell for each task, whatever the operator has folded."""
        self._update()
        return self._tasks

    def _current_tree(self) -> _Tree:
        self._update()
        return self._tree

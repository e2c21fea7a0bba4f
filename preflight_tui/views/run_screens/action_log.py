"""The output of a built-in action as one task: a line for each change, above the running step.

It is put together from the indexes of the steps. The pane's filter, search and marks rely on line
numbers, so a log only grows. To shrink a step that has ended, replace the log by a new one.

Once the target has ended, an action that describes its change has that block instead.
"""

from __future__ import annotations

from preflight.events import AnyEvent, TaskFinished
from preflight_tui.views.changes.blocks import machine_lines
from preflight_tui.views.changes.outlook import is_waiting
from preflight_tui.views.logs.log import LineIndex, LogReader, LogRow, Record
from preflight_tui.views.store import Store
from preflight_tui.views.tasks.outline import Branch
from preflight_tui.views.tasks.states import APPEARANCES, State
from preflight_tui.views.text.clock import notable_duration
from preflight_tui.views.text.parts import text_of
from preflight_tui.views.text.sanitize import one_line

_LEFT_OUT = (State.ABSENT, State.PENDING, State.OK, State.SKIPPED)
_ONE_LINE = (State.CHANGED, State.WOULD_CHANGE, State.IGNORED)
_MAX_FILES = 6  # the pane follows its end, so more would push the settings out of sight


class ActionLog(LogReader):
    """Reads the notable steps of an action on one target."""

    def __init__(self, record: Record, store: Store) -> None:
        index = LineIndex(store.rewrites)
        super().__init__(record, index, dry_run=store.is_check, scripts=store.scripts)
        self.can_shrink = False
        self._store = store
        self._copied: dict[str, int] = {}  # the number of events of each step that is shown whole
        self._brief: dict[str, State] = {}  # the steps that have one line
        self._block: list[str] | None = None  # None until the target has ended
        self._anchor = ""  # the step whose result stands for the block, since lines need an event

    def catch_up(self, row: int, action: Branch) -> None:
        """Add the new lines. A step is whole while it runs, and if it went wrong or has warned."""
        store, grid = self._store, self._store.grid
        if self._block is None and grid.rows[row].has_ended:
            lines = machine_lines(grid.rows[row].target, action.action, store.changes, _MAX_FILES)
            self._block = [] if self.events else list(map(text_of, lines))
            self.can_shrink |= bool(lines and self.events)
        for column in action.columns:
            task, state = grid.columns[column].key, grid.state(row, column)
            key = grid.rows[row].target, task
            if not (index := store.index.get(key)) or task in self._brief:
                continue
            if state is State.CANCELLED and not grid.detail(row, column).started_at:
                continue
            is_whole = state not in (*_LEFT_OUT, *_ONE_LINE) or key in store.warned
            if is_whole or task in self._copied:
                for event in range(self._copied.get(task, 0), index.events):
                    lines = index.first(event + 1) - index.first(event)
                    self._index.append(*index.extent(event), lines)
                self._copied[task] = index.events
                self.can_shrink |= not is_whole
            elif self._block:
                if not self._anchor and index.result >= 0:
                    self._anchor = task
                    self._index.append(*index.extent(index.result), len(self._block))
            elif state in _ONE_LINE:
                self._brief[task] = state
                self._index.append(*index.extent(index.result), 1)

    def rows_of(self, event: AnyEvent) -> list[LogRow]:
        """Convert an event to output lines. A result names its step."""
        if not isinstance(event, TaskFinished):
            return super().rows_of(event)
        if self._block and event.task == self._anchor:
            return [LogRow(event.ts, "", text) for text in self._block]
        if event.task not in self._brief:
            result, *details = super().rows_of(event)
            return [result._replace(text=f"{one_line(event.name)}: {result.text}"), *details]
        symbol = APPEARANCES[self._brief[event.task]].symbol
        message = event.error or self._scripts.describe(event).message
        message = message or ", ".join(change.path for change in event.changes)
        if is_waiting(event):
            symbol, message = "?", "depends on the changes above"
        text = one_line(": ".join(filter(None, (event.name, message))))
        restart = "; needs a restart" if event.needs_restart else ""
        duration = notable_duration(event.elapsed_ms / 1000)
        return [LogRow(event.ts, "step", f"{symbol} {text}{restart}  {duration}".rstrip())]

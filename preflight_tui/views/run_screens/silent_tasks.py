"""Find the silent tasks in the grid, and describe them for the Summary."""

from __future__ import annotations

from typing import NamedTuple

from preflight_tui.views.store import Store
from preflight_tui.views.tasks.silence import Silence
from preflight_tui.views.tasks.states import State
from preflight_tui.views.text.clock import format_stopwatch
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.wording import first_few

_MAX_NAMES = 3


class SilentTask(NamedTuple):
    """A silence, and its cell in the grid."""

    row: int
    column: int
    silence: Silence


def silent_task(store: Store, row: int) -> SilentTask | None:
    """Return the task that has been silent longest on a machine, unless it is being cancelled."""
    grid = store.grid
    silences = store.silences.on(grid.rows[row].target, store.known_until())
    for silence in sorted(silences, key=lambda each: -each.seconds):
        column = grid.find_column(silence.task)
        if grid.state(row, column) in (State.CHECKING, State.APPLYING):
            return SilentTask(row, column, silence)
    return None


def silent_tasks(store: Store) -> list[SilentTask]:
    """Return one task for each silent machine, the longest silence first."""
    targets = {silence.target for silence in store.silences.all(store.known_until())}
    found = (silent_task(store, store.grid.row_of(target)) for target in targets)
    return sorted(filter(None, found), key=lambda task: (-task.silence.seconds, task.row))


def silent_machines(store: Store) -> Parts:
    """Name the machines that have been silent longest, or return nothing if none is silent."""
    entries = [
        f"{store.grid.rows[row].name} for {format_stopwatch(silence.seconds)}"
        f" in {store.outline.name(row, column)}"
        for row, column, silence in silent_tasks(store)
    ]
    return [(first_few(entries, _MAX_NAMES), "warning")] if entries else []

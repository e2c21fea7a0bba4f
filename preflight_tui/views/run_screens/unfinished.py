"""Find the tasks that a run left unfinished, and build the retry dialog's text."""

from __future__ import annotations

from collections.abc import Iterable

from preflight.errors import Reason
from preflight.plan.completed_tasks import is_done
from preflight_tui.views.store import Store
from preflight_tui.views.tasks.states import APPEARANCES, State
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import plain
from preflight_tui.views.text.wording import pluralize

_FINISHED = bytes([State.ABSENT, State.OK, State.CHANGED, State.WOULD_CHANGE, State.IGNORED])
_RETRY_EXPLANATION = (
    "A new run executes the unfinished tasks, using the current playbook. Finished tasks count as "
    "satisfied and are not run again. Unfinished dependencies are included."
)


def unfinished_columns(store: Store, row: int) -> list[int]:
    """Return the columns of a target's unfinished tasks, by the same rule as the engine."""
    cells = store.grid.cells[row]
    if _all_finished(cells):
        return []
    details, has_refusal = store.grid.details, State.NOT_AS_APPROVED in cells
    return [
        column
        for column, state in enumerate(cells)
        if state not in _FINISHED
        and not (
            (cell := details.get((row, column)))
            and is_done(cell.status, cell.reason, has_refusal=has_refusal)
        )
    ]


def _all_finished(cells: bytearray) -> bool:
    """Return whether a row is finished, without a Python loop: a run can have 60,000 cells."""
    unfinished = cells.translate(None, delete=_FINISHED)
    return len(unfinished) == 0


def has_unfinished(store: Store) -> bool:
    """Return whether any task is unfinished."""
    rows = range(len(store.grid.rows))
    return any(unfinished_columns(store, row) or _has_other_work(store, row) for row in rows)


def by_row(store: Store) -> dict[int, list[int]]:
    """Map each row with unfinished work to its unfinished columns, where known."""
    columns = {row: unfinished_columns(store, row) for row in range(len(store.grid.rows))}
    return {row: tasks for row, tasks in columns.items() if tasks or _has_other_work(store, row)}


def password_rejected(store: Store) -> bool:
    """Return whether sudo rejected a password, which a retry must then not reuse."""
    cells = store.grid.details.values()
    return any(cell.reason == Reason.SUDO_AUTH_FAILED for cell in cells)


def _has_other_work(store: Store, number: int) -> bool:
    """Return whether the run ended before a target was planned, or its health is in doubt."""
    row = store.grid.rows[number]
    if row.has_health and (row.health is None or row.health_problem):
        return True
    if store.waves.needs_soak(row.target):
        return True
    return not store.grid.columns and row.status != "ok"


def confirmation_lines(store: Store, row: int, column: int) -> list[Parts]:
    """Return the confirmation text for retrying the selected task."""
    grid = store.grid
    title: Parts = [("Retry", "bold")]
    if grid.has_cell(row, column):
        state = grid.state(row, column)
        status = (APPEARANCES[state].label, APPEARANCES[state].style)
        name = store.outline.title(row, column)
        location = [(" on ", ""), (grid.rows[row].name, "bold"), (": ", ""), status]
        title = [("Retry ", ""), (name, "bold"), *location]
    return [title, [], [(_RETRY_EXPLANATION, "muted")]]


def retry_all_lines() -> list[Parts]:
    """Return the confirmation text for retrying all unfinished tasks."""
    return [
        [("Retry all unfinished tasks of this run?", "bold")],
        [],
        [(_RETRY_EXPLANATION, "muted")],
    ]


def count_tasks(store: Store, *columns_by_target: Iterable[int]) -> int:
    """Count the user's tasks: the steps of a built-in action are one."""
    return sum(len(set(map(store.outline.number, each))) for each in columns_by_target)


def format_count(tasks: int, targets: int = 0) -> str:
    """Format a count such as ``9 tasks on 3 targets``."""
    text = pluralize(tasks, "task") if tasks else "all tasks"
    return f"{text} on {pluralize(targets, 'machine')}" if targets else text


def remaining_hint(run_id: str, key: str) -> str:
    """Return a reminder that the partly retried run may have more unfinished tasks."""
    return f"run {plain(run_id)} may have unfinished tasks ({key})"

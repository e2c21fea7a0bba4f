"""The details of a built-in action that is shown as one task. Its output has the changes."""

from __future__ import annotations

from preflight_tui.views.run_screens.detail import action_state_line, state_reason
from preflight_tui.views.store import Store
from preflight_tui.views.tasks.outline import Branch
from preflight_tui.views.tasks.states import State
from preflight_tui.views.text.parts import Parts, clickable, label
from preflight_tui.views.text.sanitize import plain

_UNREMARKABLE = (State.ABSENT, State.PENDING, State.OK, State.SKIPPED)
_CHANGES = (State.CHANGED, State.WOULD_CHANGE)
SUMMED_UP = frozenset({*_UNREMARKABLE, *_CHANGES, State.IGNORED})
"""In any other state, the details of the step that is running or went wrong say more."""


def action_lines(store: Store, row: int, action: Branch, unfold_key: str) -> list[Parts]:
    """Sum up an action on one target."""
    grid, state = store.grid, store.outline.state(row, action.columns)
    hint = f"  {unfold_key} shows its steps"
    lines = [
        action_state_line(store, row, action),
        label(
            "action",
            [(plain(grid.actions[action.action].uses), ""), clickable(hint, "muted", "run.unfold")],
        ),
    ]
    if problem := grid.rows[row].health_problem:
        lines.append(label("health", [(problem, "error")]))
    if state is State.SKIPPED:
        lines.append(label("reason", [(state_reason(store, row, action.columns.start), "")]))
    ignored = [step for step in action.columns if grid.state(row, step) is State.IGNORED]
    if state is not State.WOULD_CHANGE:  # or they may only be waiting for those changes
        lines += [label("ignored", [(state_reason(store, row, step), "error")]) for step in ignored]
    return lines


def changing_steps(store: Store, row: int, action: Branch) -> list[int]:
    """Return the columns of the steps that have changed something, or would."""
    return [step for step in action.columns if store.grid.state(row, step) in _CHANGES]

"""Sum up the tasks of an action that need no line of their own in the text output."""

from __future__ import annotations

from collections import Counter

import msgspec

from preflight.events import Event, TargetStarted, TaskFinished
from preflight_tui.views.changes.outlook import is_waiting
from preflight_tui.views.tasks.task_keys import builtin_action_of, enclosing_actions


class ActionTotal(msgspec.Struct):
    """An action that the playbook itself uses, on one target. Nested actions belong to it."""

    name: str
    first: int
    last: int
    """The positions of its first and last task in the target's plan, counted from 1."""
    remaining: int = 0
    """The number of its tasks that have not finished."""
    quiet: Counter[str] = msgspec.field(default_factory=Counter[str])
    """The number of summed up tasks by status."""
    elapsed_ms: float = 0.0


class ActionTotals:
    """Follows the actions of each target until their last task has finished.

    With ``folds_steps``, it follows only built-in actions, and sums up their changes too.
    """

    def __init__(self, *, folds_steps: bool = False) -> None:
        self.folds_steps = folds_steps
        self._actions: dict[str, dict[str, ActionTotal]] = {}  # by target, then by a task's key
        self._plans: dict[str, TargetStarted] = {}

    def plan(self, event: TargetStarted) -> None:
        """Note which action each of a target's tasks belongs to."""
        self._plans[event.target] = event
        actions = {action.key: action for action in event.actions}
        totals: dict[str, ActionTotal] = {}
        by_task = self._actions[event.target] = {}
        for position, task in enumerate(event.tasks, 1):
            outermost = next(iter(enclosing_actions(task.key, actions)), "")
            if key := builtin_action_of(task.key, actions) if self.folds_steps else outermost:
                total = totals.setdefault(key, ActionTotal(actions[key].name, position, position))
                total.last = position
                total.remaining += 1
                by_task[task.key] = total

    def start_again(self, target: str) -> None:
        """Forget the results of a target that is going to repeat its tasks."""
        if plan := self._plans.get(target):
            self.plan(plan)

    def is_folded(self, event: Event) -> bool:
        """Return whether an event belongs to a running step whose details are left out."""
        return self.folds_steps and event.task in self._actions.get(event.target, ())

    def add(self, event: TaskFinished) -> tuple[bool, ActionTotal | None]:
        """Return whether a task is summed up, and its action if that is now complete."""
        total = self._actions.get(event.target, {}).pop(event.task, None)
        if total is None:
            return False, None
        total.remaining -= 1
        if is_quiet := _is_quiet(event, self.folds_steps):
            total.quiet["waiting" if event.status == "ignored" else event.status] += 1
            total.elapsed_ms += event.elapsed_ms
        return is_quiet, None if total.remaining else total

    def incomplete(self, target: str) -> list[ActionTotal]:
        """Return and forget the actions of a finished target that have tasks without a result."""
        self._plans.pop(target, None)
        totals = {id(total): total for total in self._actions.pop(target, {}).values()}
        return list(totals.values())


def _is_quiet(event: TaskFinished, folds_steps: bool) -> bool:
    if event.needs_restart or event.held_back:
        return False
    if folds_steps and event.status in ("changed", "ignored"):  # the report describes the changes
        return is_waiting(event) or (event.status == "changed" and not event.error)
    return event.status in ("ok", "skipped")

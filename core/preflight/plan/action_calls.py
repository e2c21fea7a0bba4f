"""The actions that a machine's playbook uses, with the inputs that they get there."""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from functools import cached_property

from preflight.plan.offline import OfflineRenderer, Rendered
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import Action, TaskSpec, action_chain
from preflight.project.playbook.scopes import Scopes
from preflight.templating.scope import Scope

_Uses = list[tuple[Action, list[TaskSpec]]]


class Call:
    """One use of an action on one machine. ``tasks`` are those inside it that the tags select."""

    def __init__(self, action: Action, tasks: list[TaskSpec], renderer: OfflineRenderer) -> None:
        self.action = action
        self.ref = action.ref
        self.tasks = tasks
        self.renderer = renderer

    def starts_with(self, step: str) -> bool:
        """Return whether the first of its ``tasks`` has this key within the action."""
        return self.tasks[0].key == f"{self.action.key}/{step}"

    def has_file(self, name: str) -> bool:
        """Return whether this file is beside the playbook, or an action that makes the call."""
        return any(os.path.isfile(each.file.parent / name) for each in action_chain(self.action))

    @cached_property
    def runs(self) -> bool | None:
        """Whether its conditions hold, or ``None`` if that is not known yet."""
        outcomes = [
            self.renderer.condition(action.when, self._scope_of(action))
            for action in action_chain(self.action)
            if action.when is not None
        ]
        if any(outcome.is_known and not outcome.value for outcome in outcomes):
            return False
        return True if all(outcome.is_known for outcome in outcomes) else None

    @cached_property
    def given(self) -> dict[str, Rendered]:
        """The values under ``with``, not yet converted to the inputs' types."""
        scope, given = self._scope_of(self.action), self.action.inputs.given
        return {name: self.renderer.value(value, scope) for name, value in given.items()}

    def _scope_of(self, action: Action) -> Scope:
        """Return the calling scope. Only a task's has the results, which must count as unknown."""
        if not self.tasks:
            return self.renderer.scopes.of(action)
        scope = self.renderer.scopes.of(self.tasks[0])
        for level in self.tasks[0].actions:
            scope = scope.outer or scope
            if level.key == action.key:
                break
        return scope


def calls_of(plan: TargetPlan, scope: Scope | None = None) -> list[Call]:
    """Return a machine's calls. With the ``scope`` of a run, its facts are known too."""
    return _calls(plan, _uses(plan), scope)


def calls_of_each(plans: Sequence[TargetPlan]) -> Iterator[tuple[TargetPlan, list[Call]]]:
    """Yield each machine with its calls."""
    uses: dict[int, _Uses] = {}  # most machines share one list of tasks
    for plan in plans:
        if id(plan.tasks) not in uses:
            uses[id(plan.tasks)] = _uses(plan)
        yield plan, _calls(plan, uses[id(plan.tasks)], None)


def _calls(plan: TargetPlan, uses: _Uses, scope: Scope | None) -> list[Call]:
    if not uses:
        return []
    renderer = OfflineRenderer(plan.vars, plan.names())
    if scope is not None:
        renderer.scopes = Scopes(scope)
    return [Call(action, tasks, renderer) for action, tasks in uses]


def _uses(plan: TargetPlan) -> _Uses:
    """Leave out what built-in actions call: the user cannot edit that."""
    uses: dict[str, tuple[Action, list[TaskSpec]]] = {}
    for task in plan.all_tasks:
        for action in task.actions:
            _, tasks = uses.setdefault(action.key, (action, []))
            if task.key not in plan.skipped_by_tag:
                tasks.append(task)
    return [use for use in uses.values() if not _is_inside_builtin(use[0])]


def _is_inside_builtin(action: Action) -> bool:
    return any(outer.ref.startswith("preflight/") for outer in action.actions)

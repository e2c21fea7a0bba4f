"""Map tasks to template scopes; each action adds its inputs to the enclosing scope."""

from __future__ import annotations

from collections.abc import Callable

import msgspec

from preflight.project.actions.remote import is_remote
from preflight.project.playbook.model import Action, TaskSpec
from preflight.project.playbook.roles import roles_around, visible_in
from preflight.templating.results import Result
from preflight.templating.scope import RoleNames
from preflight.templating.template import Scope, evaluate_condition


class Scopes:
    """A target's root scope, and one scope for each use of an action.

    ``find_result`` returns a registered result by task key, or ``None`` if it is not known yet.
    """

    def __init__(
        self, root: Scope, find_result: Callable[[str], Result | None] = lambda _: None
    ) -> None:
        self._find_result = find_result
        self._root = root
        self._inner: dict[str, Scope] = {}

    def of(self, task: TaskSpec | Action) -> Scope:
        """Return the scope of a task, or the calling scope of an action."""
        if isinstance(task, TaskSpec):
            scope = self._with_results(task, task.action)
            return _keeping_tags(scope) if task.keeps_tags else scope
        return self._root if task.outer is None else self.within(task.outer)

    def within(self, action: Action) -> Scope:
        """Return the scope inside an action."""
        if action.key not in self._inner:
            outer = self.of(action)
            inner = msgspec.structs.replace(
                outer, inputs=action.inputs, outer=outer, in_roles=action.in_roles is True
            )
            if action.ref.startswith("preflight/") or is_remote(action.ref):
                inner = msgspec.structs.replace(inner, only_builtins=True)
            if action.role:
                variables, from_roles, shared = visible_in(action, self._root.vars)
                names = {name for role in roles_around(action) for name in role.names}
                role = RoleNames(from_roles - shared, frozenset(names))
                inner = msgspec.structs.replace(inner, vars=variables, role=role, shared=shared)
            elif outer.role:
                inner = msgspec.structs.replace(inner, role=None)
            self._inner[action.key] = inner
        return self._inner[action.key]

    def of_condition(self, task: TaskSpec, action: Action) -> Scope:
        """Return the scope for the condition of an action around ``task``."""
        return self._with_results(task, action.outer)

    def is_enabled(self, task: TaskSpec) -> bool:
        """Evaluate the conditions of the enclosing actions and, without a loop, of the task."""
        if not self.actions_enabled(task):
            return False
        return task.for_each is not None or evaluate_condition(task.when, self.of(task))

    def actions_enabled(self, task: TaskSpec) -> bool:
        """Return whether the conditions of all enclosing actions hold, outermost first.

        Raises :class:`PreflightError`.
        """
        actions = [action for action in task.actions if action.when is not None]
        return all(
            evaluate_condition(action.when, self.of_condition(task, action))
            for action in reversed(actions)
        )

    def _with_results(self, task: TaskSpec, action: Action | None) -> Scope:
        """Return the scope inside ``action``, or the root, with the results that ``task`` reads."""
        scope = self._root if action is None else self.within(action)
        if not task.reads:
            return scope
        results = {
            name: self._find_result(key) or Result.unknown(name)
            for key, name in task.reads.items()
            if key.rpartition("/")[0] == (action.key if action else "")
        }
        outer = self._with_results(task, action.outer) if action else None
        return msgspec.structs.replace(scope, results=results, outer=outer)


def _keeping_tags(scope: Scope) -> Scope:
    outer = scope.outer and _keeping_tags(scope.outer)
    return msgspec.structs.replace(scope, keeps_tags=True, outer=outer)

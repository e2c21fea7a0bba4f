"""Tell the few modules that ask about a target's other tasks. Nothing is rendered before that."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress

from preflight.errors import PreflightError
from preflight.interfaces.effects import Effects, Planned
from preflight.interfaces.neighbours import AppliedItem, Neighbour, Neighbours, have_same_name
from preflight.interfaces.resources import Resource, path_resource
from preflight.project.playbook.model import TaskSpec
from preflight.project.playbook.scopes import Scopes
from preflight.run.context import TargetContext
from preflight.run.inputs.task_inputs import TaskInputs

_Position = tuple[int, int]  # of the task in the playbook, and of the item in its loop
_ByResource = dict[Resource, list[tuple[_Position, Neighbour]]]


def planned_effects(
    context: TargetContext, resolve: Callable[[TaskSpec], TaskInputs]
) -> list[Effects]:
    """Return what the target's tasks declare that they do, whatever their tags."""
    effects: list[Effects] = []
    for spec in context.tasks:
        if spec.reads:
            continue  # a check and an apply must agree, but their results may differ
        inputs = resolve(spec)
        is_enabled = Scopes(context.scope, context.results.get).is_enabled
        with suppress(PreflightError):  # reported when that task runs
            for _, args in inputs.items.runnable():
                task = Planned(spec, is_enabled, context.playbook, args)
                effects.append(inputs.effects(args)._replace(task=task))
    return effects


class TaskNeighbours(Neighbours):
    """The neighbours of the task ``key``. ``resolve`` returns the inputs of any task."""

    def __init__(
        self, context: TargetContext, key: str, resolve: Callable[[TaskSpec], TaskInputs]
    ) -> None:
        self._context = context
        self._key = key
        self._resolve = resolve
        self._by_module: dict[str, _ByResource] = {}
        self._applied: Sequence[AppliedItem] | None = None

    def around(
        self, module: str, path: str, index: int
    ) -> tuple[Sequence[Neighbour], Sequence[Neighbour]]:
        keys = [spec.key for spec in self._context.tasks]
        if self._key not in keys:
            return (), ()
        if module not in self._by_module:
            by_resource = self._by_module[module] = {}
            for resource, position, item in self._items(module):
                by_resource.setdefault(resource, []).append((position, item))
        own = keys.index(self._key), index
        items = self._by_module[module].get(path_resource(path), [])
        earlier = [item for position, item in items if position < own]
        return earlier, [item for position, item in items if position > own]

    def _items(self, module: str) -> Iterator[tuple[Resource, _Position, Neighbour]]:
        context = self._context
        scopes = Scopes(context.scope, context.results.get)
        own = next(spec for spec in context.tasks if spec.key == self._key)
        for number, spec in enumerate(context.tasks):
            with suppress(PreflightError):  # it needs a later result, or fails in its own turn
                if spec.module == module and scopes.is_enabled(spec):
                    inputs = self._resolve(spec)
                    is_left_out = spec.key in context.skipped_by_tag
                    is_alternative = is_left_out and have_same_name(spec, own)
                    for index, args in inputs.items.runnable():
                        item = Neighbour(spec, args, is_alternative)
                        for change in inputs.effects(args).changes:
                            yield change.resource, (number, index), item

    async def in_other_playbooks(self) -> Sequence[AppliedItem]:
        state, target = self._context.state, self._context.target.name
        if self._applied is None:
            self._applied = await state.applied_by_others(target, self._key) if state else ()
        return self._applied

"""Schedule background tasks alongside the later tasks of their target.

What a task waits for is decided when the playbook reaches it. It can therefore wait only for
earlier tasks, so there is no deadlock.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable

from preflight.errors import PreflightError
from preflight.interfaces.effects import CHANGES_ANYTHING, EffectIndex, Effects, Touch, on_path
from preflight.project.playbook.model import TaskSpec
from preflight.project.playbook.plugin_sources import DESTINATION_PARAM
from preflight.run.context import TargetContext
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.task.task_setup import resolve_task
from preflight.templating.scope import has_template


class BackgroundTasks:
    """Tracks one target's unfinished background tasks, which run in ``group``."""

    def __init__(self, group: asyncio.TaskGroup, context: TargetContext) -> None:
        self._group = group
        self._context = context
        self._modules = context.modules
        self._changes = EffectIndex[str]()  # of the background tasks, by key
        self._running: dict[asyncio.Task[None], TaskSpec] = {}

    @property
    def is_idle(self) -> bool:
        """Whether no background task is running or waiting."""
        return not self._running

    async def run(self, spec: TaskSpec, work: Callable[[], Awaitable[None]]) -> None:
        """Run a task after those it must wait for; return at once for a background task."""
        # Barriers and reboots need the target to themselves.
        exclusive = spec.barrier or self._modules.requires(spec.module).remote
        overlapping = self._overlapping_tasks(spec)
        blockers = [
            running
            for running, other in self._running.items()
            if exclusive or other.key in overlapping or self._must_wait(spec, other)
        ]

        async def run_when_ready() -> None:
            if blockers:
                await asyncio.wait(blockers)
            await work()

        if exclusive or not spec.in_background:
            await run_when_ready()
            return
        task = self._group.create_task(run_when_ready())
        self._running[task] = spec
        task.add_done_callback(self._running.pop)

    def _overlapping_tasks(self, spec: TaskSpec) -> set[str]:
        """Note a task's changes, and return the earlier background tasks that overlap them."""
        if self.is_idle and not spec.in_background:
            return set()
        changes = Effects(tuple(_declared_changes(resolve_task(self._context, spec))))
        overlapping = self._changes.overlapping(changes)
        if spec.in_background:
            self._changes.add(spec.key, changes)
        return overlapping

    def _must_wait(self, spec: TaskSpec, other: TaskSpec) -> bool:
        """Return whether ``spec`` must wait for the earlier task ``other``."""
        same_plugin = other.module == spec.module and self._modules.is_plugin(spec.module)
        return other.key in spec.depends_on or same_plugin or not _may_run_beside(other, spec)


def _declared_changes(inputs: TaskInputs) -> list[Touch]:
    """Return what a task may change. A path that is not known yet may be any path."""
    if inputs.module.is_command:  # its guard path is not what it changes
        return []
    items = inputs.items
    try:
        known_args = [items.known_args_of(index) for index in items.indexes]
    except PreflightError:  # the list of a loop is not known yet
        known_args = [dict[str, object]()]
    changes: list[Touch] = []
    for args in known_args:
        if inputs.is_plugin:  # it declares nothing, so the names of its params are the only hint
            for name in filter(DESTINATION_PARAM.search, args):
                if isinstance(args[name], str):
                    changes += [Touch("edits", it.resource) for it in on_path("writes", args[name])]
        for change in inputs.effects({**inputs.spec.params, **args}).changes:
            # As for a lock, a change covers what is inside: a new link decides where that goes.
            with_content = Touch("edits", change.resource)
            changes.append(CHANGES_ANYTHING if has_template(change.path) else with_content)
    return changes


def _may_run_beside(other: TaskSpec, spec: TaskSpec) -> bool:
    """Return whether ``other``, or an action around it, may run beside the later task ``spec``.

    Background work is confined to its own task list, because the caller of an action or an imported
    playbook relies on all of it being done.
    """
    enclosing = {outer.key for outer in spec.actions}
    member = other
    for action in other.actions:
        if action.key in enclosing:
            return member.background
        member = action
    return member.background and other.playbook_file == spec.playbook_file

"""Keep a retry from ending anywhere else than an uninterrupted apply would have.

A retry leaves out the tasks that are done. That is sound under four conditions:

1. Those tasks, with their variables and sources, are still what they were.
2. No remaining task changes what a later, completed task has dealt with.
3. The files that they have put in order still are, although the operator has been fixing things.
   One that another task may change cannot be compared, but must exist if a remaining task uses it.
4. A task that only reads, and runs again because its result is needed, finds what it
   found before the earlier run made its changes.

The first three are tested before the target's first task, and refuse the target. The last fails
each task that uses a field which differs. A target that has only its soak left is tested for the
first, so that it does not pass its wave with other content than the next wave gets.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import cast

from msgspec.structs import replace

from preflight.errors import PreflightError, Reason
from preflight.events import Violation
from preflight.interfaces.effects import (
    EVERYTHING,
    EffectIndex,
    Effects,
    Touch,
    is_named_in,
    names_path,
    overlaps,
    undeclared,
    undoes,
)
from preflight.interfaces.resources import Resource
from preflight.plan.planner import CompletedTask, TargetPlan
from preflight.project.nested import as_dict, texts_in
from preflight.project.playbook.model import TaskSpec
from preflight.project.templating.results import Result, Unavailable
from preflight.run.context import TargetContext, discard_event, discard_lines
from preflight.run.task.task_run import TaskRun, resolve_task

_DIFFERS = Unavailable(
    Reason.NOT_RESUMABLE,
    "has changed since the earlier run read it, so a retry cannot tell what this task should do: "
    "see on the target whether its work is done, then use apply",
)


async def obstacles_to_retry(plan: TargetPlan, context: TargetContext) -> list[Violation]:
    """Return why the target cannot go on, if a completed task cannot be left out."""
    lasting, needed = _with_lasting_results(plan, context), _needed_paths(plan, context)
    for task in plan.completed:
        cause = await _edit_since(task, context) or _reordering(task, plan, context)
        if not cause and task.spec.key in lasting and await _is_undone(task.spec, context):
            cause = "it is no longer in order on the target"
        if not cause and task.spec.key in needed and task.spec.key not in lasting:
            cause = await _loss(task.spec, needed[task.spec.key], context)
        if cause:
            message = f"a retry leaves out {task.spec.key}, which is done, but {cause}: use apply"
            first = plan.tasks[0] if plan.tasks else task.spec
            reason = Reason.NOT_RESUMABLE
            return [Violation(task=first.key, module=first.module, reason=reason, message=message)]
    return []


def without_differences(
    result: Result, before: Mapping[str, str], now: Mapping[str, str]
) -> Result:
    """Make the fields of a repeated reading unreadable if their digests differ."""
    fields = {name for name in (*before, *now) if before.get(name) != now.get(name)}
    if "results" not in set(result):  # `in` on the result itself would read the field
        return _without(result, fields)
    entries = cast("list[Result]", result["results"])
    return result.replace(results=[_without(entry, fields) for entry in entries])


def _without(result: Result, fields: Collection[str]) -> Result:
    """Hide the fields. One that only repeats the others stays, with the same fields hidden."""
    hidden: dict[str, object] = dict.fromkeys(fields, _DIFFERS)
    for name in set(result).intersection(fields):
        if copied := _copied_fields(result, name):
            hidden[name] = _without(Result(f"{result.path}.{name}", copied), set(fields) - {name})
    return result.replace(**hidden)


def _copied_fields(result: Result, name: str) -> Mapping[str, object]:
    """Return the field ``name`` if it is a map of the result's other fields, or else nothing."""
    with suppress(PreflightError):
        inner = as_dict(result[name])
        if all(key in result and result[key] == value for key, value in inner.items()):
            return inner
    return {}


async def _edit_since(task: CompletedTask, context: TargetContext) -> str:
    """Say what has been edited since the task was done. A new address does not count."""
    if task.basis is None or context.bases is None:
        return ""
    before = task.basis
    now = await context.bases.of(resolve_task(context, task.spec), context.host, before.files)
    if now.task != before.task:
        return "it has been edited since"
    if now.variables != before.variables:
        return "a variable or secret that it uses has changed since"
    if now.sources != before.sources:
        return "its source files have changed since"
    return ""


def _reordering(task: CompletedTask, plan: TargetPlan, context: TargetContext) -> str:
    """Name an unfinished task that belongs before this one, and changes what this one touches."""
    unfinished = [
        spec
        for spec in plan.tasks[: task.remaining_before]
        if spec.key not in plan.earlier_statuses  # else it is done, and merely repeated
    ]
    if not unfinished or plan.earlier_statuses.get(task.spec.key) == "skipped":
        return ""
    touches = list(_touches(task.spec, context))
    for spec in unfinished:
        changes = (touch for touch in _touches(spec, context) if touch.is_change)
        if any(_order_matters(change, later) for change in changes for later in touches):
            return f"it must run after {spec.key}, which is not done"
    return ""


def _with_lasting_results(plan: TargetPlan, context: TargetContext) -> set[str]:
    """Return the completed tasks whose files no other task of the playbook is meant to change.

    A later command or plugin is taken to be meant for the files that it names, as when it unpacks
    and removes a download. If it has changed any other, the retry is refused, which is safe.
    """
    if context.dry_run or not plan.completed or not plan.tasks:
        return set()
    others = EffectIndex[str]()
    for spec in plan.tasks:
        others.add(spec.key, Effects(tuple(_touches(spec, context))))
    later_commands = ""
    lasting: set[str] = set()
    for spec in (task.spec for task in reversed(plan.completed)):
        status = plan.earlier_statuses.get(spec.key)
        if status == "skipped":
            continue
        if any(item.reach != "declared" for item in _effects(spec, context)):
            if status != "ok":
                later_commands += _command_params(spec, context)
            continue
        effects = Effects(tuple(_touches(spec, context)))
        is_repeatable = status in ("ok", "changed") and not spec.reads and not spec.on_change
        is_named = any(is_named_in(change, later_commands) for change in effects.changes)
        if is_repeatable and effects.changes and not (is_named or others.overlapping(effects)):
            lasting.add(spec.key)
        others.add(spec.key, effects)
    return lasting


def _command_params(spec: TaskSpec, context: TargetContext) -> str:
    """Return the text of the params of a command or plugin, and nothing for any other task."""
    inputs = resolve_task(context, spec)
    if not (inputs.module.is_command or context.modules.is_plugin(spec.module)):
        return ""
    return "".join(f"{text}\n" for text in texts_in(list(inputs.items.known_args().values())))


def _needed_paths(plan: TargetPlan, context: TargetContext) -> dict[str, list[str]]:
    """Map completed tasks to the paths that they have left, and that a remaining task uses."""
    if context.dry_run or not plan.completed:
        return {}
    uses = _Uses(plan.tasks, context)
    later_deletions: list[Touch] = []
    needed: dict[str, list[str]] = {}
    for spec in (task.spec for task in reversed(plan.completed)):
        if plan.earlier_statuses.get(spec.key) not in ("ok", "changed"):
            continue
        changes = [touch for touch in _touches(spec, context) if touch.is_change and touch.path]
        paths = [
            change.path
            for change in changes
            if change.verb != "deletes"
            and change in uses
            and not any(undoes(deletion, change) for deletion in later_deletions)
        ]
        if paths and not spec.on_change:  # without its trigger, an apply would not repeat it either
            needed[spec.key] = paths
        later_deletions += [change for change in changes if change.verb in ("deletes", "replaces")]
    return needed


class _Uses:
    """What some tasks rely on: files that they read or edit, and paths that their commands name."""

    def __init__(self, tasks: Sequence[TaskSpec], context: TargetContext) -> None:
        self._resources: set[Resource] = set()
        self._commands: list[tuple[str, Mapping[str, object], str]] = []  # text, params, folder
        for spec in tasks:
            inputs = resolve_task(context, spec)
            for args in inputs.items.known_args().values():
                effects = inputs.effects(args)
                touches = effects.touches if effects.shares_file else effects.reads
                self._resources.update(touch.resource for touch in touches)
                if inputs.module.is_command or inputs.is_plugin:
                    text = "\n".join(texts_in(args)).lower()
                    self._commands.append((text, args, effects.start_folder))

    def __contains__(self, touch: Touch) -> bool:
        name = touch.resource[-1].lower()  # rules out most commands quickly
        return touch.resource in self._resources or any(
            name in text and names_path(args, start_folder, touch.path)
            for text, args, start_folder in self._commands
        )


async def _loss(spec: TaskSpec, paths: list[str], context: TargetContext) -> str:
    """Name one of the ``paths`` that is gone, if an apply would bring it back."""
    try:
        missing = await _silent_check(spec, context).missing_paths(paths)
    except PreflightError as exc:
        return f"its files cannot be inspected ({exc.message})"
    if missing and await _is_undone(spec, context):
        return f"{missing[0]} is gone, which a remaining task uses"
    return ""


async def _is_undone(spec: TaskSpec, context: TargetContext) -> bool:
    return await _silent_check(spec, context).run() == "changed"


def _silent_check(spec: TaskSpec, context: TargetContext) -> TaskRun:
    """Return a dry run of a completed task that emits and records nothing."""
    silent = replace(
        context,
        dry_run=True,
        emit=discard_event,
        emit_lines=discard_lines,
        bases=None,
        review=None,
        state=None,
    )
    return TaskRun(silent, spec, 0)


def _order_matters(change: Touch, later: Touch) -> bool:
    """A change inside a folder does not undo a task that only creates that folder."""
    if later.verb == "writes" and len(later.resource) < len(change.resource):
        return False
    return overlaps(change, later)


def _touches(spec: TaskSpec, context: TargetContext) -> Iterator[Touch]:
    for effects in _effects(spec, context):
        yield from (touch for touch in effects.touches if touch.resource != EVERYTHING)


def _effects(spec: TaskSpec, context: TargetContext) -> list[Effects]:
    """Return what each item of a task declares. If its params are unknown, it may do anything."""
    inputs = resolve_task(context, spec)
    with suppress(PreflightError):
        if effects := [inputs.effects(args) for _, args in inputs.items.runnable()]:
            return effects
    return [undeclared({})]

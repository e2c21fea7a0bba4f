"""Find loop items and tasks that undo each other, as far as the shared variables show it.

A *claim* (:class:`~preflight.interfaces.effects.Claim`) is a value that a task gives to one aspect
of an object: "the mode of /srv/a is 0644". The tasks are read in order, and each claim is compared
with the latest one on that aspect. A later "the mode of /srv/a is 0600" is a conflict, because
every apply would change the file twice.

Two cases are taken as intended:

- A task with unknown effects, such as a command, lies between the two. It may need the first value.
- An object is removed and then created, which is a reset. Or it is created and then removed, with
  a change of module on the way, which is a clean-up.

Only the variables that all targets share are used, and only the first 1,000 items of a loop.

``engine/preparation.py`` calls :func:`find_conflicts`. A conflict is an error if both claims are
destructive, and otherwise a warning, whose name a claim may choose.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from itertools import groupby, islice
from typing import NamedTuple, cast

from preflight.builtin_actions import rules_of
from preflight.errors import Problem
from preflight.interfaces.effects import EDITED, EXISTENCE, Claim
from preflight.interfaces.resources import path_resource
from preflight.module_support.builtin import Builtin
from preflight.modules import BUILTINS, is_builtin
from preflight.parsing.modes import modes_contradict
from preflight.plan.offline import UNKNOWN, OfflineRenderer
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import TaskSpec
from preflight.templating.scope import has_template
from preflight.warnings import NamedWarning, Warn

_MAX_ITEMS = 1000  # compared per loop


class Conflicts(NamedTuple):
    """The conflicts that destroy something, and those that only change it on every run."""

    errors: list[Problem]
    warnings: list[NamedWarning]


class _TaskClaim(NamedTuple):
    claim: Claim
    task: TaskSpec
    block: int  # consecutive tasks with the same module share this number


class _Conflict(NamedTuple):
    task: TaskSpec
    is_error: bool
    message: str
    name: Warn = Warn.CONFLICTING_TASKS


def find_conflicts(plans: Sequence[TargetPlan], plugins: Collection[str]) -> Conflicts:
    """Compare the claims of the tasks, and report at most one conflict for each."""
    conflicts = Conflicts([], [])
    # Targets with the same tasks share one list object, and are compared only once.
    groups: dict[int, list[TargetPlan]] = {}
    for plan in plans:
        groups.setdefault(id(plan.tasks), []).append(plan)
    reported: set[str] = set()
    for group in groups.values():
        for task, is_error, message, name in (*_rival_apps(group), *_conflicts(group, plugins)):
            if task.key not in reported:
                reported.add(task.key)
                if is_error:
                    conflicts.errors.append(task.problem(message))
                else:
                    conflicts.warnings.append(task.warning(name.saying(message)))
    return conflicts


def _conflicts(plans: Sequence[TargetPlan], plugins: Collection[str]) -> Iterator[_Conflict]:
    """Yield the worst conflict of each task, for targets that have the same tasks."""
    renderer = OfflineRenderer.shared_by(plans)
    latest: dict[str, dict[str, _TaskClaim]] = {}  # by object, then by aspect
    for block, task in _tasks_in_blocks(plans[0]):
        builtin = BUILTINS[task.module] if is_builtin(task.module, plugins) else None
        if builtin is None or builtin.effects(task.params).claims is None:
            if builtin is None or not builtin.read_only:
                latest.clear()  # this task may need the values so far
            continue
        found: list[_Conflict] = []
        for claim in _claims(task, builtin, renderer):
            # Claims are compared only between tasks with the same `become`.
            aspects = latest.setdefault(repr((_identity(claim), task.become)), {})
            earlier = aspects.get(claim.aspect)
            if earlier and _contradicts(claim, earlier.claim, same_block=earlier.block == block):
                is_error = claim.destructive and earlier.claim.destructive
                conflict = _Conflict(task, is_error, _describe(claim, task, earlier.task))
                name = claim.warning or earlier.claim.warning
                is_users = not (task.builtin_action or earlier.task.builtin_action)
                found.append(conflict._replace(name=name) if name and is_users else conflict)
            _remember(aspects, claim, task, block)
        if found:
            yield max(found, key=lambda each: (each.is_error, each.name != Warn.CONFLICTING_TASKS))


def _rival_apps(plans: Sequence[TargetPlan]) -> Iterator[_Conflict]:
    """Yield the user's apps that have the name of a built-in action's own app.

    The action itself can only refuse an app that is already on the machine.
    """
    tasks = [task for _, task in _tasks_in_blocks(plans[0]) if _writes_app_settings(task)]
    ours = [task for task in tasks if _app_conflict(task)]
    # A conflict needs both an app of a built-in action and an app of the user.
    if not 0 < len(ours) < len(tasks):
        return
    renderer = OfflineRenderer.shared_by(plans)

    def files(task: TaskSpec) -> set[tuple[object, ...]]:
        return {claim.subject for claim in _claims(task, BUILTINS["file"], renderer)}

    for task in tasks:
        for own in ours:
            if task not in ours and files(task) & files(own):
                fix = "rename your app, or delete its task"
                yield _Conflict(task, True, f"{_app_conflict(own)}: {fix}")


def _app_conflict(task: TaskSpec) -> str:
    """Return the error with which the task's built-in action defends its app's name, if any."""
    return rules_of(action.ref).app_conflict if (action := task.builtin_action) else ""


def _writes_app_settings(task: TaskSpec) -> bool:
    return task.params.get("dest") == "/etc/preflight/apps/{{ name }}/next/settings"


def _tasks_in_blocks(plan: TargetPlan) -> Iterator[tuple[int, TaskSpec]]:
    """Yield each selected task after a number that rises whenever the module changes."""
    selected = (task for task in plan.tasks if task.key not in plan.skipped_by_tag)
    for block, (_, tasks) in enumerate(groupby(selected, key=lambda task: task.module)):
        for task in tasks:
            yield block, task


def _remember(aspects: dict[str, _TaskClaim], claim: Claim, task: TaskSpec, block: int) -> None:
    """Update the latest claims on an object's ``aspects``."""
    earlier = aspects.get(claim.aspect)
    if (claim.aspect, claim.value) == (EXISTENCE, False):
        aspects.clear()  # a removed object loses its other aspects
    if earlier is not None and claim.partial:
        if not earlier.claim.partial:
            return  # the whole set says more than some of its members
        claim = claim._replace(value=_members(earlier.claim) | _members(claim))
    aspects[claim.aspect] = _TaskClaim(claim, task, block)


def _identity(claim: Claim) -> tuple[object, ...]:
    """Return a claim's subject. Different spellings of a path are one resource."""
    kind, *names = claim.subject
    if kind == "path" and isinstance(names[0], str):
        return path_resource(names[0]), names[0].startswith("/")
    if claim.ignores_case:
        return tuple(part.lower() if isinstance(part, str) else part for part in claim.subject)
    return claim.subject


def _contradicts(claim: Claim, earlier: Claim, *, same_block: bool) -> bool:
    """Return whether a claim undoes an earlier claim on the same aspect.

    A *partial* claim names some members of a set, such as a user's groups, and not the whole set.
    """
    if claim.aspect == EXISTENCE:
        is_created_then_removed = bool(earlier.value) and not claim.value
        return is_created_then_removed and same_block
    if earlier.allows_edits and claim.value == EDITED:
        return False
    if claim.partial and earlier.partial:
        return False  # both only add members
    if claim.partial or earlier.partial:
        part, whole = (claim, earlier) if claim.partial else (earlier, claim)
        return bool(_members(whole)) and not _members(part) <= _members(whole)
    if (claim.subject[0], claim.aspect) == ("path", repr("mode")):  # u+x and g+w go together
        return modes_contradict(claim.value, earlier.value)
    return claim.value != earlier.value and str(claim.value) != str(earlier.value)


def _members(claim: Claim) -> frozenset[object]:
    value = claim.value
    return cast("frozenset[object]", value) if isinstance(value, frozenset) else frozenset()


def _describe(claim: Claim, task: TaskSpec, earlier: TaskSpec) -> str:
    who = "each item undoes the one before" if earlier is task else f"undoes {earlier.name!r}"
    subject = claim.subject[:2][-1]  # its name, or its kind if it has none
    if claim.aspect == EXISTENCE:
        return f"{who}, as {subject} is created and then removed: {claim.fix}"
    return f"{who}, as both set the {claim.aspect} of {subject}: {claim.fix}"


def _claims(task: TaskSpec, builtin: Builtin, renderer: OfflineRenderer) -> Iterator[Claim]:
    """Yield the claims of each item that is certain to run, if they need nothing from a target."""
    items = renderer.for_each(task)
    is_list = isinstance(items.value, list)
    if task.on_change or not items.is_known or (task.for_each is not None and not is_list):
        return
    for scope in islice(renderer.item_scopes(task, items.value), _MAX_ITEMS):
        runs = renderer.runs(task, scope)
        if not runs.is_known:
            return
        if not runs.value:
            continue
        params = {name: renderer.value(value, scope) for name, value in task.params.items()}
        args = {name: param.value if param.is_known else UNKNOWN for name, param in params.items()}
        for claim in builtin.effects(args).claims or ():
            if not has_template(repr((claim.subject, claim.aspect, claim.value))):
                yield claim

"""Find loop items and tasks that undo each other, as far as the shared variables show it.

The tasks' claims (:class:`~preflight.interfaces.effects.Claim`) are read in order, and each is
compared with the latest one on the same aspect of the same object.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from itertools import islice
from typing import NamedTuple, cast

from preflight.errors import Problem
from preflight.interfaces.effects import EXISTENCE, Claim
from preflight.interfaces.resources import path_resource
from preflight.modules import BUILTINS, is_builtin
from preflight.modules.support.builtin import Builtin
from preflight.plan.offline import UNKNOWN, OfflineRenderer
from preflight.plan.planner import TargetPlan
from preflight.project.parsing.modes import modes_contradict
from preflight.project.playbook.model import TaskSpec
from preflight.project.templating.scope import has_template
from preflight.warnings import NamedWarning, Warn

_MAX_ITEMS = 1000  # compared per loop


class Conflicts(NamedTuple):
    """The conflicts that destroy something, and those that only change it on every run."""

    errors: list[Problem]
    warnings: list[NamedWarning]


class _Earlier(NamedTuple):
    claim: Claim
    task: TaskSpec
    stretch: int  # counts the runs of tasks with the same module


def find_conflicts(plans: Sequence[TargetPlan], plugins: Collection[str]) -> Conflicts:
    """Compare the claims of the tasks, and report at most one conflict for each."""
    conflicts = Conflicts([], [])
    groups: dict[int, list[TargetPlan]] = {}
    for plan in plans:
        groups.setdefault(id(plan.tasks), []).append(plan)
    reported: set[str] = set()
    for group in groups.values():
        for task, is_error, message in _conflicts(group, plugins):
            if task.key not in reported:
                reported.add(task.key)
                if is_error:
                    conflicts.errors.append(task.problem(message))
                else:
                    conflicts.warnings.append(task.warning(Warn.CONFLICTING_TASKS.saying(message)))
    return conflicts


def _conflicts(
    plans: Sequence[TargetPlan], plugins: Collection[str]
) -> Iterator[tuple[TaskSpec, bool, str]]:
    """Yield the conflicts of targets with the same tasks, and whether each is an error."""
    renderer, plan = OfflineRenderer.shared_by(plans), plans[0]
    known: dict[str, dict[str, _Earlier]] = {}
    stretch, module = 0, ""
    for task in (task for task in plan.tasks if task.key not in plan.skipped_by_tag):
        if task.module != module:
            stretch += 1
            module = task.module
        builtin = BUILTINS[module] if is_builtin(module, plugins) else None
        if builtin is None or builtin.effects(task.params).claims is None:
            if builtin is None or not builtin.read_only:
                known.clear()  # it may have needed the state in between
            continue
        found: list[tuple[bool, str]] = []
        for claim in _claims(task, builtin, renderer):
            aspects = known.setdefault(repr((_identity(claim), task.become)), {})
            earlier = aspects.get(claim.aspect)
            if earlier is not None and _contradicts(claim, earlier, stretch):
                is_error = claim.destructive and earlier.claim.destructive
                found.append((is_error, _describe(claim, task, earlier.task)))
            if (claim.aspect, claim.value) == (EXISTENCE, False):
                aspects.clear()
            if earlier is not None and claim.partial:
                if not earlier.claim.partial:
                    continue
                claim = claim._replace(value=_members(earlier.claim) | _members(claim))
            aspects[claim.aspect] = _Earlier(claim, task, stretch)
        if found:
            yield task, *max(found, key=lambda conflict: conflict[0])


def _identity(claim: Claim) -> tuple[object, ...]:
    """Return a claim's subject. Different spellings of a path are one resource."""
    kind, *names = claim.subject
    if kind == "path" and isinstance(names[0], str):
        return path_resource(names[0]), names[0].startswith("/")
    return claim.subject


def _contradicts(claim: Claim, earlier: _Earlier, stretch: int) -> bool:
    if claim.aspect == EXISTENCE:  # removing first is a reset, and removing later a clean-up
        return bool(earlier.claim.value) and not claim.value and earlier.stretch == stretch
    if claim.partial or earlier.claim.partial:
        whole, part = sorted((claim, earlier.claim), key=lambda claim: claim.partial)
        return not whole.partial and bool(_members(whole)) and not _members(part) <= _members(whole)
    if (claim.subject[0], claim.aspect) == ("path", repr("mode")):  # u+x and g+w go together
        return modes_contradict(claim.value, earlier.claim.value)
    return claim.value != earlier.claim.value and str(claim.value) != str(earlier.claim.value)


def _members(claim: Claim) -> frozenset[object]:
    value = claim.value
    return cast("frozenset[object]", value) if isinstance(value, frozenset) else frozenset()


def _describe(claim: Claim, task: TaskSpec, earlier: TaskSpec) -> str:
    who = "each item undoes the one before" if earlier is task else f"undoes {earlier.name!r}"
    subject = claim.subject[:2][-1]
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

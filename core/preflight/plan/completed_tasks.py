"""Determine from a run's record which tasks a retry can skip.

``request.py`` calls these functions to build a :class:`Retry`. Most of them read the
``events`` of one run and return one field of it. If that run was itself a retry, ``earlier`` is the
:class:`Retry` that it started from. Its values are carried over, and it is never modified.

A task's *basis* holds digests of what the task depended on, such as its variables and sources. A
*reading* holds digests of what a task found on the target.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from copy import deepcopy

import msgspec
from msgspec.structs import replace

from preflight.errors import Reason
from preflight.events import (
    Basis,
    Event,
    HealthChecked,
    ItemFinished,
    RunStarted,
    TargetFinished,
    TargetStarted,
    TaskFinished,
    TaskStarted,
)

_DONE = ("ok", "changed", "ignored")


class Retry(msgspec.Struct, frozen=True, kw_only=True):
    """The run to retry, and the part of it to repeat.

    Each of ``paths`` names a target, or an action or task on one; ``""`` means everything. ``done``
    maps targets to the keys of the tasks completed by that run or by those it retried. ``planned``
    lists the playbook's task keys at that time. ``targets`` maps the targets of those runs to
    whether nothing was left to do on them; it is empty if they are unknown. ``unproven`` lists
    those that a rollout changed, but that passed no wave, and ``passed`` its other changed ones.

    ``bases`` holds what each completed task depended on. ``readings`` holds the digests of what a
    task found, if the target may have been changed after that. ``changed_items`` holds the index
    and :func:`item_identity` of what unfinished loops have changed. All are by target and task.
    """

    run_id: str
    paths: Sequence[str] = ("",)
    done: Mapping[str, Sequence[str]] = {}
    planned: Sequence[str] = ()
    unfinished: dict[str, dict[str, list[int]]] = {}
    statuses: dict[str, dict[str, str]] = {}
    targets: dict[str, bool] = {}
    unproven: Sequence[str] = ()
    passed: Sequence[str] = ()
    bases: dict[str, dict[str, Basis]] = {}
    readings: dict[str, dict[str, dict[str, str]]] = {}
    changed_items: dict[str, dict[str, list[tuple[int, str]]]] = {}


def item_identity(label: str, basis: Basis | None) -> str:
    """Return what must be equal for an index to mean the same loop item in two runs."""
    return label or (f"{basis.task}/{basis.variables}" if basis else "")


def changed_items(
    events: Iterable[Event], earlier: Retry | None
) -> dict[str, dict[str, list[tuple[int, str]]]]:
    """Map targets to their unfinished loops, with the items that these have changed."""
    changed = deepcopy(earlier.changed_items) if earlier else {}
    applying: dict[tuple[str, str], Basis | None] = {}
    for event in events:
        key = event.target, event.task
        if isinstance(event, TaskStarted) and event.phase == "apply":
            applying[key] = event.basis
        elif isinstance(event, ItemFinished) and event.status == "changed" and key in applying:
            item = event.index, item_identity(event.label, applying[key])
            changed.setdefault(event.target, {}).setdefault(event.task, []).append(item)
        elif isinstance(event, TaskFinished) and event.status in _DONE:
            changed.get(event.target, {}).pop(event.task, None)
    return changed


def task_bases(events: Iterable[Event], earlier: Retry | None) -> dict[str, dict[str, Basis]]:
    """Map targets to the latest basis of each of their tasks.

    If a task's sources changed while it ran, its basis matches no content.
    """
    bases = {target: dict(known) for target, known in earlier.bases.items()} if earlier else {}
    for event in events:
        if isinstance(event, TaskFinished) and event.basis is not None:
            basis = replace(event.basis, sources="") if event.sources_changed else event.basis
            bases.setdefault(event.target, {})[event.task] = basis
    return bases


def readings_before_changes(
    events: Iterable[Event], earlier: Retry | None
) -> dict[str, dict[str, dict[str, str]]]:
    """Map targets to what their tasks found before a later task began a change.

    Until then a reading may be repeated freely, so that a retry sees what the operator has fixed.
    Records of earlier releases have no digests, so that every field counts as different.
    """
    fixed = deepcopy(earlier.readings) if earlier else {}
    recent: dict[str, dict[str, dict[str, str]]] = {}
    for event in events:
        if isinstance(event, TaskFinished) and event.status in ("ok", "ignored"):
            recent.setdefault(event.target, {})[event.task] = event.found
        elif isinstance(event, TaskStarted) and event.phase == "apply":
            for task, found in recent.pop(event.target, {}).items():
                fixed.setdefault(event.target, {}).setdefault(task, found)
    return fixed


def task_statuses(events: Iterable[Event], earlier: Retry | None) -> dict[str, dict[str, str]]:
    """Map targets to the statuses of their completed tasks, for registered results.

    A loop with both changed and ignored items is ``partly_changed``.
    """
    statuses = deepcopy(earlier.statuses) if earlier else {}
    with_failures: set[tuple[str, str]] = set()
    for event in events:
        if isinstance(event, ItemFinished) and event.status == "ignored":
            with_failures.add((event.target, event.task))
        elif isinstance(event, TaskFinished) and is_done(event.status, event.reason):
            status: str = event.status
            # The items that an earlier run changed still count as changes of this loop.
            if earlier and event.task in earlier.changed_items.get(event.target, {}):
                status = {"ok": "changed", "ignored": "partly_changed"}.get(status, status)
            if status == "changed" and (event.target, event.task) in with_failures:
                status = "partly_changed"
            statuses.setdefault(event.target, {})[event.task] = status
    return statuses


def unfinished_tasks(
    events: Iterable[Event], earlier: Retry | None
) -> dict[str, dict[str, list[int]]]:
    """Map targets to the tasks whose apply began but never succeeded, with their finished items."""
    unfinished = deepcopy(earlier.unfinished) if earlier else {}
    # The finished items of every task. An unfinished task shares its list with this map, so it also
    # gets the items that finish later.
    items: dict[tuple[str, str], list[int]] = {}
    for event in events:
        tasks = unfinished.setdefault(event.target, {})
        finished = items.setdefault((event.target, event.task), tasks.get(event.task, []))
        if isinstance(event, TaskStarted) and event.phase == "apply":
            tasks[event.task] = finished
        elif isinstance(event, ItemFinished) and (event.status in _DONE or event.never_started):
            finished.append(event.index)
        elif isinstance(event, TaskFinished) and (event.status in _DONE or event.never_started):
            tasks.pop(event.task, None)
    return {target: tasks for target, tasks in unfinished.items() if tasks}


def is_done(status: str, reason: str, *, has_refusal: bool = False) -> bool:
    """Return whether a retry leaves out a task that ended with this status and reason.

    A skipped task is done unless a failure, a halt, a review or the machine's lock caused the skip.
    If a review refused any change on the target, the retry enforces that review again, also for the
    deselected tasks.
    """
    if status != "skipped":
        return status in _DONE
    if reason == Reason.NOT_APPROVED:
        return not has_refusal
    return reason not in (Reason.DEPENDENCY_FAILED, Reason.TARGET_BUSY, Reason.HALTED)


def done_tasks(events: Iterable[Event]) -> dict[str, list[str]]:
    """Return the keys of the completed tasks of each target."""
    finished = [event for event in events if isinstance(event, TaskFinished | TargetFinished)]
    tasks = (event for event in finished if isinstance(event, TaskFinished))
    refused = {event.target for event in tasks if event.reason == Reason.NOT_AS_REVIEWED}
    done: dict[str, list[str]] = {}
    for event in finished:
        if isinstance(event, TargetFinished):
            if event.status == "not_started":  # a halt came before its first change
                done.pop(event.target, None)
        elif event.reason == Reason.TARGET_BUSY:  # another apply has outdated the results so far
            done.pop(event.target, None)
        elif is_done(event.status, event.reason, has_refusal=event.target in refused):
            done.setdefault(event.target, []).append(event.task)
    return done


def planned_tasks(events: Iterable[Event]) -> list[str]:
    """Return the keys of the tasks that a run planned for any target."""
    started = (event for event in events if isinstance(event, TargetStarted))
    return list(dict.fromkeys(task.key for event in started for task in event.tasks))


def completed_targets(
    events: Iterable[Event], done: Mapping[str, Sequence[str]], earlier: Retry | None
) -> dict[str, bool]:
    """Map the targets of a run, and of the runs that it retried, to whether nothing is left to do.

    A target is complete if all its tasks are done, and its health checks, if any, left no doubt.
    """
    has_tasks_done: dict[str, bool] = {}
    targets = dict.fromkeys(earlier.done, True) | earlier.targets if earlier else {}
    for event in events:
        if isinstance(event, RunStarted):
            targets |= dict.fromkeys(event.targets, False)
        elif isinstance(event, TargetStarted):
            keys = {task.key for task in event.tasks}
            has_tasks_done[event.target] = keys.issubset(done.get(event.target, ()))
            targets[event.target] = has_tasks_done[event.target] and not event.health
        elif isinstance(event, HealthChecked) and event.phase != "before":
            is_sound = event.verdict in ("healthy", None)
            targets[event.target] = is_sound and has_tasks_done.get(event.target, False)
    return targets


def restarted_targets(events: Iterable[Event], done: Mapping[str, Sequence[str]]) -> set[str]:
    """Return the targets that were unhealthy with all their tasks done, which a retry runs again.

    The fix is then most likely in a task that has succeeded. After an overlap, the other run may
    have undone any task, so that target is among them too.
    """
    overlapped: set[str] = set()
    finished: set[str] = set()
    verdicts: dict[str, str | None] = {}
    for event in events:
        if isinstance(event, TargetStarted):
            if {task.key for task in event.tasks}.issubset(done.get(event.target, ())):
                finished.add(event.target)
        elif isinstance(event, HealthChecked) and event.phase != "before":
            verdicts[event.target] = event.verdict
        elif isinstance(event, TargetFinished) and event.reason == Reason.OVERLAPPED:
            overlapped.add(event.target)
    return overlapped | {target for target in finished if verdicts.get(target) == "unhealthy"}


def intersect_paths(paths: Sequence[str], bounds: Sequence[str]) -> list[str]:
    """Return the parts of ``paths`` that lie within ``bounds``."""
    narrower = [
        max(path, bound, key=len)
        for path in paths
        for bound in bounds
        if covers(bound, path) or covers(path, bound)
    ]
    return list(dict.fromkeys(narrower))


def covers(path: str, other: str) -> bool:
    """Return whether ``path`` equals or contains ``other``."""
    return path in ("", other) or other.startswith(path + "/")

"""Reduce a run's plans to the tasks that a retry has to run.

``engine/preparation.py`` plans the whole playbook as for an apply, and then calls, in this order:

1. :func:`plan_retry`, which removes the completed tasks and the targets with nothing left to do.
2. :func:`keep_run_targets`, which removes the targets that the earlier run did not have.
3. :func:`renamed_tasks`, which only warns.
4. :func:`with_watched_targets`, which adds health checks for the earlier waves of a rollout.

A *path* is a value of ``--only``: ``target``, ``target/key``, or ``""`` for everything. Tasks are
matched with the earlier run by their keys. ``completed_tasks.py`` reads that run's record, and
``run/target/resumption.py`` decides whether it is safe to skip the completed tasks.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Collection, Iterator, Sequence

import msgspec

from preflight.errors import ConfigError, Problem
from preflight.parsing.suggest import did_you_mean
from preflight.plan.completed_tasks import Retry, covers
from preflight.plan.planner import CompletedTask, TargetPlan
from preflight.project.playbook.model import TaskSpec, actions_of
from preflight.project.playbook.task_keys import slug
from preflight.system.listing import first_few
from preflight.warnings import NamedWarning, Warn

_MAX_LISTED = 12


def plan_retry(plans: Sequence[TargetPlan], retry: Retry) -> list[TargetPlan]:
    """Return plans with the requested unfinished tasks and their unfinished dependencies.

    Targets with nothing left are omitted. Raises :class:`ConfigError` if a path matches nothing, or
    if the completed tasks can no longer be identified.
    """
    paths = [resolved for path in retry.paths for resolved in _resolve_path(plans, path)]
    retry = msgspec.structs.replace(retry, paths=paths)
    problems = [Problem(message) for path in retry.paths if (message := _path_error(plans, path))]
    problems += [Problem(message) for message in _ambiguous_keys(plans, retry)]
    if problems:
        raise ConfigError(problems)

    narrowed: list[TargetPlan] = []
    for plan in plans:
        name = plan.host.name
        keys = _with_always_tasks(plan, _remaining_keys(plan, retry))
        tasks = [task for task in plan.tasks if task.key in keys]

        # A target without remaining tasks stays only if its health is still in doubt.
        is_requested = any(covers(path, name) for path in retry.paths)
        is_in_doubt = name in retry.unproven or not retry.targets.get(name)
        if not tasks and not (plan.checks and is_requested and is_in_doubt):
            continue

        # The completed tasks matter only if more tasks run, or the target has yet to pass its wave.
        is_continued = bool(tasks) or name in retry.unproven
        narrowed.append(
            msgspec.structs.replace(
                plan,
                tasks=tasks,
                unfinished=retry.unfinished.get(name, {}),
                earlier_statuses=retry.statuses.get(name, {}),
                completed=list(_completed_tasks(plan, keys, retry)) if is_continued else [],
                left_out_by_retry=frozenset(task.key for task in plan.tasks) - keys,
                earlier_readings=retry.readings.get(name, {}),
                changed_items=retry.changed_items.get(name, {}),
            )
        )
    return narrowed


def _remaining_keys(plan: TargetPlan, retry: Retry) -> set[str]:
    """Return the keys of a target's requested unfinished tasks, and of the tasks that they need."""
    name = plan.host.name
    excluded = {*retry.done.get(name, ()), *plan.skipped_by_tag}
    statuses = retry.statuses.get(name, {})
    # Output is not stored, so these run again if a remaining task reads their result.
    repeatable = {
        task.key
        for task in plan.tasks
        if task.read_only and not task.on_change and statuses.get(task.key) in ("ok", "ignored")
    }
    # Dependencies precede their dependents, so one backward pass also finds the indirect ones.
    selected: set[str] = set()
    for task in reversed(plan.tasks):
        requested = any(covers(path, f"{name}/{task.key}") for path in retry.paths)
        if task.key not in excluded and (requested or task.key in selected):
            selected |= {task.key, *task.depends_on}
            excluded -= repeatable.intersection(task.reads)
    return selected - excluded


def _completed_tasks(
    plan: TargetPlan, remaining: set[str], retry: Retry
) -> Iterator[CompletedTask]:
    """Yield the tasks of the whole ``plan`` that are left out because they are done."""
    done, bases = set(retry.done.get(plan.host.name, ())), retry.bases.get(plan.host.name, {})
    count = 0
    for task in plan.tasks:
        if task.key in remaining:
            count += 1
        elif task.key in done:
            yield CompletedTask(spec=task, basis=bases.get(task.key), remaining_before=count)


def _with_always_tasks(plan: TargetPlan, keys: set[str]) -> set[str]:
    """Add the ``always`` tasks that follow one of ``keys``, and the tasks that those depend on.

    An ``always`` task has undone their work, such as stopping a program, so it is needed again.
    """
    added: set[str] = set()
    begun: set[str] = set()  # actions, and "" for the playbook
    for task in plan.tasks:
        if task.key in keys:
            begun.update(["", *(action.key for action in task.actions)])
        if task.always and (task.action.key if task.action else "") in begun:
            added |= {task.key, *task.depends_on}
    return keys | (added - plan.skipped_by_tag)


def keep_run_targets(
    remaining: Sequence[TargetPlan], selected: Collection[str], retry: Retry
) -> tuple[list[TargetPlan], list[NamedWarning]]:
    """Drop the plans of targets that are new since the run, unless a path names them.

    Also return warnings about them, and about unfinished targets that are no longer ``selected``.
    Raises :class:`ConfigError` if only the latter are left, or if a target that a rollout must
    begin with may have been renamed.
    """
    if not retry.targets:
        return list(remaining), []
    named = {path.partition("/")[0] for path in retry.paths}  # "" stands for all targets
    known = named | retry.targets.keys()
    plans = [plan for plan in remaining if plan.host.name in known]
    warnings: list[NamedWarning] = []

    new = [plan.host.name for plan in remaining if plan.host.name not in known]
    if new:
        message = f"left out, as not part of run {retry.run_id}: use apply"
        warnings.append(Warn.TARGET_LEFT_OUT.saying(f"{first_few(new, _MAX_LISTED)}: {message}"))

    unfinished = [name for name, is_complete in retry.targets.items() if not is_complete]
    requested = [name for name in unfinished if "" in named or name in named]
    lost = [name for name in requested if name not in selected]
    if lost:
        message = (
            f"unfinished in run {retry.run_id}, but no longer among the playbook's targets: "
            "restore the inventory and targets, or use apply"
        )
        warnings.append(Warn.TARGET_LEFT_OUT.saying(f"{first_few(lost, _MAX_LISTED)}: {message}"))
        may_be_renamed = new and set(lost).intersection(retry.unproven)
        if not plans or may_be_renamed:
            raise ConfigError(warnings)
    return plans, warnings


def renamed_tasks(remaining: Sequence[TargetPlan], retry: Retry) -> list[NamedWarning]:
    """Warn if completed tasks are gone and new ones will run, since they may be the same."""
    planned, gone, new = set(retry.planned), set[str](), set[str]()
    for plan in remaining:
        keys = {task.key for task in plan.tasks}
        if missing := set(retry.done.get(plan.host.name, ())) - keys - plan.left_out_by_retry:
            gone |= missing
            new |= keys - planned
    if not new:
        return []
    message = (
        f"completed, but no longer in the playbook: {first_few(sorted(gone), _MAX_LISTED)}; "
        f"new tasks run even if they were only renamed: {first_few(sorted(new), _MAX_LISTED)}"
    )
    return [Warn.RETRY_DIFFERS.saying(message)]


def with_watched_targets(
    remaining: Sequence[TargetPlan], plans: Sequence[TargetPlan], retry: Retry
) -> list[TargetPlan]:
    """Add the health checks of the targets that have passed a wave, if the rollout goes on."""
    if not remaining:
        return []
    by_name = {plan.host.name: plan for plan in remaining}
    for plan in plans:
        name = plan.host.name
        if plan.checks and name in retry.passed and any(covers(path, name) for path in retry.paths):
            watched = msgspec.structs.replace(
                plan,
                tasks=[],
                earlier_statuses=retry.statuses.get(name, {}),
                left_out_by_retry=frozenset(task.key for task in plan.tasks),
            )
            by_name.setdefault(name, watched)
    return [by_name[plan.host.name] for plan in plans if plan.host.name in by_name]


def _all_tasks(plans: Sequence[TargetPlan]) -> list[TaskSpec]:
    lists = {id(plan.tasks): plan.tasks for plan in plans}  # most targets share one
    return list({task.key: task for tasks in lists.values() for task in tasks}.values())


def _ambiguous_keys(plans: Sequence[TargetPlan], retry: Retry) -> Iterator[str]:
    """Yield an error for each name that more or fewer tasks share than in the earlier run.

    Tasks that share a name, or have none, are numbered by their position. Adding or removing one
    shifts the numbers in their keys, and the retry refuses to guess which task is which.
    """
    tasks = _all_tasks(plans) if retry.planned else []
    named = [(step.key, step.name) for step in (*tasks, *actions_of(tasks))]
    slugs = {(*key.rpartition("/")[:2], slug(name)) for key, name in named}

    def unnumbered(key: str) -> str:
        """Remove the number from each part of a key, unless it is part of the step's name."""
        parent, slash, leaf = key.rpartition("/")
        prefix = unnumbered(parent) if parent else ""
        is_literal = (parent, slash, leaf) in slugs
        return prefix + slash + (leaf if is_literal else re.sub(r"-\d+$", "", leaf))

    current = Counter(unnumbered(task.key) for task in tasks)
    before = Counter(map(unnumbered, retry.planned))
    for name in sorted({unnumbered(key) for keys in retry.done.values() for key in keys}):
        if current[name] and current[name] != before[name] and max(current[name], before[name]) > 1:
            yield (
                f"run {retry.run_id} had {before[name]} tasks called {name!r}, and now there are "
                f"{current[name]}: cannot tell which are done; rename the new ones, or use apply"
            )


def _resolve_path(plans: Sequence[TargetPlan], path: str) -> list[str]:
    """Resolve a task's name or id to paths of keys. Without a target, match on all targets."""
    target, slash, name = path.partition("/")
    names = {plan.host.name for plan in plans}
    if not path or (target in names and not slash):
        return [path]
    if target not in names:
        target, name = "", path
    matches = [
        f"{plan.host.name}/{step.key}"
        for plan in plans
        if target in ("", plan.host.name)
        for step in (*plan.tasks, *actions_of(plan.tasks))
        if name in (step.key, step.name, getattr(step, "id", ""))
    ]
    return list(dict.fromkeys(matches)) or [path]


def _path_error(plans: Sequence[TargetPlan], path: str) -> str:
    """Return the error for a path that matches no target or task, or an empty string."""
    target, _, key = path.partition("/")
    plan = next((plan for plan in plans if plan.host.name == target), None)
    if not path:
        return ""
    if plan is None:
        names = [plan.host.name for plan in plans]
        named = [*names, *(task.name for task in _all_tasks(plans))]
        hint = did_you_mean(target, named) or f"; valid names: {first_few(named, _MAX_LISTED)}"
        return f"--only {path}: the run has no target or task {target!r}{hint}"
    keys = [task.key for task in plan.tasks]
    if key and not any(covers(key, task_key) for task_key in keys):
        hint = did_you_mean(key, keys) or f"; valid names: {first_few(keys, _MAX_LISTED)}"
        return f"--only {path}: {target} has no task {key!r}{hint}"
    return ""

"""Reduce a run's plans to the tasks that a retry has to run."""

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
        excluded = {*retry.done.get(name, ()), *plan.skipped_by_tag}
        statuses = retry.statuses.get(name, {})
        # Output is not stored, so these run again if a remaining task reads their result.
        repeatable = {
            task.key
            for task in plan.tasks
            if task.read_only and not task.on_change and statuses.get(task.key) in ("ok", "ignored")
        }
        selected: set[str] = set()
        for task in reversed(plan.tasks):  # dependencies precede their dependents
            requested = any(covers(path, f"{name}/{task.key}") for path in retry.paths)
            if task.key not in excluded and (requested or task.key in selected):
                selected |= {task.key, *task.depends_on}
                excluded -= repeatable.intersection(task.reads)
        keys = _with_always_tasks(plan, selected - excluded)
        tasks = [task for task in plan.tasks if task.key in keys]
        is_requested = any(covers(path, name) for path in retry.paths)
        is_in_doubt = name in retry.unproven or not retry.targets.get(name)
        if tasks or (plan.health and is_requested and is_in_doubt):
            # Completed tasks matter only if further tasks or a proof will rest on them.
            is_continued = bool(tasks) or name in retry.unproven
            narrowed.append(
                msgspec.structs.replace(
                    plan,
                    tasks=tasks,
                    unfinished=retry.unfinished.get(name, {}),
                    earlier_statuses=statuses,
                    completed=list(_completed_tasks(plan, keys, retry)) if is_continued else [],
                    left_out_by_retry=frozenset(task.key for task in plan.tasks) - keys,
                    earlier_readings=retry.readings.get(name, {}),
                    changed_items=retry.changed_items.get(name, {}),
                )
            )
    return narrowed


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
    named = {path.partition("/")[0] for path in retry.paths}
    known = named | retry.targets.keys()
    plans = [plan for plan in remaining if plan.host.name in known]
    warnings: list[NamedWarning] = []
    if new := [plan.host.name for plan in remaining if plan.host.name not in known]:
        message = f"left out, as not part of run {retry.run_id}: use apply"
        warnings.append(Warn.TARGET_LEFT_OUT.saying(f"{first_few(new, _MAX_LISTED)}: {message}"))
    unfinished = (name for name, is_complete in retry.targets.items() if not is_complete)
    if lost := [name for name in unfinished if name not in selected and named & {"", name}]:
        message = (
            f"unfinished in run {retry.run_id}, but no longer among the playbook's targets: "
            "restore the inventory and targets, or use apply"
        )
        warnings.append(Warn.TARGET_LEFT_OUT.saying(f"{first_few(lost, _MAX_LISTED)}: {message}"))
        if not plans or (new and set(lost).intersection(retry.unproven)):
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
        if plan.health and name in retry.passed and any(covers(path, name) for path in retry.paths):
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
    """Yield an error for each name shared by more or fewer tasks than before: keys have shifted.

    Tasks that share a name, or have none, are identified by their position. If one of them was
    added or removed, the retry refuses to guess which is which.
    """
    tasks = _all_tasks(plans) if retry.planned else []
    named = [(step.key, step.name) for step in (*tasks, *actions_of(tasks))]
    slugs = {(*key.rpartition("/")[:2], slug(name)) for key, name in named}

    def unnumbered(key: str) -> str:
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

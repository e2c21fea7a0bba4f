"""Find out whether a playbook does on a target all that one of its imports would do alone.

It does if it has each task and health check of the import, from the same place in one file, with
the same defaults, variables and plugin config. Any difference means that both have to be checked.

An imported playbook is normally watched through the playbook that imports it. It is also checked
alone if the user has run it alone, and the importer gives it other variables or defaults, or cannot
check all of it. Its alerts stay open while a watched playbook imports it unchanged.
"""

from __future__ import annotations

from collections.abc import Hashable, Mapping

from msgspec.structs import replace

from preflight.history.target_history import TargetHistory
from preflight.plan.planner import SERVICES_CHECK
from preflight.project.playbook.model import TaskSpec
from preflight.status.playbooks import BrokenPlaybook, LoadedPlaybook
from preflight.watch.observation import health_causes, task_cause


def import_count(playbook: LoadedPlaybook | BrokenPlaybook) -> int:
    return len(playbook.imported_files) if isinstance(playbook, LoadedPlaybook) else 0


def needs_own_run(playbook: LoadedPlaybook, target: str, history: TargetHistory) -> bool:
    """Return whether the status holds a result that no run of an importer would replace."""
    health = history.health.get(playbook.name)
    checks = {check.key for check in playbook.plans[target].checks}
    if health is not None and not checks.issuperset(health.check_keys or ()):
        return True
    attempt = history.read_ledger().attempts.get(playbook.name)
    return attempt is not None and attempt.status == "refused"


def causes_in(
    playbook: LoadedPlaybook, importer: LoadedPlaybook, target: str
) -> dict[str, str] | None:
    """Map a playbook's causes to those of ``importer``. Return ``None`` unless it has them all."""
    keys = _keys_in(playbook, importer, target)
    if keys is None:
        return None
    ours, theirs = playbook.plans[target], importer.plans[target]
    causes = {playbook.name: importer.name}
    for task in ours.tasks:
        causes[task_cause(playbook.name, task.key)] = task_cause(importer.name, keys[task.key])
    if ours.service_tasks and not theirs.service_tasks:
        return None
    keys[SERVICES_CHECK.key] = SERVICES_CHECK.key
    their_checks = health_causes(importer.name, theirs.checks)
    for key, paths in health_causes(playbook.name, ours.checks).items():
        causes |= dict.fromkeys(paths, their_checks[keys[key]][0])
    return causes


def _keys_in(
    playbook: LoadedPlaybook, importer: LoadedPlaybook, target: str
) -> dict[str, str] | None:
    ours, theirs = playbook.plans.get(target), importer.plans.get(target)
    if playbook.file not in importer.imported_files or ours is None or theirs is None:
        return None
    if ours.vars != theirs.vars:
        return None
    our_tasks, their_tasks = _by_place(playbook, target), _by_place(importer, target)
    if not our_tasks.keys() <= their_tasks.keys():
        return None
    keys = {task.key: their_tasks[place].key for place, task in our_tasks.items()}
    our_plugins = playbook.prepared.playbook.plugins
    their_plugins = importer.prepared.playbook.plugins
    for place, task in our_tasks.items():
        if our_plugins.get(task.module) != their_plugins.get(task.module):
            return None
        if not _is_same(task, their_tasks[place], keys):
            return None
    return keys


def _by_place(playbook: LoadedPlaybook, target: str) -> dict[Hashable, TaskSpec]:
    """Return the tasks by where they are written. Those on one line are told apart by order."""
    plan = playbook.plans[target]
    tasks: dict[Hashable, TaskSpec] = {}
    for task in (*plan.tasks, *plan.health):
        lines = playbook.locations[task.key]
        position = 0
        while (lines, task.is_health, position) in tasks:
            position += 1
        tasks[lines, task.is_health, position] = task
    return tasks


def _is_same(ours: TaskSpec, theirs: TaskSpec, keys: Mapping[str, str]) -> bool:
    """Compare two tasks from the same place. ``keys`` maps our keys to theirs."""
    return theirs == replace(
        ours,
        key=theirs.key,
        action=theirs.action,
        file=theirs.file,
        depends_on=[keys.get(key, "") for key in ours.depends_on],
        on_change=[keys.get(key, "") for key in ours.on_change],
        reads={keys.get(key, ""): name for key, name in ours.reads.items()},
    )

"""Find out whether a playbook does on a target all that one of its imports would do alone.

It does if it has each task and health check of the import, from the same place in one file, with
the same defaults, variables and plugin config. Any difference means that both have to be checked.
"""

from __future__ import annotations

import os
from collections.abc import Hashable, Mapping

from msgspec.structs import replace

from preflight.engine.preparation import Prepared
from preflight.history.target_history import TargetHistory
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import TaskSpec
from preflight.watch.observation import health_causes, task_cause


class Watched:
    """A playbook with its plans. ``name`` is its path in the project."""

    def __init__(self, name: str, prepared: Prepared) -> None:
        self.name = name
        self._plugins = prepared.playbook.plugins
        self._plans = {plan.host.name: plan for plan in prepared.plans}
        files = prepared.playbook.files
        *self._imported_files, self._file = (os.path.realpath(file.path) for file in files)
        steps = (step for task in prepared.playbook.tasks for step in (task, *task.actions))
        self._real_paths = {path: os.path.realpath(path) for path in {step.file for step in steps}}

    def needs_own_run(self, target: str, history: TargetHistory) -> bool:
        """Return whether the status holds a result that no run of an importer would replace."""
        health = history.health.get(self.name)
        checks = {check.key for check in self._plans[target].health}
        if health is not None and not checks.issuperset(health.check_keys or ()):
            return True
        attempt = history.read_ledger().attempts.get(self.name)
        return attempt is not None and attempt.status == "refused"

    def causes_in(self, importer: Watched, target: str) -> dict[str, str] | None:
        """Map our causes to those of ``importer``. Return ``None`` unless it has them all."""
        keys = self._keys_in(importer, target)
        if keys is None:
            return None
        ours, theirs = self._plans[target], importer._plans[target]
        causes = {self.name: importer.name}
        for task in ours.tasks:
            causes[task_cause(self.name, task.key)] = task_cause(importer.name, keys[task.key])
        their_checks = health_causes(importer.name, theirs.health)
        for key, paths in health_causes(self.name, ours.health).items():
            causes |= dict.fromkeys(paths, their_checks[keys[key]][0])
        return causes

    def _keys_in(self, importer: Watched, target: str) -> dict[str, str] | None:
        ours, theirs = self._plans.get(target), importer._plans.get(target)
        if self._file not in importer._imported_files or ours is None or theirs is None:
            return None
        if ours.vars != theirs.vars:
            return None
        our_tasks, their_tasks = self._by_place(ours), importer._by_place(theirs)
        if not our_tasks.keys() <= their_tasks.keys():
            return None
        keys = {task.key: their_tasks[place].key for place, task in our_tasks.items()}
        for place, task in our_tasks.items():
            if self._plugins.get(task.module) != importer._plugins.get(task.module):
                return None
            if not _is_same(task, their_tasks[place], keys):
                return None
        return keys

    def _by_place(self, plan: TargetPlan) -> dict[Hashable, TaskSpec]:
        """Return the tasks by where they are written. Those on one line are told apart by order."""
        tasks: dict[Hashable, TaskSpec] = {}
        for task in (*plan.tasks, *plan.health):
            lines = tuple(
                (self._real_paths[step.file], step.line) for step in (task, *task.actions)
            )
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

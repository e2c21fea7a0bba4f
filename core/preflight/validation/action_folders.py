"""Have the built-in actions judge the names of the files in the folders that they copy."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path

from preflight.builtin_actions import rules_of
from preflight.errors import ModuleError
from preflight.plan.action_calls import calls_of_each
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import resolve_source
from preflight.transfers.excludes import Excludes
from preflight.transfers.source_folder import walk_source
from preflight.warnings import NamedWarning


def folder_warnings(playbook: Path, plans: Sequence[TargetPlan]) -> Iterator[NamedWarning]:
    """Only for ``validate``. In a run the task itself warns, so an error stops no other machine."""
    uses = {
        (task.key, folder): (call.action, task, rules.judge_names)
        for _, calls in calls_of_each(plans)
        for call in calls
        for dest, rules in rules_of(call.ref).folders.items()
        if rules.judge_names and (folder := rules.source(call))
        for task in call.tasks
        if task.params.get("dest") == dest
    }
    for (_, folder), (action, task, judge_names) in uses.items():
        root = resolve_source(folder, task.folders(playbook))
        with suppress(OSError, ModuleError):  # a missing or unreadable folder has its own message
            entries = walk_source(str(root), Excludes([]), is_build=False)
            names = [name for name, _, _ in entries if (root / name).is_file()]
            yield from map(action.warning, judge_names(folder, names))

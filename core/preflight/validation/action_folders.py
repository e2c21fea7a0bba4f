"""Have the built-in actions judge the names of the files in the folders that they copy."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path

from preflight.action_rules import Folder
from preflight.builtin_actions import rules_of
from preflight.errors import ModuleError
from preflight.parsing.nested import texts_in
from preflight.plan.action_calls import Call, calls_of_each
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import resolve_source
from preflight.transfers.excludes import Excludes
from preflight.transfers.source_folder import walk_source
from preflight.warnings import NamedWarning


def folder_warnings(playbook: Path, plans: Sequence[TargetPlan]) -> Iterator[NamedWarning]:
    """Only for ``validate``. In a run the task itself warns, so an error stops no other machine."""
    uses = {
        (task.key, folder, on): (call.action, task, rules.judge_names)
        for _, calls in calls_of_each(plans)
        for call in calls
        for dest, rules in rules_of(call.ref).folders.items()
        if rules.judge_names and rules.places
        for folder in rules.places(rules.source(call)).values()
        if (on := _switched_on(call, rules.switches)) is not None
        for task in call.tasks
        if task.params.get("dest") == dest
    }
    for (_, folder, on), (action, task, judge_names) in uses.items():
        root = resolve_source(folder, task.folders(playbook))
        with suppress(OSError, ModuleError):  # a missing or unreadable folder has its own message
            entries = walk_source(
                str(root), Excludes(texts_in(task.params.get("exclude"))), is_build=False
            )
            names = [name for name, _, _ in entries if (root / name).is_file()]
            yield from map(action.warning, judge_names(Folder(folder, names, on)))


def _switched_on(call: Call, switches: Sequence[str]) -> frozenset[str] | None:
    """Return ``None`` if only a run can know, or if a value is bad, which has its own message."""
    given = {name: call.given[name] for name in switches if name in call.given}
    if all(each.is_known for each in given.values()):
        with suppress(ValueError):
            coerce = call.action.inputs.coerce
            return frozenset(name for name, each in given.items() if coerce(name, each.value))
    return None

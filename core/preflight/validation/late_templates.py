"""Judge a template file whose name only the run knows, as validation judges all others."""

from __future__ import annotations

from collections.abc import Collection, Iterator

import msgspec

from preflight.plan.planner import TargetPlan
from preflight.plan.task_reads import TaskReads
from preflight.project.inventory.loader import Project
from preflight.project.playbook.model import Playbook, TaskSpec
from preflight.project.playbook.task_texts import all_texts
from preflight.validation.lint import secrets_as_text
from preflight.validation.misused_names import group_mistakes, version_mistakes
from preflight.validation.silent_mistakes import MistakeFinder, quoted_numbers
from preflight.warnings import NamedWarning


class LateTemplates(msgspec.Struct, frozen=True, kw_only=True):
    """What the guards need to know of the project. Workers get it, so it holds only names."""

    tasks: frozenset[str]
    own_facts: frozenset[str]
    groups: frozenset[str] | None  # a bundle knows only those of its own host
    secrets: frozenset[str]
    quoted_numbers: frozenset[tuple[object, str]]

    def mistakes(self, task: TaskSpec, file: str, plan: TargetPlan) -> Iterator[NamedWarning]:
        """Yield the certain mistakes in the text of a file. ``plan`` has the task's variables."""
        text = all_texts(task, None, [file])[-1]
        finder = MistakeFinder(self.own_facts, [plan], lambda: self.quoted_numbers)
        found = [mistake.warning for mistake in finder.mistakes(text)]
        found += version_mistakes(text, task)
        found += secrets_as_text([text], self.secrets)
        if self.groups is not None:
            is_own = "group_names" in plan.vars
            found += group_mistakes(text, task, self.groups, with_group_names=not is_own)
        return (warning for warning in found if not warning.is_advisory)


def late_templates(
    playbook: Playbook,
    project: Project,
    reads: TaskReads,
    *,
    secrets: Collection[str],
    is_bundle: bool,
) -> LateTemplates | None:
    """Return the guards for a run, unless all its template files are known before it."""
    tasks = frozenset(
        task.key
        for task in playbook.tasks
        if not (task.builtin_action or all(it.is_complete for it in reads.on_any_target(task)))
    )
    if not tasks:
        return None
    return LateTemplates(
        tasks=tasks,
        own_facts=frozenset(project.facts),
        groups=None if is_bundle else frozenset(project.groups),
        secrets=frozenset(secrets),
        quoted_numbers=frozenset(quoted_numbers(playbook, project)),
    )

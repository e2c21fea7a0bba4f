"""Apply a guard that judges single texts to everything that a playbook's tasks read."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence

from preflight.parsing.nested import texts_in
from preflight.plan.planner import TargetPlan
from preflight.plan.task_reads import TaskReads
from preflight.project.playbook.model import Playbook, TaskSpec
from preflight.project.playbook.task_texts import Text
from preflight.validation.selected import about_variable
from preflight.warnings import NamedWarning

Guard = Callable[[Text, TaskSpec | None], Iterable[NamedWarning]]
"""Judges a text of a task, or without a task the value of a variable."""


def in_every_text(
    guard: Guard, playbook: Playbook, plans: Sequence[TargetPlan], reads: TaskReads
) -> Iterator[NamedWarning]:
    """Yield the guard's warnings about the tasks' texts and the playbook's variables."""
    for task in playbook.tasks:
        for text in reads.texts(task):
            yield from map(task.warning, guard(text, task))
    for name, value in playbook.vars.items():
        for text in texts_in(value):
            for warning in guard(Text(text), None):
                yield about_variable(warning, name, playbook, plans, key="vars")

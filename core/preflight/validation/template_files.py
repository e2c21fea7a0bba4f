"""Validate ``content_template`` files before any target is contacted."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from preflight.errors import Problem
from preflight.plan.planner import TargetPlan
from preflight.plan.task_reads import TaskReads
from preflight.plan.template_files import TemplateFile, Use, distinct
from preflight.project.playbook.model import Playbook, TaskSpec
from preflight.project.playbook.task_texts import has_computed_template
from preflight.templating.template import check_template_file
from preflight.validation.builtin_names import shared_names


def template_problems(
    playbook: Playbook,
    plans: Sequence[TargetPlan],
    reads: TaskReads,
    use: Use,
    *,
    on_all: bool = False,
) -> Iterator[Problem]:
    """Report syntax errors and unknown facts in the template files that have this ``use``.

    With ``on_all``, a file counts only if all targets that have its task render it.
    """
    files = [
        (task, file)
        for task in playbook.tasks
        for file in _files_of_run(task, plans, reads, on_all=on_all)
        if file.use == use
    ]
    own = shared_names(playbook, plans) if files else frozenset[str]()
    for task, file in files:
        line, message = check_template_file(file.text, task.item_names, own)
        if message:
            yield Problem(message, file=str(file.path), line=line)


def _files_of_run(
    task: TaskSpec, plans: Sequence[TargetPlan], reads: TaskReads, *, on_all: bool
) -> list[TemplateFile]:
    if has_computed_template(task) and any(task.key in plan.skipped_by_tag for plan in plans):
        return []
    each = [files.rendered for files in reads.on_any_target(task)]
    if on_all and each:
        return [file for file in each[0] if all(file in others for others in each)]
    return distinct([file for files in each for file in files])

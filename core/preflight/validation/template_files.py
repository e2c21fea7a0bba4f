"""Validate ``content_template`` files before any target is contacted."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from preflight.errors import Problem
from preflight.plan.offline import OfflineRenderer
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import Playbook, TaskSpec
from preflight.project.playbook.task_texts import read_template
from preflight.templating.template import check_template_file, has_template, required_vars
from preflight.validation.builtin_names import shared_names
from preflight.validation.named_sources import source_items

_PARAM = "content_template"


class TemplateFile(NamedTuple):
    """A template file, the loop variables in scope, and the variables that it requires.

    If a template gives its name and the run may do without it, its faults are only warnings.
    """

    path: Path
    text: str
    names: tuple[str, ...]
    needs: frozenset[tuple[str, ...]]
    only_warns: bool
    shared_names: frozenset[str] = frozenset()

    def problem(self, message: str, line: int) -> Problem:
        """Return a problem located at ``line`` of this file."""
        return Problem(message, file=str(self.path), line=line)

    def line_of(self, name: str) -> int:
        """Return the number of the first line that contains ``name``, or 0."""
        before, match, _ = self.text.partition(name)
        return before.count("\n") + 1 if match else 0


TemplateFiles = Mapping[str, Sequence[TemplateFile]]
"""The template files of each task, by its key. A loop may have several."""


def template_files(playbook: Playbook, plans: Sequence[TargetPlan]) -> TemplateFiles:
    """Return the readable template files whose names are the same for all targets."""
    tasks = [task for task in playbook.tasks if _PARAM in task.params]
    named = {task.key: task for task in tasks if has_template(task.params[_PARAM])}
    files = {task.key: _read([(task, False)], playbook) for task in tasks}
    if named:
        renderer = OfflineRenderer.shared_by(plans)
        running = {task.key for plan in plans for task in plan.tasks_of_run}
        for key in running & named.keys():
            items = source_items(named[key], [_PARAM], renderer)
            files[key] = _read([(item.task, not item.is_certain) for item in items], playbook)
    own = shared_names(playbook, plans) if files else frozenset[str]()
    return {key: [each._replace(shared_names=own) for each in files[key]] for key in files}


def _read(readers: Sequence[tuple[TaskSpec, bool]], playbook: Playbook) -> list[TemplateFile]:
    """Read the file of each task, which is paired with its ``only_warns``."""
    files: dict[Path, TemplateFile] = {}
    for task, only_warns in readers:
        if template := read_template(task, playbook):
            path, text = template
            if path not in files or not only_warns:
                needs = required_vars(text, names=task.item_names, file=True)
                files[path] = TemplateFile(path, text, task.item_names, needs, only_warns)
    return list(files.values())


def selected_files(files: TemplateFiles, *, only_warns: bool) -> TemplateFiles:
    """Return the files whose faults are warnings, or those whose faults are errors."""
    return {key: [f for f in group if f.only_warns == only_warns] for key, group in files.items()}


def template_problems(files: TemplateFiles) -> Iterator[Problem]:
    """Report syntax errors and unknown facts in template files."""
    for file in (file for group in files.values() for file in group):
        line, message = check_template_file(file.text, file.names, file.shared_names)
        if message:
            yield file.problem(message, line)

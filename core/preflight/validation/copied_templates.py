"""Warn about a role's template that ``file`` would copy unrendered.

Ansible's ``template`` names its file in ``src``. With a bare name, our ``src`` does not find it,
which is an error. With ``templates/NAME`` it does, and that may be meant.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Sequence
from pathlib import Path

from preflight.module_support.effects import is_absent
from preflight.modules import BUILTINS
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import Playbook, TaskSpec, resolve_source
from preflight.project.playbook.roles import every_value
from preflight.project.playbook.task_texts import Text, read_template_file
from preflight.project.playbook.used_vars import mentioned_names
from preflight.system.patterns import lazy_pattern
from preflight.validation.named_sources import source_names
from preflight.warnings import NamedWarning, Warn

_TEMPLATE_SYNTAX = re.compile(r"\{\{|\{%|#\}")  # "{#" is also in the shell's ${#name}
_BUILTIN_NAME = lazy_pattern(r"\{\{-?\s*(ansible_|inventory_hostname|facts\.|target\.|secret\()")


def copied_templates(playbook: Playbook, plans: Sequence[TargetPlan]) -> Iterator[NamedWarning]:
    """Warn about each ``src`` that is in the ``templates`` of a role and has template syntax."""
    for task in playbook.tasks:
        can_render = task.module in BUILTINS and BUILTINS[task.module].sources.templates
        if not can_render or "src" not in task.params or is_absent(task.params):
            continue
        if not (folders := _template_folders(task)):
            continue
        for name in source_names(task, "src", plans):
            path = Path(os.path.abspath(resolve_source(name, task.folders(playbook.path))))
            if any(map(path.is_relative_to, folders)) and (text := _text_with_syntax(path)):
                yield task.warning(
                    Warn.TEMPLATE_NOT_RENDERED.saying(
                        f"{name} is a template of the role, but src copies it unrendered: write "
                        "content_template instead of src, or add "
                        "`ignore_warnings: [template_not_rendered]` to copy it as it is",
                        is_advisory=path.suffix != ".j2" and not _reads_ours(text, task, plans),
                    )
                )


def _reads_ours(text: str, task: TaskSpec, plans: Sequence[TargetPlan]) -> bool:
    """Return whether a text reads a name that the task has. Other programs have templates too."""
    ours = {*every_value({}, [task]), *task.item_names}
    ours.update(*(plan.vars for plan in plans), *(each.inputs.known for each in task.actions))
    read = mentioned_names({}, [Text(text, file=True)]) or ()
    return not ours.isdisjoint(read) or bool(_BUILTIN_NAME.search(text))


def _template_folders(task: TaskSpec) -> list[Path]:
    """Return the ``templates`` of the roles around a task."""
    files = (each.file for each in (task, *task.actions))  # each is in the action that follows it
    return [
        Path(os.path.abspath(file.parent / "templates"))
        for file, action in zip(files, task.actions, strict=False)
        if action.in_roles
    ]


def _text_with_syntax(path: Path) -> str:
    """Return a file's text if it looks like a template, and otherwise an empty string."""
    text = read_template_file(path) or ""
    return text if "\0" not in text and _TEMPLATE_SYNTAX.search(text) else ""

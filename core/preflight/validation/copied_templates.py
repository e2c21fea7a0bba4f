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
from preflight.parsing.text_file import decode, read_limited
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import Playbook, TaskSpec, resolve_source
from preflight.validation.named_sources import source_names
from preflight.warnings import NamedWarning, Warn

_TEMPLATE_SYNTAX = re.compile(r"\{\{|\{%|#\}")  # "{#" is also in the shell's ${#name}


def copied_templates(playbook: Playbook, plans: Sequence[TargetPlan]) -> Iterator[NamedWarning]:
    """Warn about each ``src`` that is in the ``templates`` of a role and has template syntax."""
    for task in playbook.tasks:
        can_render = task.module in BUILTINS and BUILTINS[task.module].templates
        if not can_render or "src" not in task.params or is_absent(task.params):
            continue
        if not (folders := _template_folders(task)):
            continue
        for name in source_names(task, "src", plans):
            path = Path(os.path.abspath(resolve_source(name, task.folders(playbook.path))))
            if any(map(path.is_relative_to, folders)) and _has_syntax(path):
                yield task.warning(
                    Warn.TEMPLATE_NOT_RENDERED.saying(
                        f"{name} is a template of the role, but src copies it unrendered: write "
                        "content_template instead of src, or add "
                        "`ignore_warnings: [template_not_rendered]` to copy it as it is"
                    )
                )


def _template_folders(task: TaskSpec) -> list[Path]:
    """Return the ``templates`` of the roles around a task."""
    files = (each.file for each in (task, *task.actions))  # each is in the action that follows it
    return [
        Path(os.path.abspath(file.parent / "templates"))
        for file, action in zip(files, task.actions, strict=False)
        if action.in_roles
    ]


def _has_syntax(path: Path) -> bool:
    try:
        text = decode(read_limited(path))
    except (OSError, ValueError):  # content_template could not read it either
        return False
    return "\0" not in text and bool(_TEMPLATE_SYNTAX.search(text))

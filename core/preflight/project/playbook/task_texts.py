"""Collect all strings of a task, so that they can be searched for variable and secret names."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path

from preflight.parsing.text_file import decode, read_limited
from preflight.project.playbook.model import TaskSpec
from preflight.system import packed
from preflight.templating.scope import has_template

TEMPLATE_PARAM = "content_template"


def has_computed_template(task: TaskSpec) -> bool:
    """Return whether the name of the task's template file is a template itself."""
    return TEMPLATE_PARAM in task.params and has_template(task.params[TEMPLATE_PARAM])


def read_template_file(path: Path) -> str | None:
    """Return the text of a template file, or ``None`` if it cannot be read."""
    with suppress(OSError, ValueError):
        if packed.isfile(path):  # reading a pipe would block
            return decode(read_limited(path))
    return None

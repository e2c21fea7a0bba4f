"""Collect all strings of a task, so that they can be searched for variable and secret names."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path

from preflight.parsing.nested import texts_in
from preflight.parsing.text_file import decode, read_limited
from preflight.project.playbook.model import Playbook, TaskSpec, resolve_source
from preflight.project.playbook.roles import every_value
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


class TaskTexts:
    """A cache of each task's strings, shared by all targets."""

    def __init__(self, playbook: Playbook) -> None:
        self._playbook = playbook
        self._cache: dict[int, str] = {}
        self._role_values = every_value({}, playbook.tasks)

    def of(self, task: TaskSpec) -> str:
        """Return the task's strings and its template file, joined by newlines."""
        if id(task) not in self._cache:
            inputs = [[action.inputs.given, action.inputs.defaults] for action in task.actions]
            parts = [task.params, task.become, task.for_each, task.when, task.name, inputs]
            parts += task.result_conditions
            texts = [*texts_in(parts), *texts_in(self.config(task)), self.template(task)]
            self._cache[id(task)] = "\n".join(texts)
        return self._cache[id(task)]

    def with_role_values(self, variables: dict[str, object]) -> dict[str, object]:
        """Return a target's variables, with all possible values for each variable of a role."""
        values = {name: [variables.get(name), own] for name, own in self._role_values.items()}
        return variables | values if values else variables

    def config(self, task: TaskSpec) -> dict[str, object]:
        """Return the configuration of the task's plugin."""
        return self._playbook.plugins.get(task.module, {})

    def template(self, task: TaskSpec) -> str:
        """Return the text of the task's template file, or an empty string if it has none."""
        template = read_template(task, self._playbook)
        return template[1] if template else ""


def read_template(task: TaskSpec, playbook: Playbook) -> tuple[Path, str] | None:
    """Return the path and text of the task's ``content_template``, if it can be read."""
    return read_template_beside(task, playbook.path)


def read_template_beside(task: TaskSpec, playbook: Path) -> tuple[Path, str] | None:
    """Like :func:`read_template`, given only the playbook's path."""
    name = task.params.get("content_template")
    if not isinstance(name, str):
        return None
    path = resolve_source(name, task.folders(playbook))
    try:
        return path, decode(read_limited(path))
    except (OSError, ValueError):
        return None

"""A task has one name for all items of its loop, so the name cannot read the loop variable.

An ordinary variable may have the same name, so it is a mistake only where no such variable exists.
"""

from __future__ import annotations

from preflight.project.playbook.model import TaskSpec
from preflight.templating.template import required_vars


def item_paths_in_name(task: TaskSpec) -> frozenset[tuple[str, ...]]:
    """Return the key paths that the task's name requires and that start with its loop variable."""
    return frozenset(path for path in required_vars(task.name) if path[0] in task.item_names)


def item_in_name_message(task: TaskSpec) -> str:
    """Explain why the name cannot be rendered."""
    cause = "a loop variable does not exist in the task's name"
    name = min(item_paths_in_name(task))[0]
    return f"{name} is not available here: {cause}, so remove it there"

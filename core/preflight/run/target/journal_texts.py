"""Choose what a target's journal says about a run: names as they were written, and no values."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from msgspec.structs import replace

from preflight.notes.storage import JournalEntry, JournalTask
from preflight.project.playbook.model import TaskSpec
from preflight.project.playbook.program_names import program_of
from preflight.project.playbook.task_keys import (
    POWERSHELL_COMMAND_ID,
    SH_COMMAND_ID,
    USER_GUARD_NAME,
)
from preflight.run.target.outcomes import Outcomes


def opening_entry(
    entry: JournalEntry, tasks: Sequence[TaskSpec], mask: Callable[[str], str]
) -> JournalEntry:
    """Add the program of a one-off command, whose task is named after the whole command line."""
    if entry.playbook or not tasks:
        return replace(entry, playbook=mask(entry.playbook))
    task = next((task for task in tasks if task.name != USER_GUARD_NAME), tasks[0])
    is_command = task.id in (SH_COMMAND_ID, POWERSHELL_COMMAND_ID)
    return replace(entry, program=program_of(mask(task.name)) if is_command else task.module)


def changed_tasks(
    entry: JournalEntry, tasks: Sequence[TaskSpec], outcomes: Outcomes, mask: Callable[[str], str]
) -> tuple[JournalTask, ...]:
    """Return the tasks that may have changed the target. A built-in action counts as one."""
    listed: dict[str, JournalTask] = {}
    for number, task in enumerate(tasks, 1):
        if (outcome := outcomes.touched.get(task.key)) is None:
            continue
        shown = task.builtin_action or task
        key, name = (shown.key, mask(shown.name)) if entry.playbook else ("command", "command")
        if entry.playbook and any(mask(it.name) != it.name for it in (*task.actions, task)):
            key = f"task-{number}"  # a key is made from the names, and cannot be masked
        if shown.key not in listed or outcome != "changed":
            listed[shown.key] = JournalTask(key, name, outcome)
    return tuple(listed.values())

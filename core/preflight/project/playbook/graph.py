"""Resolve the references between sibling tasks, and sort the tasks topologically."""

from __future__ import annotations

from collections.abc import Sequence

from preflight.parsing.suggest import did_you_mean
from preflight.project.playbook.model import TaskSpec


class TaskIndex:
    """Looks up sibling tasks by id or by unique name."""

    def __init__(self, tasks: Sequence[TaskSpec]) -> None:
        self._by_id = {task.id: task for task in reversed(tasks) if task.id}
        self._by_name: dict[str, list[TaskSpec]] = {}
        for task in tasks:
            self._by_name.setdefault(task.name, []).append(task)

    def resolve(self, reference: str, referrer: TaskSpec) -> str:
        """Return the key of the referenced task. Raises ``LookupError`` with a message."""
        if reference in self._by_id:
            return self._by_id[reference].key
        if reference not in self._by_name:
            hint = did_you_mean(reference, [*self._by_id, *self._by_name])
            raise LookupError(f"unknown task {reference!r}{hint}")
        if len(matches := self._by_name[reference]) > 1:
            locations = " and ".join(_location(match, referrer) for match in matches)
            raise LookupError(f"{reference!r} matches the tasks at {locations}: refer to one by id")
        return matches[0].key

    def id_conflict(self, task: TaskSpec) -> str:
        """Return an error message if an earlier task has the same id, else an empty string."""
        if (first := self._by_id.get(task.id, task)) is task:
            return ""
        return f"id {task.id!r} is already used at {_location(first, task)}: rename one"


def _location(task: TaskSpec, referrer: TaskSpec) -> str:
    return f"line {task.line}" if task.file == referrer.file else f"{task.file}:{task.line}"


def toposort(tasks: Sequence[TaskSpec]) -> tuple[list[TaskSpec], list[TaskSpec]]:
    """Return ``(sorted tasks, [])``, or ``([], cycle)`` if there is a dependency cycle.

    The file order is kept, except that dependencies move ahead of the first task that needs them.
    """
    indexes = {task.key: index for index, task in enumerate(tasks)}
    needs = [sorted({indexes[key] for key in task.depends_on if key in indexes}) for task in tasks]
    done: dict[int, None] = {}
    for index in range(len(tasks)):
        cycle = _visit(index, needs, done)
        if cycle:
            return [], [tasks[member] for member in cycle]
    return [tasks[member] for member in done], []


def _visit(first: int, needs: Sequence[Sequence[int]], done: dict[int, None]) -> list[int]:
    """Add ``first`` and its dependencies to ``done``, and return a cycle if there is one.

    The search is iterative because dependency chains can be long.
    """
    if first in done:
        return []
    path = {first: iter(needs[first])}
    while path:
        index = next(reversed(path))
        need = next(path[index], None)
        if need is None:
            done[index] = None
            del path[index]
        elif need in path:
            members = list(path)
            return members[members.index(need) :]
        elif need not in done:
            path[need] = iter(needs[need])
    return []

"""Qualify task names in reports with the names of their enclosing actions."""

from __future__ import annotations

from preflight.events import Event, TargetStarted, TaskStarted


class TaskNames:
    """An event sink that collects the names of tasks and actions."""

    def __init__(self) -> None:
        self._names: dict[tuple[str, str], str] = {}  # by target and key

    def __call__(self, event: Event) -> None:
        if isinstance(event, TargetStarted):
            steps = [*event.tasks, *event.actions]
            self._names |= {(event.target, step.key): step.name for step in steps}
        elif isinstance(event, TaskStarted):  # has the rendered name
            self._names[event.target, event.task] = event.name

    def of(self, event: Event, name: str = "") -> str:
        """Return the qualified name of an event's task. ``name`` overrides the last part."""
        key = event.task
        parents = (key[:index] for index, char in enumerate(key) if char == "/")
        names = [self._names.get((event.target, parent), "") for parent in parents]
        leaf = name or self._names.get((event.target, key), "")
        return ": ".join(filter(None, [*names, leaf]))

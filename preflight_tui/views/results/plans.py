"""Keep what each target has planned to do, and name its tasks."""

from __future__ import annotations

from hashlib import sha256

import msgspec

from preflight.events import Event, TargetStarted, TaskStarted


class Plan(msgspec.Struct, frozen=True):
    """The tasks of a target, by their keys."""

    tasks: list[str] = []
    names: dict[str, str] = {}
    """Of the tasks, and of the actions that contain them."""
    background: frozenset[str] = frozenset()
    has_own_checks: bool = False
    """Whether it has health checks other than those of services, which may not be watched."""


_NO_PLAN = Plan()


class Plans:
    """An event sink. Targets with the same tasks share one plan, which keeps a large run small."""

    def __init__(self) -> None:
        self._by_digest: dict[bytes, Plan] = {}
        self._by_target: dict[str, Plan] = {}
        self._rendered: dict[str, dict[str, str]] = {}  # names unlike the planned ones, by target

    def __call__(self, event: Event) -> None:
        if isinstance(event, TaskStarted):
            if event.name != self._own_name(event.target, event.task):
                self._rendered.setdefault(event.target, {})[event.task] = event.name
        elif isinstance(event, TargetStarted):
            planned = msgspec.json.encode((event.tasks, event.actions, event.health))
            digest = sha256(planned).digest()
            if digest not in self._by_digest:
                self._by_digest[digest] = _plan_of(event)
            self._by_target[event.target] = self._by_digest[digest]
            self._rendered.pop(event.target, None)

    def of(self, target: str) -> Plan:
        return self._by_target.get(target, _NO_PLAN)

    def task_name(self, event: Event, name: str = "") -> str:
        """Name an event's task after its enclosing actions. ``name`` overrides the last part."""
        key = event.task
        parents = (key[:index] for index, char in enumerate(key) if char == "/")
        names = [self._own_name(event.target, parent) for parent in parents]
        return ": ".join(filter(None, [*names, name or self._own_name(event.target, key)]))

    def _own_name(self, target: str, key: str) -> str:
        rendered = self._rendered.get(target, {})
        return rendered[key] if key in rendered else self.of(target).names.get(key, "")


def _plan_of(event: TargetStarted) -> Plan:
    return Plan(
        tasks=[task.key for task in event.tasks],
        names={step.key: step.name for step in (*event.tasks, *event.actions)},
        background=frozenset(task.key for task in event.tasks if task.background),
        has_own_checks=any(check.module != "service" for check in event.health),
    )

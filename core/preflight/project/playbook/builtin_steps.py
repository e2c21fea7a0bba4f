"""Relate stored task keys to today's built-in actions, whose steps differ between releases."""

from __future__ import annotations

from collections.abc import Iterable

import msgspec

from preflight.project.playbook.model import TaskSpec


class BuiltinSteps(msgspec.Struct, frozen=True):
    """The keys of a playbook's built-in actions, each with those of its steps."""

    by_action: dict[str, list[str]] = {}

    @classmethod
    def of(cls, tasks: Iterable[TaskSpec]) -> BuiltinSteps:
        by_action: dict[str, list[str]] = {}
        for task in tasks:
            if action := task.builtin_action:
                by_action.setdefault(action.key, []).append(task.key)
        return cls(by_action)

    def action_of(self, key: str) -> str:
        """Return the action of a step of any release, or "" for a task that the user wrote."""
        return next((action for action in self.by_action if key.startswith(f"{action}/")), "")

    def today(self, keys: Iterable[str]) -> frozenset[str]:
        """Replace each step that this release does not have with all steps of its action."""
        found = set[str]()
        for key in keys:
            steps = self.by_action.get(self.action_of(key), [key])
            found.update([key] if key in steps else steps)
        return frozenset(found)

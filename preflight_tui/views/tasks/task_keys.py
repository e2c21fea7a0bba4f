"""Read a task's place among the actions from its key."""

from __future__ import annotations

from collections.abc import Collection, Mapping

from preflight.events import PlannedAction


def enclosing_actions(key: str, actions: Collection[str]) -> list[str]:
    """Return the keys of the actions that contain a task, outermost first."""
    if not actions:
        return []
    ends = [index for index, char in enumerate(key) if char == "/"]
    return [key[:end] for end in ends if key[:end] in actions]


def builtin_action_of(key: str, actions: Mapping[str, PlannedAction]) -> str:
    """Return the key of the outermost built-in action that a task is a step of, or ""."""
    enclosing = enclosing_actions(key, actions)
    return next((each for each in enclosing if actions[each].uses.startswith("preflight/")), "")

"""Read a task's place among the actions from its key."""

from __future__ import annotations

from collections.abc import Collection


def enclosing_actions(key: str, actions: Collection[str]) -> list[str]:
    """Return the keys of the actions that contain a task, outermost first."""
    ends = [index for index, char in enumerate(key) if char == "/"]
    return [key[:end] for end in ends if key[:end] in actions]

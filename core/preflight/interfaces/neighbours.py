"""What a module can learn about the other tasks that use it on the same file."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

import msgspec

from preflight.project.playbook.model import TaskSpec


class Neighbour(NamedTuple):
    """A task or loop item of this playbook whose conditions hold, whatever its tags."""

    spec: TaskSpec
    args: Mapping[str, object]
    is_alternative: bool = False  # it has the name of the task that asks, and tags leave it out


class AppliedItem(msgspec.Struct, frozen=True, kw_only=True):
    """A task or loop item that another playbook has applied to the target, as it is today.

    ``args`` has the params as strings, or ``None`` for those that only a run can render.
    """

    playbook: str
    name: str
    args: dict[str, str | None]
    has_same_name: bool  # as the task that asks
    is_written_alike: bool  # its params equal those of the task that asks, before rendering
    is_latest: bool  # it has succeeded since the task that asks last did


def have_same_name(task: TaskSpec, other: TaskSpec) -> bool:
    """Compare the written names of two tasks, and of the steps that use their actions."""
    ours, theirs = ([step.name for step in (each, *each.actions)] for each in (task, other))
    is_unnamed = ours == [task.module]
    return ours == theirs and not is_unnamed


class Neighbours:
    """The neighbours of one task. This base class is for a task that has none."""

    def around(
        self, module: str, path: str, index: int
    ) -> tuple[Sequence[Neighbour], Sequence[Neighbour]]:
        """Return the items that change ``path`` before the task's item ``index``, and after it."""
        return (), ()

    async def in_other_playbooks(self) -> Sequence[AppliedItem]:
        """Return the items with the task's module that this playbook does not share."""
        return ()

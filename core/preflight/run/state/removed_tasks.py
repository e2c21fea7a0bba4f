"""Tell the tasks that have left a playbook from those that only have another key now.

Each stored task is paired with at most one of today's: first with one that is written the same,
whatever its name, then with one of the same key, and then with one of the same name and module.
Those that remain were removed.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Mapping
from typing import NamedTuple

from preflight.project.playbook.model import TaskSpec
from preflight.run.state.model import TaskState

_MAX_NAMED = 20


class _Task(NamedTuple):
    key: str
    name: str
    module: str
    definition: str


_LIKENESSES: tuple[Callable[[_Task], Hashable], ...] = (
    lambda task: (task.definition, task.key),  # so that equal tasks keep their own partners
    lambda task: task.definition,
    lambda task: task.key,
    lambda task: (task.name, task.module),
)


def removal_warnings(
    playbook: str,
    stored: Mapping[str, TaskState],
    tasks: Mapping[str, TaskSpec],
    definitions: Callable[[], Mapping[str, str]],
) -> list[str]:
    """Return a warning if a state is about to forget tasks that were removed from ``playbook``.

    ``definitions`` returns the digest of each of today's ``tasks`` as it is written, by key.
    """
    if stored.keys() <= tasks.keys():
        return []
    digests = definitions()
    today = [_Task(key, task.name, task.module, digests[key]) for key, task in tasks.items()]
    removed = [
        _Task(key, task.name, task.module, task.basis.task if task.basis else "")
        for key, task in stored.items()
    ]
    for likeness in _LIKENESSES:
        removed, today = _unpaired(removed, today, likeness)
    if not removed:
        return []
    names = ", ".join(repr(task.name) for task in removed[:_MAX_NAMED])
    if len(removed) > _MAX_NAMED:
        names += f" and {len(removed) - _MAX_NAMED} more"
    return [
        f"no longer in {playbook}: {names}. Removing a task does not undo its work, and this run "
        "forgets it: see 'preflight help go-back'"
    ]


def _unpaired(
    stored: list[_Task], today: list[_Task], likeness: Callable[[_Task], Hashable]
) -> tuple[list[_Task], list[_Task]]:
    """Pair the tasks that are alike, and return the others of both lists."""
    available: defaultdict[Hashable, list[_Task]] = defaultdict(list)
    for task in today:
        available[likeness(task)].append(task)
    unpaired: list[_Task] = []
    for task in stored:
        if partners := available[likeness(task)]:
            partners.pop()
        else:
            unpaired.append(task)
    return unpaired, [task for partners in available.values() for task in partners]

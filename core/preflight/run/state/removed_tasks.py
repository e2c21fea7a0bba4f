"""Tell the tasks that have left a playbook from those that only have another key now.

Each stored task is paired with at most one of today's: first with one that is written the same,
whatever its name, then with one of the same key, and then with one of the same name and module.
Those that remain were removed.

An imported playbook that was applied on its own has its own state. An apply of the importer forgets
the removed tasks there too.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from typing import NamedTuple

from preflight.project.playbook.model import TaskSpec
from preflight.run.state.model import TaskState
from preflight.run.state.other_playbooks import OtherState
from preflight.system.listing import first_few
from preflight.warnings import NamedWarning, Warn

_MAX_NAMED = 20


class _Task(NamedTuple):
    """``key`` is that in the playbook that is run. ``stored_key`` differs in an import's state."""

    key: str
    name: str
    module: str
    definition: str
    stored_key: str = ""


_LIKENESSES: tuple[Callable[[_Task], Hashable], ...] = (
    lambda task: (task.definition, task.key),  # so that equal tasks keep their own partners
    lambda task: task.definition,
    lambda task: task.key,
    lambda task: (task.name, task.module),
)


Definitions = Callable[[], Mapping[str, str]]
"""Returns the digest of each of today's tasks as it is written, by key."""


def removed_from_playbook(
    stored: Mapping[str, TaskState], tasks: Mapping[str, TaskSpec], definitions: Definitions
) -> dict[str, TaskState]:
    """Return the entries in a playbook's own state that are none of its ``tasks``."""
    if stored.keys() <= tasks.keys():
        return {}
    digests = definitions()
    today = [_Task(key, task.name, task.module, digests[key]) for key, task in tasks.items()]
    earlier = [
        _Task(key, task.name, task.module, _definition(task), key) for key, task in stored.items()
    ]
    return {key: stored[key] for key in _without_partner(earlier, today)}


def removed_from_import(
    other: OtherState, tasks: Mapping[str, TaskSpec], definitions: Definitions
) -> dict[str, TaskState]:
    """Return the entries in an import's state that are none of the importer's ``tasks``."""
    stored = other.state.tasks
    if all(key in other.task_keys for key in stored):
        return {}
    digests, imported = definitions(), set(other.our_keys.values())
    today: list[_Task] = []
    for key, task in tasks.items():
        # Only a name of its own shows that a task has moved to another file.
        may_be_from_import = key in imported or task.name != task.module
        name = qualified_name(key, task.name) if may_be_from_import else ""
        today.append(_Task(key, name, task.module, digests[key]))
    earlier: list[_Task] = []
    for key, task in stored.items():
        our_key, name = other.our_keys.get(key, ""), qualified_name(key, task.name)
        if our_key or key not in other.task_keys:  # else the importer leaves it out on this target
            earlier.append(_Task(our_key, name, task.module, _definition(task), key))
    return {key: stored[key] for key in _without_partner(earlier, today)}


def qualified_name(key: str, name: str) -> str:
    """Prefix a task's name with its enclosing actions, which often share task names."""
    actions, slash, _ = key.rpartition("/")
    return f"{actions}{slash}{name}"


def each_once(removed: Iterable[Mapping[str, TaskState]]) -> list[tuple[str, TaskState]]:
    """Join the removed tasks of several states, of which more than one may hold a task."""
    joined: list[tuple[str, TaskState]] = []
    for tasks in removed:
        known = {(qualified_name(key, task.name), task.module) for key, task in joined}
        for key, task in tasks.items():
            if (qualified_name(key, task.name), task.module) not in known:
                joined.append((key, task))
    return joined


def removal_warning(
    playbook: str, removed: Sequence[tuple[str, TaskState]], *, forgotten_by: str
) -> NamedWarning:
    names = first_few([repr(task.name) for _, task in removed], _MAX_NAMED)
    return Warn.TASK_REMOVED.saying(
        f"no longer in {playbook}: {names}. Removing a task does not undo its work, and "
        f"{forgotten_by} forgets it: see 'preflight help go-back'"
    )


def _definition(task: TaskState) -> str:
    return task.basis.task if task.basis else ""


def _without_partner(stored: list[_Task], today: list[_Task]) -> list[str]:
    """Return the keys under which the tasks that have no partner today are stored."""
    for likeness in _LIKENESSES:
        stored, today = _unpaired(stored, today, likeness)
    return [task.stored_key for task in stored]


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

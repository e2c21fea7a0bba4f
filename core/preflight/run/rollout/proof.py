"""Rule 2: each change goes to one target first.

A change consists of *parts*: the task itself, and the task with each of its values, loop items and
diffs, and with each health check of the target. The first target that makes a part *tries* it, and
proves it by passing its soak. Nobody else gets the part meanwhile. A value that only one target
has, such as its name, therefore delays no other.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import TypeAlias

from preflight.run.rollout.gate import TaskChange
from preflight.run.rollout.members import Member, Members, State
from preflight.run.rollout.versions import Versions

Part: TypeAlias = tuple[str, str]  # a task's key, and a digest or _ITSELF
_ITSELF = ""


class Proof:
    """Knows who has tried what. Unless it ``is_required``, every change counts as proved."""

    def __init__(self, members: Members, versions: Versions, *, is_required: bool) -> None:
        self._members = members
        self._versions = versions
        self._is_required = is_required
        self._first: dict[Part, Member] = {}
        self._tried: defaultdict[Member, set[Part]] = defaultdict(set)
        self._awaited: dict[Member, set[Part]] = {}
        self._proved: set[Part] = set()
        # Predicted for a target that then did not make them. If they still kept targets apart, a
        # handler that is never triggered would put each target into a round of its own.
        self._unlikely: set[Part] = set()

    def record(self, member: Member, changes: Iterable[TaskChange]) -> None:
        """Record the values of changes that a target has or needs."""
        self._versions.add_user(member, (digest for _, digest in _parts(member, changes)))

    def next_round(self, candidates: Sequence[Member]) -> list[Member]:
        """Return the candidates that may run together: one for each unproved part."""
        chosen: list[Member] = []
        taken: set[Part] = set()
        for member in candidates:
            predicted = _parts(member, member.first_check.needs) - self._unlikely
            parts = self._unproved(self._awaited.get(member, predicted))
            if taken.isdisjoint(parts) and self._is_free(parts, member):
                chosen.append(member)
                taken |= parts
        return chosen

    def claim(self, member: Member, change: TaskChange) -> bool:
        """Note that a target makes a change, or return False if another one is trying it."""
        parts = self._unproved(_parts(member, [change]))
        if not self._is_free(parts, member):
            self._awaited[member] = parts
            return False
        self._first |= dict.fromkeys(parts, member)
        self._tried[member] |= parts
        self._unlikely -= parts
        return True

    def passed(self, member: Member) -> None:
        self._proved |= self._tried[member]
        self._unlikely |= _parts(member, member.first_check.needs) - self._first.keys()

    def release_failed(self) -> None:
        """Let other targets try what the failed ones have not proved."""
        self._first = {
            part: first for part, first in self._first.items() if first.state is not State.FAILED
        }

    def was_first(self, member: Member) -> bool:
        """Return whether a target was the first to try more than values of its own."""
        digests = {digest for _, digest in self._tried[member]}
        is_new = _ITSELF in digests or bool(self._versions.shared(digests))
        return is_new and not self._only_catches_up(member)

    def _only_catches_up(self, member: Member) -> bool:
        """Return whether a healthy target of its kind already had all that this one has tried."""
        needs = member.first_check.needs
        if not self._tried[member] <= _parts(member, needs):
            return False
        wanted = self._versions.of(*(change for change in needs if not change.is_handler))
        return bool(wanted) and any(
            wanted <= self._versions.of(*other.first_check.has)
            for other in self._members.having(State.UNCHANGED)
            if not other.is_unhealthy_or_unknown and member.check_keys <= other.check_keys
        )

    def is_unforeseen(self, member: Member, change: TaskChange) -> bool:
        """Return whether nobody has tried a task, and the first check could not tell about it."""
        known = {each.task for each in (*member.first_check.has, *member.first_check.needs)}
        return change.task not in known and (change.task, _ITSELF) not in self._first

    def _unproved(self, parts: set[Part]) -> set[Part]:
        return parts - self._proved if self._is_required else set()

    def _is_free(self, parts: set[Part], member: Member) -> bool:
        return all(self._first.get(part, member) is member for part in parts)


def _parts(member: Member, changes: Iterable[TaskChange]) -> set[Part]:
    return {
        (each.task, digest)
        for each in changes
        for digest in (_ITSELF, *each.values, *each.items, *each.diffs, *member.first_check.checks)
    }

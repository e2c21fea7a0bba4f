"""Give each change to one target first, so that a bad change breaks only that target.

This is rule 2 of the five in the package's docstring. ``driver.py`` keeps one :class:`Proof` for a
rollout, and ``judging.py`` asks it whether a broken target was the first to get its change.

A change consists of *parts*: the task itself, and the task with each of its values, loop items and
diffs, and with each health check of the target. The first target that makes a part *tries* it, and
*proves* it by passing its soak. No other target gets the part meanwhile. A value that only one
target has, such as its name, therefore delays no other.

For example, one task sets a URL: ``a`` and ``b`` get X, and ``c`` gets Y.

1. All three need the part (task, itself), so ``next_round`` picks only ``a``.
2. ``a`` calls ``claim`` for (task, itself) and (task, X). After its soak, ``passed`` proves both.
3. ``b`` now needs nothing unproved, and only ``c`` needs (task, Y), so they share the next round.

``next_round`` only predicts, from the *first check*, the dry run with which a rollout begins.
``claim`` enforces the rule, because a target calls it before each real change.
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
        self._members = members  # the targets of the rollout
        # Knows which values at least two targets share. A *version* of a task is the task with only
        # those values, so that targets which differ only in their names have the same version.
        self._versions = versions
        self._is_required = is_required  # False if the rollout changes all targets at once

        # The target that is trying each part, or has proved it. A failed target loses its claims.
        self._claimed_by: dict[Part, Member] = {}
        # All parts that each target has ever claimed. They stay here even if the target fails.
        self._tried: defaultdict[Member, set[Part]] = defaultdict(set)
        # The parts whose target has passed its soak. Any number of targets may now make them.
        self._proved: set[Part] = set()

        # The last two only help ``next_round`` to predict. ``claim`` never decides by them.
        # The unproved parts of the last change that ``claim`` refused to each target.
        self._refused_parts: dict[Member, set[Part]] = {}
        # Predicted for a target that then did not make them. If they still kept targets apart, a
        # handler that is never triggered would put each target into a round of its own.
        self._mispredicted: set[Part] = set()

    def record(self, member: Member, changes: Iterable[TaskChange]) -> None:
        """Record the values of changes that a target has or needs."""
        self._versions.add_user(member, (digest for _, digest in _parts(member, changes)))

    def next_round(self, candidates: Sequence[Member]) -> list[Member]:
        """Return the candidates that may run together: one for each unproved part."""
        chosen: list[Member] = []
        taken: set[Part] = set()  # the unproved parts of the targets that are already chosen
        for member in candidates:
            if member in self._refused_parts:  # it has stopped before a change, and goes on there
                upcoming = self._refused_parts[member]
            else:
                upcoming = _parts(member, member.first_check.needs) - self._mispredicted
            parts = self._unproved(upcoming)
            if taken.isdisjoint(parts) and self._is_free(parts, member):
                chosen.append(member)
                taken |= parts
        return chosen

    def untried_tasks(self, members: Iterable[Member]) -> list[str]:
        """Return the names of the tasks with which these targets would make an unproved change."""
        names = {
            change.name: None
            for member in members
            for change in member.first_check.needs
            if self._unproved(_parts(member, [change]) - self._mispredicted)
        }
        return list(names)

    def claim(self, member: Member, change: TaskChange) -> bool:
        """Note that a target makes a change, or return False if another one is trying it.

        Invariant: an unproved part is claimed by at most one target. A target gets all the unproved
        parts of a change, or none.
        """
        parts = self._unproved(_parts(member, [change]))
        if not self._is_free(parts, member):
            self._refused_parts[member] = parts
            return False
        self._claimed_by |= dict.fromkeys(parts, member)
        self._tried[member] |= parts
        self._mispredicted -= parts
        return True

    def passed(self, member: Member) -> None:
        """Record that a target has passed its soak, which proves all that it has tried."""
        self._proved |= self._tried[member]
        self._mispredicted |= _parts(member, member.first_check.needs) - self._claimed_by.keys()

    def release_failed(self) -> None:
        """Let other targets try what the failed ones have not proved."""
        self._claimed_by = {
            part: first
            for part, first in self._claimed_by.items()
            if first.state is not State.FAILED
        }

    def was_first(self, member: Member) -> bool:
        """Return whether a target was the first to try something that others would get too.

        If such a target ends unhealthy, the rollout halts even within ``max_failed``.
        """
        digests = {digest for _, digest in self._tried[member]}
        tried_new_task = _ITSELF in digests
        tried_shared_value = bool(self._versions.shared(digests))
        return (tried_new_task or tried_shared_value) and not self._only_catches_up(member)

    def _only_catches_up(self, member: Member) -> bool:
        """Return whether a healthy target already had all that this one has tried.

        The change is then new only to this rollout, as when one target has missed an earlier one.
        """
        needs = member.first_check.needs
        if not self._tried[member] <= _parts(member, needs):
            return False  # it tried something that the first check did not show
        needed_versions = self._versions.of(*(change for change in needs if not change.is_handler))
        if not needed_versions:
            return False
        for other in self._members.having(State.UNCHANGED):
            # The other target's health counts only if it has all the health checks of this one.
            if other.is_unhealthy_or_unknown or not member.check_keys <= other.check_keys:
                continue
            if needed_versions <= self._versions.of(*other.first_check.has):
                return True
        return False

    def is_unforeseen(self, member: Member, change: TaskChange) -> bool:
        """Return whether nobody has tried a task, and the first check could not tell about it."""
        known = {each.task for each in (*member.first_check.has, *member.first_check.needs)}
        return change.task not in known and (change.task, _ITSELF) not in self._claimed_by

    def _unproved(self, parts: set[Part]) -> set[Part]:
        return parts - self._proved if self._is_required else set()

    def _is_free(self, parts: set[Part], member: Member) -> bool:
        """Return whether no other target has claimed any of the parts."""
        return all(self._claimed_by.get(part, member) is member for part in parts)


def _parts(member: Member, changes: Iterable[TaskChange]) -> set[Part]:
    return {
        (each.task, digest)
        for each in changes
        for digest in (_ITSELF, *each.values, *each.items, *each.diffs, *member.first_check.checks)
    }

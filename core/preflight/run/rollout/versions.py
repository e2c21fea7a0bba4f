"""Tell which targets have, or need, the same version of a task.

Two targets rarely read exactly the same values, since a task may use a machine's name or path. So a
version consists only of the values that at least two targets share.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from typing import NamedTuple

from preflight.run.rollout.gate import TaskChange
from preflight.run.rollout.members import Member


class Version(NamedTuple):
    """A task's key, with the digests of those of its values that several targets share."""

    task: str
    values: frozenset[str]
    item: str  # of a loop, or empty


class Versions:
    """Tracks which targets use each value, by the value's digest.

    ``proof.py`` adds the users as targets report, so a change's version can differ between calls.
    """

    def __init__(self) -> None:
        self._users: defaultdict[str, set[Member]] = defaultdict(set)

    def add_user(self, member: Member, digests: Iterable[str]) -> None:
        """Record that a target uses the values with these digests."""
        for digest in digests:
            self._users[digest].add(member)

    def shared(self, digests: Iterable[str]) -> frozenset[str]:
        """Return the digests that at least two targets use."""
        return frozenset(digest for digest in digests if len(self._users[digest]) > 1)

    def of(self, *changes: TaskChange) -> set[Version]:
        """Return one version for each change, or for each shared item of its loop."""
        return {
            Version(change.task, self.shared(change.values), item)
            for change in changes
            for item in self.shared(change.items) or [""]
        }

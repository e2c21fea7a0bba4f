"""The interface through which a target, in any process, talks to its rollout.

``turn.py`` is the target's side, and ``driver.py`` answers. A target first makes a dry run, its
*first check*, and sends the result with ``report``. It then waits in ``admit`` until the rollout
*calls* it for its *turn*. In its turn, it calls ``begin`` before its tasks, and ``ask`` before a
change.
"""

from __future__ import annotations

from typing import Literal, Protocol, TypeAlias

import msgspec

from preflight.notes.answers import EarlierRollouts

Stage: TypeAlias = Literal["connect", "offline", "online", "turn", "stay"]
"""A target is about to connect, has gone offline, has come online, or waits to be called.

With ``stay``, it asks whether to keep its login and its slot. It may if it is called soon.
"""
Answer: TypeAlias = Literal["go", "wait", "stop"]
Sources: TypeAlias = dict[str, str]
"""The digests of files and folders on the controller, by path or by :func:`source_key`."""


def source_key(path: str, excludes_digest: str) -> str:
    """Return a key under which a folder is compared only with itself under the same excludes."""
    return f"{path}\0{excludes_digest}"


def source_path(key: str) -> str:
    return key.partition("\0")[0]


class TaskChange(msgspec.Struct, frozen=True):
    """What one task does on one target, as digests that can be compared between targets."""

    task: str
    name: str
    values: frozenset[str] = frozenset()  # the variables and sources that it reads
    items: frozenset[str] = frozenset()  # of a loop
    diffs: frozenset[str] = frozenset()  # of a plugin, which may get its content from anywhere
    files: frozenset[str] = frozenset()  # the names and contents that it writes
    only_deletes: bool = False
    is_handler: bool = False


class FirstCheckResult(msgspec.Struct, frozen=True, kw_only=True):
    """What the first check has found on a target."""

    is_up_to_date: bool = False
    # The changes that an apply would make on the target.
    needs: list[TaskChange] = []
    # The changes that the target already has.
    has: list[TaskChange] = []
    done: frozenset[str] = frozenset()  # the tasks that a retried run has completed
    checks: frozenset[str] = frozenset()  # digests of its health checks and of their variables
    # The keys of the health checks that are known to suit the target without its changes.
    trusted_checks: frozenset[str] = frozenset()
    # What the target's note says about earlier rollouts.
    earlier: EarlierRollouts = EarlierRollouts()


class Gate(Protocol):
    """The rollout, as a target sees it."""

    async def admit(self, target: str, stage: Stage) -> bool:
        """Wait until the target may go on. Return False if the rollout is over."""
        ...

    async def report(self, target: str, first_check: FirstCheckResult) -> bool:
        """Return whether the target may finish without a turn."""
        ...

    async def begin(self, target: str, sources: Sources) -> bool:
        """Return whether a called target may run its first task."""
        ...

    async def may_await_change(self, target: str) -> bool:
        """Return whether a called target may be unhealthy only because it needs its changes."""
        ...

    async def ask(self, target: str, change: TaskChange, sources: Sources) -> Answer:
        """Ask to make a change now. After ``wait``, ask again in the next turn."""
        ...

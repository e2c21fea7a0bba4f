"""What a note tells the state and the rollout, which may be in another process."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from typing import TypeAlias

import msgspec

from preflight.notes.storage import Due, Halt, Origin, Run


class NotedHandler(msgspec.Struct, frozen=True, kw_only=True):
    """What a note says about one handler.

    ``causes`` are the tasks whose changes still wait for the handler. ``None`` means that the note
    cannot tell: it lists none, but no apply has ended on the target since the review was made.
    """

    causes: list[str] | None = None
    done: list[Due] = []  # another controller has run it for these
    has_later_apply: bool = False  # one has begun since the halt that this controller recorded


class EarlierRollouts(msgspec.Struct, frozen=True):
    """What a note says about earlier rollouts."""

    has_later_apply: bool = False  # one has begun since the halt that this controller recorded
    broken_at: str = ""  # when a rollout broke the target
    passed_at: str = ""  # when a rollout last left the target healthy
    halts: tuple[Halt, ...] = ()  # at other targets
    suspect_runs: frozenset[Run] = frozenset()  # from the one that broke it, or else just its last
    overtaken_runs: frozenset[Run] = frozenset()  # it has passed a rollout after these
    breaking_tasks: frozenset[str] = frozenset()  # they broke it, or have changed it since
    breaking_handlers: tuple[str, ...] = ()  # they broke it, though their causes ran earlier
    unproven_at: str = ""  # when a rollout changed the target, without ending its soak
    unproven_run: Run | None = None  # that rollout
    unproven_tasks: frozenset[str] = frozenset()  # and its changes


class Stop(msgspec.Struct, frozen=True, kw_only=True):
    """A rollout has changed a target with ``tasks``, and broke it, or else ended in its soak."""

    run: Run
    origin: Origin | None
    tasks: frozenset[str]
    is_broken: bool


class Blame(msgspec.Struct, frozen=True):
    """The tasks of halted changes, by the absent machine that they broke."""

    unedited: dict[str, set[str]]
    awaited: dict[str, set[str]]  # edited or not, while that machine must go first
    stopped: set[str]  # the absent machines at which a recorded rollout stopped, until that ends


BlameAbsent: TypeAlias = Callable[
    [list[str], Mapping[str, EarlierRollouts], Mapping[str, set[str]]],
    Awaitable[Blame],
]
"""Finds the tasks that broke absent targets: see ``HaltedChanges.blame_absent``."""
AreEdited: TypeAlias = Callable[[str, list[Halt]], Awaitable[list[bool | None]]]
"""Tells for each of a target's entries whether today's playbook has another change.

``None`` means that an upgrade hides the answer. Such a change stays held.
"""

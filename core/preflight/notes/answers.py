"""What a note tells the state and the rollout, which may be in another process."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from typing import TypeAlias, TypeVar

import msgspec

from preflight.notes.storage import Due, Halt

T = TypeVar("T")


class Recalled(msgspec.Struct, frozen=True, kw_only=True):
    """What a note says about one handler.

    ``causes`` are those for which it is due. ``None`` means that it has none, but that no apply has
    ended on the target since the review.
    """

    causes: list[str] | None = None
    done: list[Due] = []  # another controller has run it for these
    is_newer: bool = False  # than the halt that this controller has recorded


class Standing(msgspec.Struct, frozen=True):
    """What a note says about earlier rollouts."""

    is_newer: bool = False  # than the halt that this controller has recorded
    broken_at: str = ""  # when one broke the target, unless the record decides that
    passed_at: str = ""  # when one last left it healthy
    halts: tuple[Halt, ...] = ()  # of other controllers
    restarts: tuple[str, ...] = ()  # the handlers that broke it, for a change made earlier


HaltedChanges: TypeAlias = Callable[[list[str], list[Halt]], Awaitable[dict[str, set[str]]]]
"""Finds the tasks that broke absent targets: those that the record names, and those of halts."""


def still_broken(standings: Mapping[T, Standing]) -> list[T]:
    """Return the targets that a rollout broke, unless a later one has gone on without them."""
    latest = max((each.passed_at for each in standings.values()), default="")
    return [key for key, each in standings.items() if each.broken_at and each.broken_at >= latest]


def open_halts(standings: Mapping[str, Standing]) -> list[Halt]:
    """Return what the targets that have answered know about broken ones that have not."""
    latest = max((each.passed_at for each in standings.values()), default="")
    halts = {(halt.run, halt.target): halt for each in standings.values() for halt in each.halts}
    silent = (halt for halt in halts.values() if halt.target not in standings)
    return [halt for halt in silent if halt.run.started_at >= latest]

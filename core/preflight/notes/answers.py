"""What a note tells the state and the rollout, which may be in another process."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TypeVar

import msgspec

from preflight.notes.storage import Due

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


def still_broken(standings: Mapping[T, Standing]) -> list[T]:
    """Return the targets that a rollout broke, unless a later one has gone on without them."""
    latest = max((each.passed_at for each in standings.values()), default="")
    return [key for key, each in standings.items() if each.broken_at and each.broken_at >= latest]

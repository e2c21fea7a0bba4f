"""What a note tells the state and the rollout, which may be in another process."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import TypeAlias

import msgspec

from preflight.notes.storage import Due, Halt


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
    broken_at: str = ""  # when a rollout broke the target; empty if this controller recorded it
    passed_at: str = ""  # when a rollout last left the target healthy
    halts: tuple[Halt, ...] = ()  # that other controllers' rollouts had on other targets
    breaking_handlers: tuple[str, ...] = ()  # they broke it, though their causes ran earlier
    passed_tasks: dict[str, str] = {}  # when each last changed it, if it has passed a rollout since


HaltedChanges: TypeAlias = Callable[[list[str], list[Halt]], Awaitable[dict[str, set[str]]]]
"""Finds the tasks that broke absent targets: those that the record names, and those of halts."""

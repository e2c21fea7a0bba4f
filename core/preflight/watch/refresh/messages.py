"""What a console and its refreshing process tell each other. Each order gets one :class:`Done`."""

from __future__ import annotations

from typing import Literal, TypeAlias

import msgspec

Skipped: TypeAlias = Literal["", "edited", "unasked", "busy"]
"""Why health checks did not run: nobody has asked for them as they are, or an apply is at work."""


class Order(msgspec.Struct, frozen=True, kw_only=True):
    """One login to one machine. ``health`` includes the apps, and ``login`` does nothing more."""

    target: str
    kind: Literal["health", "picture", "login"]
    with_picture: bool = False  # for ``health``, which saves the picture's own login
    is_visible: bool = False
    is_asked: bool = False  # by the operator, and not by the clock
    may_wake: bool = False  # a screen outside its screen_hours; opening the wall does not
    facts: tuple[str, ...] = ()  # the console's columns, by dotted name


class Orders(msgspec.Struct, frozen=True, tag=True):
    """Orders by number, with each playbook's variables, and the answers to secret prompts.

    For the machines in ``asked``, the operator has just asked for the health checks as they are.
    """

    orders: dict[int, Order]
    variables: dict[str, list[str]]
    answers: dict[str, str]
    asked: list[str] = []

    def __repr__(self) -> str:  # keeps the answers out of tracebacks
        return f"Orders({self.orders})"


class Cancel(msgspec.Struct, frozen=True, tag=True):
    number: int


class AppsListed(msgspec.Struct, frozen=True, tag=True):
    """A machine's apps are stored. Its main app's ``log`` is not, as it may contain secrets."""

    target: str
    log: str | None


class Done(msgspec.Struct, frozen=True, tag=True):
    """``error`` is a fault on this side, and ``question`` a secret prompt without an answer."""

    number: int
    error: str = ""
    question: str = ""
    skipped: Skipped = ""

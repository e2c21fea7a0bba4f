"""Read why something failed from its text."""

from __future__ import annotations

from preflight.events.types import AnyEvent


def fill(event: AnyEvent) -> AnyEvent:
    return event

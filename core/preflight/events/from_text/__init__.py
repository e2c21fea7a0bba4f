"""The adapter that fills the fields of a result from its sentences.

Releases up to 0.8 had some facts only in their messages, and plugins and apps' launchers report in
text. This package is the only code that reads such text. Its patterns describe what those releases
wrote, so they stay as they are when today's wording changes.
"""

from __future__ import annotations

from msgspec.structs import replace

from preflight.errors import Reason
from preflight.events.from_text import changes, failures, messages
from preflight.events.types import AnyEvent, TaskFinished


def with_facts(event: AnyEvent) -> AnyEvent:
    """Return an event of an older release with the fields that today's engine would have set."""
    return messages.fill(failures.fill(changes.fill(_refusal_as_failure(event))))


def _refusal_as_failure(event: AnyEvent) -> AnyEvent:
    """Releases up to 0.4 skipped a task that differed from its review. Today it fails."""
    if (
        isinstance(event, TaskFinished)
        and event.status == "skipped"
        and event.reason == Reason.NOT_AS_REVIEWED
    ):
        return replace(event, status="failed", error=event.message, message="")
    return event

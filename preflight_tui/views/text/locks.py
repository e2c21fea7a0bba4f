"""Say who holds a machine's lock."""

from __future__ import annotations

from datetime import tzinfo

from preflight.events import TargetBusy
from preflight_tui.views.text.clock import time_of_day
from preflight_tui.views.text.sanitize import one_line


def describe_lock(event: TargetBusy, zone: tzinfo | None = None) -> str:
    """Return who holds the lock, and since when. A zone of None is local time."""
    user, since = event.user or "somebody", time_of_day(event.since, zone)[:5]
    if event.remaining_ms == 0:
        return one_line(f"{user} has applied {event.playbook} meanwhile (run {event.run})")
    return one_line(f"locked by {user} since {since} ({event.playbook}, run {event.run})")

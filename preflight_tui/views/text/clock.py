"""Estimate the engine's clock from event timestamps, and format times."""

from __future__ import annotations

from collections.abc import Callable
from datetime import UTC, datetime, tzinfo


def parse_timestamp(ts: str) -> float:
    """Convert an event timestamp to Unix time, or to 0.0 if it is invalid."""
    try:
        moment = datetime.fromisoformat(ts)
    except ValueError:
        return 0.0
    return (moment if moment.tzinfo else moment.replace(tzinfo=UTC)).timestamp()


class EngineClock:
    """An estimate of the engine's current time.

    With ``monotonic``, time advances between events, beginning at ``started``, because the last
    event may be hours old when a console attaches. The least delayed event gives the best estimate,
    so the largest offset is kept. Without ``monotonic``, time stays at the last event.
    """

    def __init__(
        self, monotonic: Callable[[], float] | None = None, started: float | None = None
    ) -> None:
        self._monotonic = monotonic
        self._offset = None if monotonic is None or started is None else started - monotonic()
        self._last = 0.0

    def observe(self, at: float) -> None:
        """Update the estimate with the Unix time of an event."""
        self._last = max(self._last, at)
        if self._monotonic is not None:
            offset = at - self._monotonic()
            self._offset = offset if self._offset is None else max(self._offset, offset)

    def stop(self) -> None:
        """Freeze the clock at the last event."""
        self._monotonic = None

    def now(self) -> float:
        """Return the engine's Unix time, or 0.0 before the first event."""
        if self._monotonic is None or self._offset is None or not self._last:
            return self._last
        return max(self._last, self._monotonic() + self._offset)


def format_duration(elapsed_s: float) -> str:
    """Format a duration as ``412 ms``, ``2.6 s``, ``04:02`` or ``1:04:02``."""
    if elapsed_s < 0.9995:
        return f"{max(0, round(elapsed_s * 1000))} ms"
    if elapsed_s < 59.95:
        return f"{elapsed_s:.1f} s"
    return format_stopwatch(elapsed_s)


def format_stopwatch(elapsed_s: float) -> str:
    """Format a duration as ``02:14`` or ``1:02:14``."""
    minutes, seconds = divmod(int(max(0.0, elapsed_s)), 60)
    hours, minutes = divmod(minutes, 60)
    return f"{hours}:{minutes:02}:{seconds:02}" if hours else f"{minutes:02}:{seconds:02}"


def time_of_day(ts: str, zone: tzinfo | None = UTC) -> str:
    """Format a timestamp as a time of day with milliseconds. A zone of None is local time."""
    if zone is UTC or not ts:
        return ts[11:23].ljust(12)
    return datetime.fromtimestamp(parse_timestamp(ts), zone).time().isoformat("milliseconds")


def notable_duration(seconds: float) -> str:
    """Format a duration, or return "" if it is too short for the operator to care."""
    return format_duration(seconds) if seconds >= 1 else ""

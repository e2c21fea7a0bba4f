"""Convert start times and delays to the formats of the Task Scheduler."""

from __future__ import annotations

import contextlib
import re
from datetime import date, datetime, time
from typing import Literal, get_args

from preflight.project.settings import parse_duration

Weekday = Literal["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"]
WEEKDAYS: tuple[Weekday, ...] = get_args(Weekday)

_FIRST_DAY = date(2020, 1, 1)
_DATE_FORMATS = ("%m/%d/%Y", "%m/%d/%y")
_TIME_FORMATS = ("%H:%M", "%H:%M:%S", "%I:%M %p", "%I:%M%p", "%I %p", "%I%p")
_ISO_DURATION = re.compile(
    r"P(?=.)(?:(\d+)D)?(?:T(?=\d)(?:(\d+)H)?(?:(\d+)M)?(?:(\d+)S)?)?", re.IGNORECASE
)


def parse_start(trigger: str, text: str | None) -> tuple[str, bool]:
    """Return the start boundary and whether its date is arbitrary, or raise ``ValueError``.

    The boundary is empty for a trigger without a start time.
    """
    if trigger not in ("daily", "weekly", "once"):
        return "", False
    if text is None or not text.strip():
        if trigger == "once":
            raise ValueError("start_at is missing: trigger once needs a date and a time")
        text = "03:00"
    clock = _parse_time(text.strip())
    if trigger != "once":  # the date only marks the start of the schedule
        at = clock or _parse_datetime(text.strip()).time()
        return datetime.combine(_FIRST_DAY, at).isoformat(), False
    if clock is not None:
        return datetime.combine(date.today(), clock).isoformat(), True
    return _parse_datetime(text.strip()).isoformat(), False


def _parse_time(text: str) -> time | None:
    for pattern in _TIME_FORMATS:
        with contextlib.suppress(ValueError):
            return datetime.strptime(text, pattern).time()
    return None


def _parse_datetime(text: str) -> datetime:
    with contextlib.suppress(ValueError):
        return datetime.fromisoformat(text).replace(tzinfo=None, microsecond=0)
    for pattern in (f"{day} {clock}" for day in _DATE_FORMATS for clock in _TIME_FORMATS):
        with contextlib.suppress(ValueError):
            return datetime.strptime(text, pattern)
    hint = "use a time such as 03:00, or a date and time such as 2030-05-01 03:00"
    raise ValueError(f"start_at {text!r} is not a valid time: {hint}")


def duration_seconds(value: str | int) -> int:
    """Parse a duration such as ``PT90S``, ``1m30s`` or ``90``. Raises ``ValueError``."""
    if isinstance(value, str):
        if match := _ISO_DURATION.fullmatch(value.strip()):
            days, hours, minutes, seconds = (int(part or 0) for part in match.groups())
            value = ((days * 24 + hours) * 60 + minutes) * 60 + seconds
        else:
            value = int(value) if value.strip().isdecimal() else int(parse_duration(value))
    if value < 0:
        raise ValueError(f"the duration {value} must not be negative")
    return value


def iso_duration(value: str | int | None) -> str:
    """Return a duration such as ``PT1M30S``, or an empty string for none. Raises ``ValueError``."""
    minutes, seconds = divmod(duration_seconds(value or 0), 60)
    hours, minutes = divmod(minutes, 60)
    parts = ((hours, "H"), (minutes, "M"), (seconds, "S"))
    text = "".join(f"{number}{unit}" for number, unit in parts if number)
    return f"PT{text}" if text else ""

"""Weekly periods such as ``tue-fri,sun 09:30-18:00``, for ``watch.hours`` and ``screen_hours``."""

from __future__ import annotations

import re
from collections.abc import Iterable

_DAYS = ("mon", "tue", "wed", "thu", "fri", "sat", "sun")
_DAY = "(?:" + "|".join(f"[{day[0].upper()}{day[0]}]{day[1:]}" for day in _DAYS) + ")"
_DAY_RANGE = f"{_DAY}(?:-{_DAY})?"
_TIME = r"(?:[01]?[0-9]|2[0-3]):[0-5][0-9]"
PERIOD = rf"^(?:({_DAY_RANGE}(?:, ?{_DAY_RANGE})*) +)?({_TIME}) ?- ?({_TIME}|24:00)$"
_DAY_MINUTES = 1440


def parse_period(text: str) -> tuple[set[int], int, int]:
    """Return a period's weekdays, and its start and end in minutes after their midnight."""
    days, *times = re.findall(PERIOD, text)[0]
    weekdays: set[int] = set()
    for part in (days or "mon-sun").lower().replace(" ", "").split(","):
        first, last = _DAYS.index(part[:3]), _DAYS.index(part[-3:])
        weekdays.update((first + step) % 7 for step in range((last - first) % 7 + 1))
    start, end = (int(time[:-3]) * 60 + int(time[-2:]) for time in times)
    return weekdays, start, end if end > start else end + _DAY_MINUTES


def timetable(periods: Iterable[str]) -> list[str]:
    """Return the periods as lines such as ``Tue 09:30 18:00``, of which none passes midnight."""
    spans: set[tuple[int, int, int]] = set()
    for weekdays, start, end in map(parse_period, periods):
        spans.update((day, start, min(end, _DAY_MINUTES)) for day in weekdays)
        if end > _DAY_MINUTES:
            spans.update(((day + 1) % 7, 0, end - _DAY_MINUTES) for day in weekdays)
    return [
        f"{_DAYS[day].title()} {_time(start)} {_time(end)}" for day, start, end in sorted(spans)
    ]


def _time(minutes: int) -> str:
    return f"{minutes // 60:02}:{minutes % 60:02}"

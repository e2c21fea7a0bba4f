"""The standard periods of ``watch.hours`` and ``screen_hours``, and what they mean on each day.

A period is weekly, like ``tue-fri,sun 09:30-18:00`` and ``mon closed``, or dated, like
``2027-05-15 10:00-01:00`` and ``2027-12-24 to 2027-12-26 closed``. A date replaces its weekday.
The periods of one date or weekday add up, unless one of them closes it. A period that passes
midnight belongs to the day on which it starts.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from datetime import date, timedelta
from functools import lru_cache
from typing import NamedTuple

WEEKDAYS = ("mon", "tue", "wed", "thu", "fri", "sat", "sun")
_DAY = "(?:" + "|".join(f"[{day[0].upper()}{day[0]}]{day[1:]}" for day in WEEKDAYS) + ")"
_DAY_RANGE = f"{_DAY}(?:-{_DAY})?"
DATE = "[12][0-9]{3}-[0-9]{2}-[0-9]{2}"
_DATE_RANGE = f"{DATE}(?: to {DATE})?"
DAYS_OR_DATES = f"{_DAY_RANGE}(?:, ?{_DAY_RANGE})*|{_DATE_RANGE}(?:,{_DATE_RANGE})*"
_TIME = r"(?:[01]?[0-9]|2[0-3]):[0-5][0-9]"
PERIOD = rf"^(?!closed)(?:({DAYS_OR_DATES}) +)?(?:({_TIME}) ?- ?({_TIME}|24:00)|closed)$"
_DAY_MINUTES = 1440
_MAX_RANGE_DAYS = 366  # each date takes a line of the timetable

Day = int | date
"""A weekday, with 0 for Monday, or a date."""
Span = tuple[int, int]
"""A start and an end, in minutes after a day's midnight."""


class Period(NamedTuple):
    written_days: str  # empty if it names none
    days: frozenset[Day]
    span: Span | None  # none if it closes its days

    @property
    def is_dated(self) -> bool:
        return is_dated(self.written_days)


def is_dated(period: str) -> bool:
    """Return whether a match of ``PERIOD`` begins with a date."""
    return period[:4].isdigit()


@lru_cache(maxsize=1024)
def parse_period(text: str) -> Period:
    """Parse a match of ``PERIOD``. Raise ``ValueError``, with advice, for impossible dates."""
    written_days, *times = re.findall(PERIOD, text)[0]
    days: set[Day] = set()
    for part in (written_days or "mon-sun").lower().replace(" ", "").split(","):
        days.update(_dates(part[:10], part[-10:]) if part[0].isdigit() else _weekdays(part))
    span = None
    if all(times):
        start, end = (int(time[:-3]) * 60 + int(time[-2:]) for time in times)
        span = (start, end if end > start else end + _DAY_MINUTES)
    return Period(written_days, frozenset(days), span)


class Calendar:
    """``starting`` has the spans that start on each day that the periods name."""

    def __init__(self, periods: Iterable[str], closed_dates: Iterable[str] = ()) -> None:
        self.starting: dict[Day, set[Span]] = {}
        closed = set[Day](map(date.fromisoformat, closed_dates))
        for period in map(parse_period, periods):
            for day in period.days:
                if period.span:
                    self.starting.setdefault(day, set()).add(period.span)
                else:
                    closed.add(day)
        self.starting.update((day, set()) for day in closed)

    @property
    def dates(self) -> list[date]:
        return sorted(day for day in self.starting if isinstance(day, date))

    def spans_within(self, day: Day) -> list[Span]:
        """Return when it is open from midnight to midnight, with the rest of the night before."""
        eve = day - timedelta(1) if isinstance(day, date) else (day - 1) % 7
        own = {(start, min(end, _DAY_MINUTES)) for start, end in self._starting_on(day)}
        night = {(0, end - _DAY_MINUTES) for _, end in self._starting_on(eve) if end > _DAY_MINUTES}
        return sorted(own | night)

    def _starting_on(self, day: Day) -> set[Span]:
        if isinstance(day, date) and day not in self.starting:
            day = day.weekday()
        return self.starting.get(day, set())


@lru_cache(maxsize=256)  # the watcher asks for each machine and moment
def calendar_of(periods: tuple[str, ...], closed_dates: tuple[str, ...] = ()) -> Calendar:
    return Calendar(periods, closed_dates)


def timetable(periods: Iterable[str]) -> list[str]:
    """Return the lines for ``hours.sh``, of which none passes midnight.

    First come the weekdays, like ``Tue 09:30 18:00``. Then come the dates, like
    ``2027-05-15 10:00 24:00`` or ``2027-12-24 closed``, whose lines replace their weekday's.
    """
    calendar = calendar_of(tuple(periods))

    def times(day: Day) -> list[str]:
        return [f"{_time(start)} {_time(end)}" for start, end in calendar.spans_within(day)]

    # The morning after a date may gain or lose the rest of a night.
    days_after = (day + timedelta(1) for day in calendar.dates)
    dates = {*calendar.dates, *(day for day in days_after if times(day) != times(day.weekday()))}
    weekly = [f"{name.title()} {each}" for day, name in enumerate(WEEKDAYS) for each in times(day)]
    return weekly + [f"{day} {each}" for day in sorted(dates) for each in times(day) or ["closed"]]


def _weekdays(text: str) -> list[int]:
    first, last = WEEKDAYS.index(text[:3]), WEEKDAYS.index(text[-3:])
    return [(first + step) % 7 for step in range((last - first) % 7 + 1)]


def _dates(first: str, last: str) -> list[date]:
    start = _date(first)
    count = (_date(last) - start).days + 1
    if count < 1:
        fix = "check the dates. Over New Year, the end needs the next year"
        raise ValueError(f"'{first} to {last}' ends before it starts: {fix}")
    if count > _MAX_RANGE_DAYS:
        fix = "check the years, or split it into ranges of at most a year"
        raise ValueError(f"'{first} to {last}' is over a year long: {fix}")
    return [start + timedelta(step) for step in range(count)]


def _date(text: str) -> date:
    try:
        return date.fromisoformat(text)
    except ValueError:
        fix = "write a day that exists, as year-month-day, such as 2027-12-24"
        raise ValueError(f"{text} is not a date: {fix}") from None


def _time(minutes: int) -> str:
    return f"{minutes // 60:02}:{minutes % 60:02}"

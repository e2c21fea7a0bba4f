"""Put a kiosk's timetable back into words. A line that was damaged by hand is left out."""

from __future__ import annotations

import re
from contextlib import suppress
from datetime import date
from itertools import groupby

from preflight.action_rules import Setting
from preflight.parsing.periods import WEEKDAYS
from preflight.system.patterns import lazy_pattern

_SPAN = lazy_pattern(r"^([A-Za-z]+) (\d\d:\d\d) (\d\d:\d\d)$", re.MULTILINE)
_DATED = lazy_pattern(r"^([\d-]{10}) (\d\d:\d\d \d\d:\d\d|closed)$", re.MULTILINE)


def weekly_periods(timetable: str) -> str:
    """Join lines such as ``Tue 09:30 18:00`` into ``tue-sun 09:30-18:00``."""
    days: dict[str, set[str]] = {}
    for day, start, end in _SPAN.findall(timetable):
        days.setdefault(f"{start}-{end}", set()).add(day.lower())
    periods: list[str] = []
    for times, open_days in days.items():
        runs = [list(run) for is_open, run in groupby(WEEKDAYS, open_days.__contains__) if is_open]
        ranges = (run[0] if len(run) == 1 else f"{run[0]}-{run[-1]}" for run in runs)
        periods.append(f"{','.join(ranges)} {times}")
    return "; ".join(periods) or ("only on its dates" if _DATED.search(timetable) else "")


def changed_dates(before: str, after: str) -> list[Setting]:
    """Return settings such as ``screen_hours on 2027-12-24 to 2027-12-26: as usual → closed``."""
    old, new = _times_by_date(before), _times_by_date(after)
    alike: dict[str, list[date]] = {}
    for day in sorted(old | new):
        if old.get(day) != new.get(day):
            transition = " → ".join(",".join(each.get(day, ["as usual"])) for each in (old, new))
            alike.setdefault(transition, []).append(day)
    return [Setting(f"screen_hours on {_ranges(days)}", text) for text, days in alike.items()]


def _times_by_date(timetable: str) -> dict[date, list[str]]:
    found: dict[date, list[str]] = {}
    for day, times in _DATED.findall(timetable):
        with suppress(ValueError):
            found.setdefault(date.fromisoformat(day), []).append(times.replace(" ", "-"))
    return found


def _ranges(days: list[date]) -> str:
    runs: list[list[date]] = []
    for day in days:
        if not runs or (day - runs[-1][-1]).days > 1:
            runs.append([])
        runs[-1].append(day)
    return ", ".join(f"{run[0]} to {run[-1]}" if run[1:] else str(run[0]) for run in runs)

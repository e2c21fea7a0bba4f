"""Say how the player reads a slide's name, so that staff notice a mistyped date."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from datetime import date

from preflight.kiosk.slide_names import Part, read_brackets

_WEEKDAYS = ("Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday")
_WEEKDAY_NAMES = {name[:3].lower(): name for name in _WEEKDAYS}


def describe_schedule(path: str, *, slideshow: bool) -> str:
    """Put the brackets of a file and its folders into words. Return "" if they are not valid."""
    try:
        names = [read_brackets(name) for name in path.split("/")] if slideshow else []
    except ValueError:
        return ""
    all_parts = [part for parts in names for part in parts]
    phrases = [_dates(all_parts)]
    if limits := [limit for parts in names for limit in _days_and_times(parts)]:
        phrases.append(", and ".join(dict.fromkeys(limits)))
    if _texts(all_parts, "otherwise"):
        phrases.append("only when nothing else shows")
    return "; ".join(phrases)


def _dates(parts: Sequence[Part]) -> str:
    """A file shows only on the dates that its own name and all its folders allow."""
    first = max(_texts(parts, "from"), default="")
    last = min(_texts(parts, "until"), default="")
    if not last:
        return f"from {_day(first)}, no end date" if first else "no end date"
    if first == last:
        return f"only on {_day(last)}"
    return f"from {_day(first)} until {_day(last)}" if first else f"until {_day(last)}"


def _days_and_times(parts: Sequence[Part]) -> Iterator[str]:
    if days := _texts(parts, "days"):
        yield f"only on {' and '.join(map(_weekdays, days))}"
    if periods := _texts(parts, "times"):
        yield f"only from {' and '.join(map(_period, periods))} o'clock"


def _texts(parts: Sequence[Part], wanted_kind: str) -> list[str]:
    return [text for kind, text in parts if kind == wanted_kind]


def _day(text: str) -> str:
    day = date.fromisoformat(text)
    return f"{day:%A} {day.day} {day:%B %Y}"


def _weekdays(text: str) -> str:
    return " to ".join(_WEEKDAY_NAMES[day[:3]] for day in text.split("-"))


def _period(text: str) -> str:
    times = re.findall(r"(\d+)[.:](\d+)", text)
    return " to ".join(f"{hour:0>2}:{minute}" for hour, minute in times)

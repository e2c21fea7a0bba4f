"""Work out what a kiosk's player does with each file at some moment, without asking it.

The player decides with ``slide_names.lua`` and ``slideshow.lua``, and a test compares the two.

The minutes of a day are the bits of an integer, so ``&`` gives those that a file, its folders and
the screen's hours all allow. Days are ordinals, which can be counted past the calendar's end.

A slide's *rules* come from the square brackets in its name and in its folders' names. A *fallback*
has ``[otherwise]``, and shows only while no other slide does.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from datetime import date, datetime, timedelta
from typing import Literal, NamedTuple

from preflight.kiosk.slide_names import Part, read_brackets
from preflight.parsing.periods import WEEKDAYS, Calendar

SlideState = Literal["cannot_show", "showing", "other_times", "later", "fallback", "expired"]

_DAY_MINUTES = 1440
_WHOLE_DAY = (1 << _DAY_MINUTES) - 1
_LAST_DAY = date.max.toordinal()
_NEVER_ON = (
    "the screen is off whenever this file should show: change the days or times in the square "
    "brackets, or ask for other screen hours"
)
_NEVER_DUE = (
    "its dates, days and times rule each other out: correct the square brackets in its name, "
    "or in its folder's name"
)


class Slide(NamedTuple):
    """``reason`` says why it cannot show. ``next_at`` is by the screen's clock."""

    name: str
    state: SlideState
    reason: str = ""
    next_at: datetime | None = None


class _SlideRule(NamedTuple):
    """The brackets in the name of one file or folder. ``minutes`` may reach into the next day."""

    first: int
    last: int
    weekdays: frozenset[int]
    minutes: int
    is_fallback: bool

    def minutes_on(self, day: int) -> int:
        """A period belongs to the day on which it starts, so yesterday's may still last."""
        from_today = self._starting_on(day) & _WHOLE_DAY
        from_yesterday = self._starting_on(day - 1) >> _DAY_MINUTES
        return from_today | from_yesterday

    def _starting_on(self, day: int) -> int:
        has_day = self.first <= day <= self.last and (day - 1) % 7 in self.weekdays
        return self.minutes if has_day else 0


def is_screen_on(hours: Calendar | None, at: datetime) -> bool:
    """Return whether a screen is on when its clock reads ``at``. Without hours, it always is."""
    return bool(_shown_minutes((), hours, at.toordinal()) >> _minute(at) & 1)


def judge_slides(
    faults: Mapping[str, str], hours: Calendar | None, at: datetime, *, slideshow: bool
) -> list[Slide]:
    """Return the state of each file at the moment ``at``.

    ``faults`` maps every file's name to the reason why it cannot play, or to an empty string.
    """
    slides: dict[str, Slide] = {}
    due_fallbacks: list[str] = []
    for name, fault in faults.items():
        try:
            parts = name.split("/") if slideshow else []
            rules = [_read_rule(read_brackets(part)) for part in parts]
        except ValueError as error:
            rules, fault = [], fault or f"correct the square brackets in its name ({error})"
        slide = Slide(name, "cannot_show", fault) if fault else _judge(name, rules, hours, at)
        is_fallback = any(rule.is_fallback for rule in rules)
        if is_fallback and slide.state in ("showing", "other_times"):
            if slide.state == "showing":
                due_fallbacks.append(name)
            slide = Slide(name, "fallback")
        slides[name] = slide
    if not any(slide.state == "showing" for slide in slides.values()):
        slides |= {name: Slide(name, "showing") for name in due_fallbacks}
    return list(slides.values())


def _judge(name: str, rules: Sequence[_SlideRule], hours: Calendar | None, at: datetime) -> Slide:
    """Search for the next minute at which a slide shows, or else say why there is none."""
    today, minute = at.toordinal(), _minute(at)
    first = max((rule.first for rule in rules), default=1)
    last = min((rule.last for rule in rules), default=_LAST_DAY)
    start = max(first, today)

    # After the last special date in the screen's hours, and its night, every week is the same. One
    # more week is therefore enough. A period may last into the day after the slide's last day.
    dates = hours.dates if hours else []
    usual_from = max(start, dates[-1].toordinal() if dates else start) + 2
    ahead = range(start, min(usual_from + 7, last + 1, _LAST_DAY) + 1)
    for day in ahead:
        passed = minute if day == today else 0
        minutes = _shown_minutes(rules, hours, day) >> passed  # drops the minutes that are over
        if minutes:
            wait = (minutes & -minutes).bit_length() - 1  # the lowest bit that is set
            if (day, wait) == (today, 0):
                return Slide(name, "showing")
            next_at = datetime.fromordinal(day) + timedelta(minutes=passed + wait)
            return Slide(name, "later" if first > today else "other_times", next_at=next_at)
    # It will not show again. That is a mistake only if it could not before, either.
    past = range(today, max(first, today - 366) - 1, -1)
    has_shown = any(_shown_minutes(rules, hours, day) for day in past)
    if last < today or (has_shown and last < _LAST_DAY):
        return Slide(name, "expired")
    is_ever_due = any(_shown_minutes(rules, None, day) for day in (*ahead, *past))
    return Slide(name, "cannot_show", _NEVER_ON if is_ever_due else _NEVER_DUE)


def _shown_minutes(rules: Iterable[_SlideRule], hours: Calendar | None, day: int) -> int:
    """Return, as bits, the minutes of a day that the screen's hours and all rules allow."""
    minutes = _bits(hours.spans_within(date.fromordinal(day))) if hours else _WHOLE_DAY
    for rule in rules:
        minutes &= rule.minutes_on(day)
    return minutes


def _read_rule(parts: Sequence[Part]) -> _SlideRule:
    weekdays, spans = set[int](), list[tuple[int, int]]()
    for kind, text in parts:
        if kind == "days":
            days = [WEEKDAYS.index(day[:3]) for day in text.split("-")]
            count = (days[-1] - days[0]) % 7 + 1  # a range such as sat-mon wraps around
            weekdays.update((days[0] + step) % 7 for step in range(count))
        elif kind == "times":
            start, end = (int(h) * 60 + int(m) for h, m in re.findall(r"(\d+)[.:](\d+)", text))
            if end <= start:  # it ends on the next day
                end += _DAY_MINUTES
            spans.append((start, end))
    given = dict(parts)
    return _SlideRule(
        first=date.fromisoformat(given["from"]).toordinal() if "from" in given else 1,
        last=date.fromisoformat(given["until"]).toordinal() if "until" in given else _LAST_DAY,
        weekdays=frozenset(weekdays or range(7)),
        minutes=_bits(spans) or _WHOLE_DAY,
        is_fallback="otherwise" in given,
    )


def _bits(spans: Iterable[tuple[int, int]]) -> int:
    """Return an integer with the bits set from each start up to, but not including, its end."""
    minutes = 0
    for start, end in spans:
        minutes |= (1 << end) - (1 << start)
    return minutes


def _minute(at: datetime) -> int:
    return at.hour * 60 + at.minute

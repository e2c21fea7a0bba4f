"""Translate hours as people write them into the standard periods of :mod:`.periods`."""

from __future__ import annotations

import re
from functools import lru_cache
from itertools import dropwhile

from preflight.parsing.periods import (
    DATE,
    DAYS_OR_DATES,
    PERIOD,
    Day,
    calendar_of,
    is_dated,
    parse_period,
)
from preflight.system.patterns import lazy_pattern

# A comma ends a period only after its times or "closed". Others are between days or dates.
_LAST_WORDS = (r"[\dm]", r"m\.", "noon", "midnight", "hours", "closed", "off")
_COMMA = lazy_pattern(f"(?i)(?:{'|'.join(f'(?<={word})' for word in _LAST_WORDS)})(?<!{DATE}),")
_SPELLINGS = {
    r"\s+": " ",
    r" ?[-\u2010-\u2014\u2212] ?| (to|through|until) ": "-",
    r" ?[,&] ?| and ": ",",
    r"daily|every day": "mon-sun",
    r"\b(12 ?)?noon": "12pm",
    r"\b(12 ?)?midnight": "12am",
    r"(?<=\d) ?([ap])\.?m\.?": r"\1m",
    r"(?<=\d)\.(?=\d)": ":",
    f"({DATE})-({DATE})": r"\1 to \2",
    r"^(open )?24/7$": "mon-sun 00:00-24:00",
    r"\b(open )?24 hours$": "00:00-24:00",
    r"\boff\b": "closed",
    r"^closed:? (?:on )?(.+)": r"\1 closed",
}
_ADVICE = {  # the first that matches a text which is not a period
    r"\b(ph|sh|holidays?)\b": "preflight has no calendar of holidays, so list their dates, as in "
    "'2027-12-25 closed'",
    f"^({DAYS_OR_DATES})$": "add its times or 'closed', as in 'sat 10am-2pm'. In a list in [ ], "
    "put quotes around a period that has a comma, as in ['sat,sun 10am-2pm']",
    r"\d[-/:]\d\d?[-/:]\d{4}|\d{4}[-/:]\d\d?[-/:]\d": "write dates as in '2027-05-15 10am-2pm' or "
    "'2027-12-24 to 2027-12-26 closed'",
    "closed": "name the days or dates, as in 'sun closed' or '2027-12-25 closed'",
    "": "write the days or a date, then the start and the end. Give both times am or pm, or use "
    "the 24-hour clock, as in 'mon-fri 09:00-17:00; sat,sun 10am-2pm; 2027-12-24 9am-1pm'",
}
_DAYS = ("mondays", "tuesdays", "wednesdays", "thursdays", "fridays", "saturdays", "sundays")
DAY_NAMES = {day[:end]: day[: max(end, 3)] for day in _DAYS for end in range(2, len(day) + 1)}
"""Each way to write a weekday, from ``tu`` to ``tuesdays``, completed to at least three letters."""
_SHORT_DAYS = {written: name[:3] for written, name in DAY_NAMES.items()}
_TWELVE_HOUR_TIME = lazy_pattern(r"(?<![\d:])(0?[1-9]|1[0-2])(?::(\d\d))?([ap])m")
_EITHER_HALF_OF_DAY = lazy_pattern(r"\b(0?[1-9]|1[0-2]):\d\d\b")
_DOOR_SIGN = lazy_pattern(r"\b(0?\d|1[0-2]):\d\d ?- ?\d:")


def read_hours(hours: str | list[str]) -> list[str]:
    """Return the standard periods. Raise ``ValueError``, with advice, for what is not clear."""
    return list(_read_texts(tuple(hours) if isinstance(hours, list) else (hours,)))


@lru_cache(maxsize=64)  # most machines share their hours
def _read_texts(texts: tuple[str, ...]) -> tuple[str, ...]:
    periods = tuple(period for text in texts for period in read_text(text))
    if periods and not any(calendar_of(periods).starting.values()):
        raise ValueError(
            "with these hours, every day is closed: add the opening times, as in "
            "'tue-fri 9am-5pm', or add '24/7' to stay open on all other days"
        )
    return periods


def read_text(hours: str) -> list[str]:
    """Like :func:`read_hours`, for one item of a list, which may well only close."""
    periods: dict[str, str] = {}  # by how they are written
    for line in re.split(r"[;\n]", hours):
        before = None
        for text in filter(None, map(str.strip, _COMMA.split(line))):
            period, days = _standard(text), ""
            # A comma continues the days. Times that every weekday already has add nothing to one.
            if before and before.span and not parse_period(period).written_days:
                days = before.written_days if before.is_dated or text not in periods else ""
            periods[f"{days} {text}".lstrip()] = f"{days} {period}".lstrip()
            if (parsed := parse_period(period)).written_days:
                before = parsed
    _refuse_two_meanings(periods)
    return list(periods.values()) or [_standard(hours)]  # which refuses an empty text


def without_days_after_days(periods: list[str]) -> list[str]:
    """Return the periods of a list that hold every day, but may be meant for the days before."""

    def has_no_days(period: str) -> bool:
        return not is_dated(period) and not parse_period(period).written_days

    return list(filter(has_no_days, dropwhile(has_no_days, periods)))


def is_from_door_sign(period: str) -> bool:
    """Return whether a result of :func:`read_hours` seems to lack a "pm", like ``9:00-5:00``."""
    return bool(_DOOR_SIGN.search(period))


def _refuse_two_meanings(periods: dict[str, str]) -> None:
    has_named_days = False
    inside: dict[Day, int] = {}  # a bit for each minute that lies strictly within an earlier span
    for text, period in periods.items():
        written_days, days, span = parse_period(period)
        if has_named_days and not written_days:
            raise ValueError(
                f"{text!r} does not say on which days it applies: "
                "begin it with its days, such as 'mon-fri' or 'daily'"
            )
        has_named_days = bool(written_days)
        if not span:
            continue
        start, end = (1 << minute for minute in span)
        for day in days:
            if inside.get(day, 0) & (start | end):
                first = next(each for each in periods if _cuts_into(period, periods[each]))
                raise ValueError(
                    f"{text!r} overlaps {first!r}, so it is not clear which times apply: change "
                    "the days or times of one, as in 'mon-thu 9am-5pm; fri 9am-1pm'"
                )
            inside[day] = inside.get(day, 0) | (end - 2 * start)


def _cuts_into(period: str, other: str) -> bool:
    later, earlier = parse_period(period), parse_period(other)
    start, end = earlier.span or (0, 0)
    return any(start < at < end for at in later.span or ()) and bool(earlier.days & later.days)


def _standard(written: str) -> str:
    if re.match(PERIOD, written):
        return written
    text = written.lower()
    for spelling, standard in _SPELLINGS.items():
        text = re.sub(spelling, standard, text)
    text = re.sub(r"([a-z]+)\.?", lambda word: _SHORT_DAYS.get(word[1], word[1]), text)
    text = re.sub(rf"^({DAYS_OR_DATES})[-:,] ?(?!{DATE})(?=\d|closed)", r"\1 ", text)
    period, has_am_or_pm = _TWELVE_HOUR_TIME.subn(on_24_hour_clock, text)
    if re.match(PERIOD, period) and not (has_am_or_pm and _EITHER_HALF_OF_DAY.search(text)):
        return period
    fix = next(advice for sign, advice in _ADVICE.items() if re.search(sign, text))
    raise ValueError(f"{written!r} is not a period: {fix}")


def on_24_hour_clock(time: re.Match[str]) -> str:
    """Return ``HH:MM`` for a match whose groups are the hour, any minutes, and ``a`` or ``p``."""
    hour = int(time[1]) % 12 + (12 if time[3] == "p" else 0)
    return f"{hour:02}:{time[2] or '00'}"

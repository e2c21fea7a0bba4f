"""Translate hours as people write them into the standard periods of :mod:`.periods`."""

from __future__ import annotations

import re
from itertools import combinations

from preflight.parsing.periods import PERIOD, parse_period

_SEPARATOR = re.compile(r"[;\n]|(?<=[\dmM]),")  # a comma only after a time
_SPELLINGS = {
    r"\s+": " ",
    r" ?[-\u2010-\u2014\u2212] ?| (to|through|until) ": "-",
    r" ?[,&] ?| and ": ",",
    r"daily|every day": "mon-sun",
    r"\b(12 ?)?noon": "12pm",
    r"\b(12 ?)?midnight": "12am",
    r"(?<=\d) ?([ap])\.?m\.?": r"\1m",
    r"(?<=\d)\.(?=\d)": ":",
}
_DAYS = ("mondays", "tuesdays", "wednesdays", "thursdays", "fridays", "saturdays", "sundays")
_SHORT_DAYS = {day[:length]: day[:3] for day in _DAYS for length in range(2, len(day) + 1)}
_TWELVE_HOUR_TIME = re.compile(r"(?<![\d:])(0?[1-9]|1[0-2])(:\d\d)?([ap])m")
_EITHER_HALF_OF_DAY = re.compile(r"\b(0?[1-9]|1[0-2]):\d\d\b")
_DOOR_SIGN = re.compile(r"\b(0?\d|1[0-2]):\d\d ?- ?\d:")


def read_hours(hours: str | list[str]) -> list[str]:
    """Return the standard periods. Raise ``ValueError``, with advice, for what is not clear."""
    if isinstance(hours, list):
        return [period for text in hours for period in read_hours(text)]
    written = [part.strip() for part in _SEPARATOR.split(hours) if part.strip()] or [hours]
    periods = {text: _standard(text) for text in written}
    for (first, earlier), (second, later) in combinations(periods.items(), 2):
        if later[0].isdigit() and not earlier[0].isdigit():
            raise ValueError(f"{second!r} may mean every day, or the days before it: name its days")
        (days, start, end), (new_days, new_start, new_end) = map(parse_period, (earlier, later))
        if days & new_days and (start < new_start < end or start < new_end < end):
            raise ValueError(f"{second!r} may replace {first!r}, or add to it: remove the overlap")
    return list(periods.values())


def is_from_door_sign(period: str) -> bool:
    """Return whether a result of :func:`read_hours` seems to lack a "pm", like ``9:00-5:00``."""
    return bool(_DOOR_SIGN.search(period))


def _standard(written: str) -> str:
    if re.match(PERIOD, written):
        return written
    text = written.lower()
    for spelling, standard in _SPELLINGS.items():
        text = re.sub(spelling, standard, text)
    text = re.sub(r"([a-z]+)\.?", lambda word: _SHORT_DAYS.get(word[1], word[1]), text)
    text = re.sub(r"(?<=[a-z])[:,] ?(?=\d)", " ", text)  # between the days and the times
    period, has_am_or_pm = _TWELVE_HOUR_TIME.subn(_on_24_hour_clock, text)
    if re.match(PERIOD, period) and not (has_am_or_pm and _EITHER_HALF_OF_DAY.search(text)):
        return period
    fix = (
        "write only the days' names and then two times, each on the 24-hour clock or with am or "
        "pm, as in 'mon-fri 09:00-17:00; sat,sun 10am-2pm'"
    )
    if re.search(r"closed|\boff\b", text):
        fix = "list only the days that are open"
    raise ValueError(f"{written!r} is not a period: {fix}")


def _on_24_hour_clock(time: re.Match[str]) -> str:
    hour = int(time[1]) % 12 + (12 if time[3] == "p" else 0)
    return f"{hour:02}{time[2] or ':00'}"

"""Read the square brackets in the name of a slide or its folder.

The controller only warns. The player decides what shows, with ``slide_names.lua``, which takes the
same steps. A test compares the two on generated names.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator
from datetime import date
from itertools import groupby

Part = tuple[str, str]
"""Its kind (from, until, days, times, seconds or otherwise), and its text."""

_BRACKETS = re.compile(r"\[([^][]*)\]")
_SPELLINGS = {
    "[ ,;\u00a0]+": " ",
    " ?[-\u2013\u2014] ?": "-",
    r"([0-9]) s(?= |\Z)": r"\1s",
}
_DAYS = ("mondays", "tuesdays", "wednesdays", "thursdays", "fridays", "saturdays", "sundays")
_DAY = "|".join(day[:length] for day in _DAYS for length in range(3, len(day) + 1))
_TIME = "([0-9][0-9]?)[.:]([0-5][0-9])"
_DAY_MINUTES = 1440


def read_brackets(name: str) -> list[Part]:
    """Return the parts of all its brackets. Raise ``ValueError`` with the cause."""
    if re.search(r"[][]", _BRACKETS.sub("", name)):
        raise ValueError("a bracket lacks its partner")
    if not (brackets := _BRACKETS.findall(name)):
        return []
    text = " ".join(brackets).lower()
    for spelling, standard in _SPELLINGS.items():
        text = re.sub(spelling, standard, text)
    parts = list(_parts(iter(text.strip(" ").split(" "))))
    _expect_one_meaning(parts)
    return parts


def _parts(words: Iterator[str]) -> Iterator[Part]:
    for word in words:
        if word in ("from", "until"):
            if not _is_date(day := next(words, "")):
                raise ValueError(f"{word!r} needs a real date, as YYYY-MM-DD")
            yield word, day
        elif word == "otherwise":
            yield word, ""
        elif re.fullmatch("0*[1-9][0-9]*s", word):
            yield "seconds", word
        elif re.fullmatch(f"({_DAY})(-({_DAY}))?", word):
            yield "days", word
        elif _is_period(word):
            yield "times", word
        else:
            raise ValueError(_cause(word))


def _cause(word: str) -> str:
    """Name the fix for the spellings that only ``screen_hours`` reads."""
    if _is_date(word):
        return f"a date needs 'from' or 'until'; for one day, write [from {word} until {word}]"
    if word == "to":
        return "for 'to', write 'until' between dates, and '-' between days or times"
    if re.search("[0-9][ap]m", word):
        return f"write {word!r} by the 24-hour clock"
    return f"cannot read {word!r}" if word else "the brackets are empty"


def _is_date(word: str) -> bool:
    try:
        return date.fromisoformat(word).isoformat() == word
    except ValueError:
        return False


def _is_period(word: str) -> bool:
    if not (times := re.fullmatch(f"{_TIME}-{_TIME}", word)):
        return False
    start, end = (int(times[hour]) * 60 + int(times[hour + 1]) for hour in (1, 3))
    lacks_pm = end < start and len(times[3]) == 1  # 9.00-5.00, unlike 22.00-02.00
    return start < _DAY_MINUTES and end <= _DAY_MINUTES and start != end and not lacks_pm


def _expect_one_meaning(parts: list[Part]) -> None:
    """The order of parts means nothing, so ``mon 9.00-12.00 tue 14.00-16.00`` would be misread."""
    kinds = [kind for kind, _ in parts]
    runs = Counter(kind for kind, _ in groupby(kinds))
    for kind, count in Counter(kinds).items():
        if kind not in ("days", "times") and count > 1:
            raise ValueError(f"it gives {kind!r} twice")
        if runs[kind] > 1:
            raise ValueError(f"keep its {kind} together, or copy the file")
    values = dict(parts)
    if "until" in values and values.get("from", "") > values["until"]:
        raise ValueError("it ends before it starts")

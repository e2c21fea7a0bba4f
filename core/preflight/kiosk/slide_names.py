"""Read the square brackets in the name of a slide or its folder.

The controller only warns. The player decides what shows, with ``slide_names.lua``, which takes the
same steps. A test compares the two on generated names.
"""

from __future__ import annotations

import re
from collections import Counter, deque
from collections.abc import Callable, Iterator
from datetime import date
from itertools import groupby

from preflight.parsing.written_hours import DAY_NAMES, on_24_hour_clock

Part = tuple[str, str]
"""Its kind (from, until, days, times, seconds or otherwise), and its text.

However it was typed, a date is YYYY-MM-DD, a day has three letters or more, a time is on the
24-hour clock, and a duration is in seconds. A single date gives both ``from`` and ``until``.
"""

_BRACKETS = re.compile(r"\[([^][]*)\]")
_DATE = "[0-9]{4}-[0-9]{2}-[0-9]{2}"
# Applied in this order, to a text with a space at each end.
_SPELLINGS: dict[str, str | Callable[[re.Match[str]], str]] = {
    "[ ,;\u00a0\u202f]+": " ",
    " ?[-\u2013\u2014] ?": "-",
    r"([ -])([0-9]{1,2})\. ?([0-9]{1,2})\. ?([0-9]{4})": r"\1\4-\3-\2",
    "([0-9]{4})-([0-9]{1,2})-([0-9]{1,2})": lambda day: f"{day[1]}-{day[2]:0>2}-{day[3]:0>2}",
    f"({_DATE})-({_DATE})": r"\1 until \2",
    f" to ({_DATE})": r" until \1",
    " to ": "-",
    r"([0-9]) ?([ap])\.?m\.?": r"\1\2m",
    "([0-9]) (s|secs?|seconds?|mins?|minutes?) ": r"\1\2 ",
}
_UNIT_SECONDS = {
    **dict.fromkeys(("s", "sec", "secs", "second", "seconds"), 1),
    **dict.fromkeys(("min", "mins", "minute", "minutes"), 60),
}
_TIME = "([0-9][0-9]?)[.:]([0-5][0-9])"
_TWELVE_HOUR_TIME = r"^(0?[1-9]|1[0-2])(?:[.:]([0-5][0-9]))?([ap])m\Z"
_EITHER_HALF_OF_DAY = "(0?[1-9]|1[0-2])[.:][0-9][0-9]"
_DAY_AND_MONTH = r"(0?[1-9]|[12][0-9])\.(0[1-9]|1[0-2])"
_DATE_ADVICE = (
    "a real date in digits, with the whole year, as in [2027-03-14], [until 14.03.2027] "
    "or [from 2027-03-01 until 2027-03-14]"
)
_DATE_SIGN = r"[0-9]([-./])[0-9]+\1|[0-9]/[0-9]"
_MONTH = (
    r"\b(jan(uary)?|feb(ruary)?|mar(ch)?|apr(il)?|may|june?|july?|aug(ust)?|sep(t|tember)?"
    r"|oct(ober)?|(nov|dec)(ember)?)\b"
)
_REPEATS = {
    "seconds": "it has two durations: keep one, as in [90s]",
    "otherwise": "it has 'otherwise' twice: remove one",
    "days": "its days are split up: put them side by side, as in [mon, tue 9am-11am], "
    "and copy the file for days with other times",
    "times": "its times are split up: put them side by side, as in [mon 9am-11am, 2pm-4pm], "
    "and copy the file for days with other times",
}
_DAY_MINUTES = 1440


def read_brackets(name: str) -> list[Part]:
    """Return the parts of all its brackets. Raise ``ValueError`` with the cause."""
    if re.search(r"[][]", _BRACKETS.sub("", name)):
        raise ValueError("a [ or ] is missing: use them in pairs, as in [mon-fri]")
    if not (brackets := _BRACKETS.findall(name)):
        return []
    text = f" {' '.join(brackets).lower()} "
    for spelling, standard in _SPELLINGS.items():
        text = re.sub(spelling, standard, text)
    parts = list(_parts(deque(text.strip(" ").split(" "))))
    _expect_one_meaning(parts)
    return parts


def has_dates_or_times(name: str) -> bool:
    """Return whether the player takes a range for times that may be dates: ``01.03-14.03``."""
    try:
        parts = read_brackets(name)
    except ValueError:
        return False
    return any(re.fullmatch(f"{_DAY_AND_MONTH}-{_DAY_AND_MONTH}", text) for _, text in parts)


def _parts(words: deque[str]) -> Iterator[Part]:
    while words:
        word, following = words.popleft(), words[0] if words else ""
        if word in ("from", "until") and _is_date(following):
            yield word, words.popleft()
        elif word == "from" and "-" in following and (part := _read_word(following)):
            words.popleft()  # from 9am to 5pm
            yield part
        elif word in ("from", "until"):
            raise ValueError(f"{word!r} needs {_DATE_ADVICE}")
        elif _is_date(word):
            yield "from", word
            if following != "until":
                yield "until", word
        elif part := _read_word(word):
            yield part
        else:
            raise ValueError(_cause(word, following))


def _read_word(word: str) -> Part | None:
    if word == "otherwise":
        return word, ""
    if re.fullmatch("0*[1-9][0-9]*s", word):
        return "seconds", word
    if duration := re.fullmatch(f"0*([1-9][0-9]*)({'|'.join(_UNIT_SECONDS)})", word):
        return "seconds", f"{int(duration[1]) * _UNIT_SECONDS[duration[2]]}s"
    ends = word.split("-", 1)
    if all(end in DAY_NAMES for end in ends):
        return "days", "-".join(DAY_NAMES[end] for end in ends)
    period = "-".join(re.sub(_TWELVE_HOUR_TIME, on_24_hour_clock, end) for end in ends)
    lacks_am_or_pm = period != word and any(re.fullmatch(_EITHER_HALF_OF_DAY, end) for end in ends)
    return ("times", period) if _is_period(period) and not lacks_am_or_pm else None


def _cause(word: str, following: str) -> str:
    """The next word may show that a date was meant, as in ``12 jan`` or ``til 31.1.27``."""
    if not word:
        return "the brackets are empty: remove them"
    is_time = re.search("[0-9]([ap]m|[-.:][0-9])", word)
    precedes_date = _is_date(following)  # so the fault is in the word alone
    pair = word if precedes_date else f"{word} {following}"
    if re.search(_MONTH, pair) or re.search(_DATE_SIGN, word if is_time else pair):
        fix = f"write {_DATE_ADVICE}"
    elif is_time:
        fix = (
            "write a start and an end that both have am or pm, as in [10am-11am], "
            "or use the 24-hour clock, as in [09.00-17.00]"
        )
    elif re.search("week|&|^and$", word):
        fix = "name the days, as in [mon-fri] or [sat, sun]"
    elif precedes_date:
        fix = (
            f"write 'from' or 'until' before the date, as in [until {following}], "
            "and put other text in round brackets"
        )
    else:
        fix = (
            "write dates, days, times or a duration, as in [until 2027-03-14 sat 9am-5pm 30s], "
            "and put other text in round brackets"
        )
    return f"cannot read {word!r}: {fix}"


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
        if kind in ("from", "until") and count > 1:
            raise ValueError(
                "it has too many dates: keep one date or one range, as in "
                "[from 2027-03-01 until 2027-03-14], and copy the file for other dates"
            )
        if (runs[kind] if kind in ("days", "times") else count) > 1:
            raise ValueError(_REPEATS[kind])
    values = dict(parts)
    if "until" in values and values.get("from", "") > values["until"]:
        raise ValueError(
            "it ends before it starts: check the dates. Over New Year, the end needs the next year"
        )

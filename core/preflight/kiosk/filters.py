"""The filters of the kiosk's templates. They are not public, so their names begin with "_"."""

from __future__ import annotations

from collections.abc import Callable

from preflight.action_rules import Values
from preflight.kiosk.inputs import NO_EXTENSION, find_problems, screen_periods
from preflight.parsing.addresses import Address
from preflight.parsing.periods import timetable

_SITE = "http://127.0.0.1:28417/"  # as in linux-kiosk/server.conf

_Parse = Callable[[object], Address]


def _pages(parse: _Parse, url: object, next_urls: list[object], args: list[object]) -> Values:
    """Return the ``url`` and ``next_urls`` for a kiosk's browser. No ``url`` means its own site.

    Every account can read these two. So addresses that have a login lose it there, and are listed
    in ``logins`` for the browser's extension, unless ``args`` turn that off.
    """
    pages = [url or _SITE, *next_urls]
    logins: list[object] = []
    if not any(NO_EXTENSION.match(str(arg)) for arg in args):
        for index, page in enumerate(pages):
            if (address := parse(page)).login:
                logins.append(address.url)
                pages[index] = address.without_login
    return {"url": pages[0], "next_urls": pages[1:], "logins": logins}


def _hours(_parse: _Parse, hours: object) -> Values:
    """Return the ``timetable`` of ``screen_hours``, or else the ``problem`` with it."""
    periods, problem = screen_periods(hours)
    return {"timetable": timetable(periods), "problem": problem}


def _checks(_parse: _Parse, inputs: Values) -> list[Values]:
    """Return the items of the kiosk's first step: one for each problem, or else a valid one."""
    problems = [message for _, message in find_problems(inputs)]
    return [{"name": name, "valid": not problems} for name in problems or ["all inputs"]]


FILTERS = {"_hours": _hours, "_kiosk_checks": _checks, "_kiosk_pages": _pages}

"""Filters for the built-in actions. They are not public, so their names begin with "_"."""

from __future__ import annotations

from collections.abc import Mapping

from jinja2 import pass_context
from jinja2.runtime import Context

from preflight.parsing.addresses import parse_address
from preflight.parsing.nested import as_dict
from preflight.parsing.periods import timetable
from preflight.templating.derived import TakenApart
from preflight.templating.filters import ON_DERIVED
from preflight.templating.kiosk_inputs import NO_EXTENSION, kiosk_problems, screen_periods
from preflight.templating.values import as_text, plain

_KIOSK_SITE = "http://127.0.0.1:28417/"  # as in linux-kiosk/server.conf


@pass_context
def _address(context: Context, value: object) -> dict[str, object]:
    """Return the fields of :class:`preflight.parsing.addresses.Address`."""
    text = str(as_text(value))
    address = parse_address(text)
    # Masking the scheme would hide every "https" in the run.
    private = [address.url, address.without_login, address.host, address.login]
    context[ON_DERIVED](TakenApart(text, (address.login, address.without_login)), private)
    return address._asdict()


@pass_context
def _kiosk_pages(
    context: Context, url: object, next_urls: list[object], args: list[object]
) -> dict[str, object]:
    """Return the ``url`` and ``next_urls`` for a kiosk's browser. No ``url`` means its own site.

    Every account can read these two. So addresses that have a login lose it there, and are listed
    in ``logins`` for the browser's extension, unless ``args`` turn that off.
    """
    pages = [as_text(url) or _KIOSK_SITE, *next_urls]
    logins: list[object] = []
    if not any(NO_EXTENSION.match(str(arg)) for arg in args):
        for index, page in enumerate(pages):
            if (address := _address(context, page))["login"]:
                logins.append(address["url"])
                pages[index] = address["without_login"]
    return {"url": pages[0], "next_urls": pages[1:], "logins": logins}


def _hours(value: object) -> dict[str, object]:
    """Return the ``timetable`` of ``screen_hours``, or else the ``problem`` with it."""
    periods, problem = screen_periods(plain(value))
    return {"timetable": timetable(periods), "problem": problem}


def _kiosk_checks(inputs: object) -> list[dict[str, object]]:
    """Return the items of the kiosk's first step: one for each problem, or else a valid one."""
    problems = [message for _, message in kiosk_problems(as_dict(plain(inputs)))]
    return [{"name": name, "valid": not problems} for name in problems or ["all inputs"]]


ACTION_FILTERS: Mapping[str, object] = {
    "_address": _address,
    "_hours": _hours,
    "_kiosk_checks": _kiosk_checks,
    "_kiosk_pages": _kiosk_pages,
}

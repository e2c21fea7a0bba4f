"""Filters for the built-in actions. They are not public, so their names begin with "_"."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import cast

from jinja2 import pass_context
from jinja2.runtime import Context

from preflight.parsing.addresses import parse_address
from preflight.parsing.periods import PERIOD, PERIOD_HINT, timetable
from preflight.templating.derived import TakenApart
from preflight.templating.filters import ON_DERIVED
from preflight.templating.values import Missing, as_text


@pass_context
def _address(context: Context, value: object) -> dict[str, object]:
    """Return the fields of :class:`preflight.parsing.addresses.Address`."""
    text = str(as_text(value))
    address = parse_address(text)
    # Masking the scheme would hide every "https" in the run.
    private = [address.url, address.without_login, address.host, address.login]
    context[ON_DERIVED](TakenApart(text, (address.login, address.without_login)), private)
    return address._asdict()


def _hours(value: object) -> dict[str, object]:
    """Return the ``timetable`` of a list of periods, or else the ``problem`` with it."""
    if isinstance(value, Missing):
        value.fail()
    if not isinstance(value, list):
        return {"timetable": [], "problem": "write a list, such as ['tue-sun 09:30-18:00']"}
    periods = [str(as_text(period)) for period in cast("list[object]", value)]
    for period in periods:
        if not re.match(PERIOD, period):
            problem = f"{period!r} is not a period: write {PERIOD_HINT}, in quotes"
            return {"timetable": [], "problem": problem}
    return {"timetable": timetable(periods), "problem": ""}


ACTION_FILTERS: Mapping[str, object] = {"_address": _address, "_hours": _hours}

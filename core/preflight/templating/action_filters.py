"""Filters for the built-in actions. They are not public, so their names begin with "_"."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial

from jinja2 import pass_context
from jinja2.runtime import Context

from preflight.builtin_actions import ALL_RULES
from preflight.parsing.addresses import Address, parse_address
from preflight.templating.derived import TakenApart
from preflight.templating.filters import ON_DERIVED, USES_SECRET
from preflight.templating.values import as_text, plain


def _parse_masked(context: Context, value: object) -> Address:
    text = str(as_text(value))
    address = parse_address(text)
    # Masking the scheme would hide every "https" in the run.
    private = [address.url, address.without_login, address.host, address.login]
    context[ON_DERIVED](TakenApart(text, (address.login, address.without_login)), private)
    return address


@pass_context
def _address(context: Context, value: object) -> dict[str, object]:
    return _parse_masked(context, value)._asdict()


@pass_context
def _uses_secret(context: Context, name: str) -> bool:
    """Return whether any part of the input with that name is made from a secret."""
    return context[USES_SECRET](name)


def _as_filter(declared: Callable[..., object]) -> object:
    @pass_context
    def call(context: Context, *values: object) -> object:
        return declared(partial(_parse_masked, context), *map(plain, values))

    return call


ACTION_FILTERS: Mapping[str, object] = {
    "_address": _address,
    "_uses_secret": _uses_secret,
    **{name: _as_filter(each) for rules in ALL_RULES for name, each in rules.filters.items()},
}

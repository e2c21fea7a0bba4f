"""In a retry, hide what a repeated reading no longer finds as the earlier run did."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from contextlib import suppress
from typing import cast

from preflight.errors import PreflightError, Reason
from preflight.parsing.nested import as_dict
from preflight.templating.results import Result, Unavailable

_DIFFERS = Unavailable(
    Reason.NOT_RESUMABLE,
    "has changed since the earlier run read it, so a retry cannot tell what this task should do: "
    "see on the target whether its work is done, then use apply",
)


def without_differences(
    result: Result, before: Mapping[str, str], now: Mapping[str, str]
) -> Result:
    """Make the fields of a repeated reading unreadable if their digests differ."""
    fields = {name for name in (*before, *now) if before.get(name) != now.get(name)}
    if "results" not in set(result):  # `in` on the result itself would read the field
        return _without(result, fields)
    entries = cast("list[Result]", result["results"])
    return result.replace(results=[_without(entry, fields) for entry in entries])


def _without(result: Result, fields: Collection[str]) -> Result:
    """Hide the fields. One that only repeats the others stays, with the same fields hidden."""
    hidden: dict[str, object] = dict.fromkeys(fields, _DIFFERS)
    for name in set(result).intersection(fields):
        if copied := _copied_fields(result, name):
            hidden[name] = _without(Result(f"{result.path}.{name}", copied), set(fields) - {name})
    return result.replace(**hidden)


def _copied_fields(result: Result, name: str) -> Mapping[str, object]:
    """Return the field ``name`` if it is a map of the result's other fields, or else nothing."""
    with suppress(PreflightError):
        inner = as_dict(result[name])
        if all(key in result and result[key] == value for key, value in inner.items()):
            return inner
    return {}

"""Validate the names of warnings that a user has written."""

from __future__ import annotations

from preflight.parsing.suggest import did_you_mean
from preflight.warnings import MERGED, RETIRED, Warn


def unknown_warning(name: str) -> str:
    """Return why ``name`` is not the name of a warning, or an empty string."""
    if name in RETIRED or name in MERGED or name in set(Warn):
        return ""
    hint = did_you_mean(name, map(str, Warn)) or ": 'preflight help warnings' lists them"
    return f"unknown warning {name!r}{hint}"

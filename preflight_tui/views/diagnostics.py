"""Group and format the engine's diagnostics, such as a full disk or an insecure connection."""

from __future__ import annotations

import re
from collections.abc import Iterable

from preflight.events import Diagnostic
from preflight.warnings import named_text
from preflight_tui.views.parts import Parts
from preflight_tui.views.sanitize import plain
from preflight_tui.views.store import Store
from preflight_tui.views.warnings import around_name

_MAX_ERRORS = 5  # the record has all of them
_DIGITS = re.compile("[0-9]+")


def banner(store: Store) -> Parts:
    """Return the latest run-wide error as a header banner while the run is active."""
    errors = [
        diagnostic
        for diagnostic in store.diagnostics
        if diagnostic.level == "error" and not diagnostic.target
    ]
    if not errors or store.grid.finished is not None:
        return []
    return [(f"{plain(errors[-1].summary)}; the run continues", "error")]


FAILS_ON_WARNING = "A warning that is set to error fails this run"


def fails_on_warning(store: Store) -> bool:
    """Return whether a warning has become an error. That fails the run, even if no task fails."""
    return any(entry.level == "error" and entry.code for entry in store.diagnostics)


def lines(store: Store) -> list[Parts]:
    """Return one line per group of errors, then one per warning."""
    errors = group_similar(entry for entry in store.diagnostics if entry.level == "error")
    return [
        *([(format_group(group), "error")] for group in errors[-_MAX_ERRORS:]),
        *([(f"warning: {plain(warning.describe())}", "warning")] for warning in store.warnings),
    ]


def group_similar(diagnostics: Iterable[Diagnostic]) -> list[list[Diagnostic]]:
    """Group similar warnings and errors across targets, dropping informational messages."""
    groups: dict[tuple[str, str], list[Diagnostic]] = {}
    for diagnostic in diagnostics:
        if diagnostic.level != "info":
            groups.setdefault(group_key(diagnostic), []).append(diagnostic)
    return list(groups.values())


def group_key(diagnostic: Diagnostic) -> tuple[str, str]:
    """Return a diagnostic's level and its text without target name and numbers."""
    text = "".join(around_name(diagnostic.target, diagnostic.summary))
    return diagnostic.level, _DIGITS.sub("", text)


def format_group(group: list[Diagnostic]) -> str:
    """Format a group as its first diagnostic plus the number of other targets."""
    first, more = group[0], len({diagnostic.target for diagnostic in group}) - 1
    others = f" and {more} more" if more else ""
    prefix = f"{plain(first.target)}{others}: " if first.target else ""
    summary = named_text(first.summary, first.code) if first.level == "warning" else first.summary
    return f"{first.level}: {prefix}{plain(summary)}"

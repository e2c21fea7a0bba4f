"""Word the run's warnings and the engine's errors, such as a full disk, for the console."""

from __future__ import annotations

from preflight_tui.views.store import Store
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import plain

FAILS_ON_WARNING = "A warning that is an error fails this run"
_MAX_ERRORS = 5  # the record has all of them


def banner(store: Store) -> Parts:
    """Return the latest run-wide error as a header banner while the run is active."""
    errors = [error for error in store.errors if not error.targets]
    if not errors or store.grid.finished is not None:
        return []
    return [(f"{plain(errors[-1].text)}; the run continues", "error")]


def fails_on_warning(store: Store) -> bool:
    """Return whether a warning has become an error. That fails the run, even if no task fails."""
    return any(error.name for error in store.errors)


def lines(store: Store) -> list[Parts]:
    """Return a line for each of the latest errors, and then one for each warning."""
    groups = ("error", list(store.errors)[-_MAX_ERRORS:]), ("warning", store.warnings)
    return [
        [(f"{level}: {plain(each.describe())}", level)] for level, group in groups for each in group
    ]

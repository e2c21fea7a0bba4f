"""The slower tests of ``../test_warnings.py``."""

from __future__ import annotations

from preflight.warnings import Warn, WarningPolicy
from preflight_tui.command.shared.docs.manual import entries_named
from tests.unit.docs.test_warnings import described as described


def test_help_shows_the_level_that_a_run_uses_and_the_declared_text(
    described: dict[Warn, str],
) -> None:
    for name in Warn:
        level = "Error" if WarningPolicy().is_error(name) else "Warning"
        shown = [section.text for section in entries_named(name)]
        assert f"**{level}.** {described[name]}" in shown, name

"""The expensive tests of ``../test_help.py``."""

from __future__ import annotations

from preflight.errors import Reason
from preflight.modules import BUILTINS
from preflight.warnings import Warn
from preflight_tui.command.shared.docs.manual import entries_named
from tests.e2e.cli.test_help import _small_terminal as _small_terminal


def test_covers_every_module_warning_and_error_code() -> None:
    for module in BUILTINS:
        assert f"modules/{module}" in [entry.page for entry in entries_named(module)]
    for warning in Warn:
        assert f"`{warning}`" in [entry.titles[-1] for entry in entries_named(warning)]
    for reason in Reason:
        assert any(f"| `{reason}`" in entry.text for entry in entries_named(reason)), reason

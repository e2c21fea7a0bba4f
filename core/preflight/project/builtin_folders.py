"""Where the built-in actions are installed."""

from pathlib import Path

_ENGINE = Path(__file__).parents[1]

BUILTIN_FOLDERS = (_ENGINE / "project" / "actions", _ENGINE / "launchers")
"""The action ``preflight/NAME`` is the folder ``NAME`` in one of these."""

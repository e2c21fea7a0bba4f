"""The built-in actions, one folder each. Those that only serve the others are in ``launchers``."""

from pathlib import Path

_ENGINE = Path(__file__).parents[1]

BUILTIN_FOLDERS = (_ENGINE / "builtin_actions", _ENGINE / "launchers")
"""The action ``preflight/NAME`` is the folder ``NAME`` in one of these."""

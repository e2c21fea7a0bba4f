"""The built-in actions, one folder each. Those that only serve the others are in ``launchers``."""

from pathlib import Path

from preflight import kiosk
from preflight.action_rules import ActionRules, FolderRules
from preflight.kiosk.inputs import KIOSK

_ENGINE = Path(__file__).parents[1]

BUILTIN_FOLDERS = (_ENGINE / "builtin_actions", _ENGINE / "launchers")
"""The action ``preflight/NAME`` is the folder ``NAME`` in one of these."""

_RULES = {KIOSK: kiosk.RULES}
ALL_RULES = tuple(_RULES.values())
_FOLDER_RULES = {path: each for rules in ALL_RULES for path, each in rules.folders.items()}


def rules_of(ref: str) -> ActionRules:
    """Return what the action with this ``uses`` declares, which is nothing for most."""
    return _RULES.get(ref) or ActionRules()


def folder_rules(path: str) -> FolderRules:
    """Return what an action declares about a folder on the target."""
    return _FOLDER_RULES.get(path) or FolderRules()

"""Generic code learns about the kiosk only from what the action declares."""

import ast
import re
from pathlib import Path

import pytest
import yaml

import preflight
import preflight_tui

ENGINE, TUI = (Path(package.__file__).parent for package in (preflight, preflight_tui))
ACTION = yaml.safe_load((ENGINE / "builtin_actions/linux-kiosk/action.yml").read_text())
# These inputs' names mean something else in other code.
HOMONYMS = {"url", "username", "args", "state", "keyboard", "rotate"}
INPUTS = ACTION["inputs"].keys() - HOMONYMS
REGISTRIES = {
    ENGINE / "builtin_actions/__init__.py",
    ENGINE / "warnings/catalogue.py",
    TUI / "views/changes/describers.py",
}
OWN_COMMAND = ENGINE / "slides.py"  # it is about kiosks alone, but reads the status, a higher layer


def mentions(source):
    """Yield the identifiers and values that are the kiosk's. Sentences may speak of it."""
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Constant):
            text = str(node.value)
            if text in INPUTS or re.fullmatch(r"\S*(linux-|preflight[-/])kiosk\S*", text):
                yield text
        else:
            names = (getattr(node, field, None) for field in ("id", "attr", "name", "module"))
            yield from (name for name in names if "kiosk" in str(name).lower())


@pytest.mark.parametrize(
    "source",
    [
        "ref == 'preflight/linux-kiosk'",
        "given.get('media_folder')",
        "dest.startswith('/var/lib/preflight-kiosk/')",
        "from preflight.kiosk.inputs import CONTENT",
        "task.is_kiosk",
    ],
)
def test_a_branch_is_noticed(source):
    assert any(mentions(source))


@pytest.mark.parametrize("root", [ENGINE, TUI / "views", TUI / "console"], ids=lambda it: it.name)
def test_generic_code_does_not_know_the_kiosk(root):
    found = {
        str(file.relative_to(root)): names
        for file in set(root.rglob("*.py")) - REGISTRIES - {OWN_COMMAND}
        if "kiosk" not in file.relative_to(root).parts and file.name != "demo_tour.py"
        if (names := set(mentions(file.read_text(encoding="utf-8"))))
    }
    assert not found, (
        "declare the fact in ActionRules. If an input's name means something else there, "
        f"add it to HOMONYMS in {__file__}"
    )

"""The architecture page lists each folder in which the controller stores something."""

from __future__ import annotations

import re

import pytest

from tests.support.pages import ROOT

PATHS_IN_THE_SOURCE = {
    ".preflight/": r'"\.preflight"(?: /|,) "([\w.-]+)"(?<!"plugins")',
    "~/.cache/preflight-tui/": r'user_folder\("XDG_CACHE_HOME", "\.cache"\) / "([\w.-]+)"',
    "~/.local/state/preflight-tui/": r'\bstate_folder\(\) / "([\w.-]+)"',
}
"""How the source names an entry of each folder. Only users write to ``~/.preflight/plugins``."""


@pytest.mark.parametrize("folder", PATHS_IN_THE_SOURCE)
def test_architecture_lists_every_entry_of_the_folder(folder: str) -> None:
    files = [file for part in ("core", "preflight_tui") for file in (ROOT / part).rglob("*.py")]
    source = "\n".join(file.read_text("utf-8") for file in files)
    names = set(re.findall(PATHS_IN_THE_SOURCE[folder], source))
    page = (ROOT / "docs/internals/architecture.md").read_text("utf-8")
    assert len(names) >= 4
    assert {name for name in names if f"{folder}{name}" not in page} == set()

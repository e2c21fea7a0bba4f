"""The help's first page and its search, on a small terminal."""

from __future__ import annotations

import re

from preflight_tui.console.interface import Options
from screenshots.home_scenes import FixedHome
from tests.tui.harness import Console, open_app

SMALL = (80, 24)


def listed(ui: Console) -> list[str]:
    """Return the keys of the help's visible rows."""
    return re.findall(r"┃ (\S+(?:, \S+)*)  +[^\s┃]", ui.text)


async def test_the_help_at_home_has_the_palette_and_a_search() -> None:
    async with open_app(FixedHome("museum", Options()), SMALL) as ui:
        await ui.press("?")
        assert {"F, /", "m", ":"} <= {*listed(ui)}
        await ui.press("/", *"tags")
        assert listed(ui) == ["T"]


async def test_the_help_in_an_empty_folder_has_only_keys_that_work_there() -> None:
    async with open_app(FixedHome("no-project", Options()), SMALL) as ui:
        await ui.press("?")
        assert listed(ui) == ["enter", "d", "i", ":", "?", "q"]

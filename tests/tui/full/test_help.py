"""The expensive tests of ``../test_help.py``."""

from __future__ import annotations

from preflight_tui.console.screens.help import HelpDialog
from tests.tui.harness import Opener, scene_lines
from tests.tui.test_help import SMALL, listed
from tests.tui.test_waves import first_wave


async def test_the_first_page_has_the_most_needed_keys_once(console: Opener) -> None:
    async with console(scene_lines("running"), size=SMALL) as ui:
        for tab in "12586":
            await ui.press(tab, "?")
            assert [key for key in listed(ui) if key in ":y8z"] == [*":y8z"], tab
            await ui.press("escape")
    async with console(first_wave().lines, size=SMALL, keys=("1", "?")) as ui:
        assert {*":y8cPS"} <= {*listed(ui)}


async def test_the_search_lists_the_keys_of_all_panes_as_it_is_typed(console: Opener) -> None:
    async with console(scene_lines("running"), size=SMALL, keys=("?", "/")) as ui:
        await ui.press("o")
        assert listed(ui) == ["O", "o"]
        await ui.press("ctrl+u", *"OPEN pager")
        assert listed(ui) == ["o"]
        await ui.press(*"[/]")
        await ui.sees("Keyboard shortcuts · OPEN pager[/]", "No key matches.")
        await ui.press("escape")
        await ui.sees("this pane", "next failure")

        await ui.press("/", *"zoom", "enter")
        assert isinstance(ui.app.screen, HelpDialog)
        assert listed(ui) == ["z"]
        await ui.press("a")
        await ui.sees("cancel, retry, quit", "a fewer keys")
        await ui.press("/", *"zoom", "enter", "a")
        await ui.sees("cancel, retry, quit", "a fewer keys")

        await ui.press("/", *"zoom", "enter")
        await ui.click("maximize or restore")
        await ui.until(lambda: ui.app.screen.maximized)


async def test_the_search_has_the_users_own_key(console: Opener) -> None:
    user_keys = {"find.open": "u", "pane.zoom": "Z"}
    async with console(scene_lines("running"), size=SMALL, user_keys=user_keys, keys=("?",)) as ui:
        await ui.sees("u find")
        await ui.press("u", *"zoom")
        assert listed(ui) == ["Z"]

"""The expensive tests of ``../test_like_a_terminal.py``."""

import pytest
from textual.widgets import Input

from preflight_tui.console.screens.dialogs import Prompt
from preflight_tui.console.screens.picker import Picker
from tests.tui.harness import open_console, scene_lines


@pytest.mark.parametrize("key", ["alt+backspace", "ctrl+backspace"])
async def test_backspace_with_a_modifier_deletes_the_previous_word_in_every_field(key):
    async with open_console(scene_lines("green")) as ui:
        for open_field in (
            lambda: ui.app.push_screen(Prompt("Name")),
            lambda: ui.app.push_screen(Picker("Tags", [], [])),
            ui.app.action_command_palette,
        ):
            open_field()
            await ui.until(lambda: isinstance(ui.app.focused, Input))
            field = ui.app.focused
            await ui.press(*"ab-cd-ef", "left", "left", "left", key)
            await ui.until(lambda field=field: field.value == "ab--ef")
            await ui.app.pop_screen()

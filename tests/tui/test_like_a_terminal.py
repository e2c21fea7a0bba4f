"""Colours and editing keys behave as they do in a terminal."""

import pytest
from rich.color import Color, ColorSystem
from textual.widgets import Input

from preflight_tui.console.screens.dialogs import Prompt
from preflight_tui.console.screens.picker import Picker
from tests.tui.harness import open_console, scene_lines

RED, MAGENTA, BRIGHT = 1, 5, 8


async def test_red_and_magenta_differ_in_every_theme_and_colour_system():
    async with open_console(scene_lines("green")) as ui:
        for name in ui.app.available_themes:
            ui.app.theme = name
            palette = ui.app.ansi_theme.ansi_colors
            for system in (ColorSystem.TRUECOLOR, ColorSystem.EIGHT_BIT, ColorSystem.STANDARD):
                reds, magentas = (
                    {
                        Color.from_rgb(*palette[number]).downgrade(system).get_ansi_codes()
                        for number in (colour, colour + BRIGHT)
                    }
                    for colour in (RED, MAGENTA)
                )
                assert not reds & magentas, (name, system)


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

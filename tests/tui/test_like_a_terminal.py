"""Colours and editing keys behave as they do in a terminal."""

from rich.color import Color, ColorSystem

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

"""The console in terminals with few colours, or without UTF-8."""

import pytest
from rich.console import COLOR_SYSTEMS

from preflight_tui.console.interface import Options
from preflight_tui.console.panes.matrix import Matrix
from preflight_tui.console.theme import ANSI, CONTRAST, DARK, LIGHT, STYLES
from tests.tui.harness import scene_lines


@pytest.mark.full_except(
    "preflight-contrast-256", "preflight-dark-truecolor", "preflight-light-256"
)
@pytest.mark.parametrize("depth", ["truecolor", "256", "standard"])
@pytest.mark.parametrize("theme", [DARK.name, LIGHT.name, CONTRAST.name])
async def test_selection_and_text_differ_from_their_background(console, monkeypatch, theme, depth):
    def shown(colour):
        return colour.downgrade(COLOR_SYSTEMS[depth]).get_truecolor()

    def distance(first, second):
        return max(abs(a - b) for a, b in zip(shown(first), shown(second), strict=True))

    monkeypatch.setattr("textual.constants.COLOR_SYSTEM", depth)
    options = Options(theme=theme, adapt_colours=True)
    async with console(scene_lines("running"), options=options) as ui:
        pane = ui.app.screen.query_one(Matrix)
        rows = map(pane.render_line, range(pane.size.height))
        (bar,) = [next(iter(row)).style.bgcolor for row in rows if row.text.startswith("▸")]
        background = pane.named_style("").bgcolor
        assert distance(bar, background) >= (16 if depth == "truecolor" else 40)
        text = {name: pane.named_style(name).color for name in STYLES}
        for name, colour in text.items():
            assert min(distance(colour, bar), distance(colour, background)) >= 60, name
        meanings = ("ok", "warning", "error", "muted", "key")
        assert len({shown(text[name]) for name in meanings}) == len(meanings)
        await ui.press("ctrl+c")
        answers = ui.app.screen.query_one("#answers")
        bar, background = (next(iter(answers.render_line(y))).style.bgcolor for y in (0, 1))
        assert distance(bar, background) >= (16 if depth == "truecolor" else 20)


async def test_the_selection_is_underlined_in_the_terminals_own_colours(console):
    async with console(scene_lines("running"), options=Options(theme=ANSI.name)) as ui:
        matrix = ui.app.screen.query_one(Matrix)
        await ui.press("ctrl+c")
        for pane in (matrix, ui.app.screen.query_one("#answers")):
            rows = map(pane.render_line, range(pane.size.height))
            (row,) = [row for row in rows if all(part.style.underline for part in row)]
            assert row.text.startswith("▸")


@pytest.mark.parametrize("depth", ["truecolor", "256", "standard"])
@pytest.mark.parametrize("theme", [DARK.name, LIGHT.name])
async def test_text_selected_with_the_mouse_stands_out(console, monkeypatch, theme, depth):
    def look(row):
        style = list(row)[2].style  # the text, after its time and kind
        return style.bgcolor.downgrade(COLOR_SYSTEMS[depth]).get_truecolor(), style.reverse

    monkeypatch.setattr("textual.constants.COLOR_SYSTEM", depth)
    options = Options(theme=theme, adapt_colours=True)
    async with console(scene_lines("running"), options=options) as ui:
        pane = ui.app.screen.query_one("OutputPane")
        before = look(pane.render_line(0))
        pane.text_select_all()
        await ui.pilot.pause()
        assert look(pane.render_line(0)) != before

"""The expensive tests of ``../test_terminal_look.py``."""

import pytest
from rich.console import COLOR_SYSTEMS

from preflight_tui.console.interface import Options
from preflight_tui.console.panes.matrix import Matrix
from preflight_tui.console.theme import CONTRAST, DARK, LIGHT, STYLES
from tests.tui.harness import scene_lines
from tests.tui.terminal import fixable_project, on_pty


@pytest.mark.parametrize(
    ("locale", "is_ascii"),
    [
        pytest.param({"LANG": "C"}, True, id="C"),
        pytest.param({"LANG": "C.UTF-8", "LC_ALL": "POSIX"}, True, id="all"),
        pytest.param({"LANG": "C", "LC_CTYPE": "C.UTF-8"}, False, id="ctype"),
        pytest.param({}, False, id="unset"),
    ],
)
def test_the_console_follows_the_locale_and_term(tmp_path, locale, is_ascii):
    env = dict.fromkeys(("LANG", "LC_ALL", "LC_CTYPE", "COLORTERM"), "") | {"TERM": "xterm"}
    with on_pty(fixable_project(tmp_path), tmp_path, env=env | locale) as terminal:
        terminal.sees("FINISHED", ";44m")  # the selection's blue
        terminal.type("q")
        assert terminal.wait() == 1
        assert terminal.data.isascii() == is_ascii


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

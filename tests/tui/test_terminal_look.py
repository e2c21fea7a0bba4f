"""The console in terminals with few colours, or without UTF-8."""

from preflight_tui.console.interface import Options
from preflight_tui.console.panes.matrix import Matrix
from preflight_tui.console.theme import ANSI
from tests.tui.harness import scene_lines


async def test_the_selection_is_underlined_in_the_terminals_own_colours(console):
    async with console(scene_lines("running"), options=Options(theme=ANSI.name)) as ui:
        matrix = ui.app.screen.query_one(Matrix)
        await ui.press("ctrl+c")
        for pane in (matrix, ui.app.screen.query_one("#answers")):
            rows = map(pane.render_line, range(pane.size.height))
            (row,) = [row for row in rows if all(part.style.underline for part in row)]
            assert row.text.startswith("▸")

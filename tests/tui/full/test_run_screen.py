"""The expensive tests of ``../test_run_screen.py``."""

from __future__ import annotations

import re

from preflight_tui.console.interface import Options
from preflight_tui.console.panes.matrix import Matrix
from tests.tui.harness import Opener, scene_lines


async def test_two_hundred_targets_scroll_and_keep_the_cursor_in_sight(console: Opener) -> None:
    async with console(scene_lines("fleet")) as ui:
        await ui.press("end")
        await ui.sees("▸web-200")
        await ui.press("home")
        await ui.sees("▸web-001")
        await ui.press("pagedown", "pagedown")
        row = ui.app.cursor[0]
        await ui.sees(f"▸web-{row + 1:03}")


async def test_ascii_mode_paints_only_ascii(console: Opener) -> None:
    async with console(scene_lines("stopping"), options=Options(ascii=True)) as ui:
        await ui.sees("web-002")
        assert ui.text.isascii()
        await ui.press("K")
        await ui.sees("1.3 s left")
        assert ui.text.isascii()
        await ui.press("escape", "c")
        await ui.sees("Keep running")
        assert ui.text.isascii()


async def test_targets_sort_by_severity_and_duration(console: Opener) -> None:
    def order(text: str) -> list[str]:
        lines = text.splitlines()[5:11]
        return [line.strip("│▸ ").split()[0] for line in lines]

    async with console(scene_lines("failures"), live=False) as ui:
        inventory = order(ui.text)
        await ui.press("s")
        await ui.sees("Machines: worst first")
        assert order(ui.text)[:1] == ["db-01"]
        await ui.press("s")
        await ui.sees("Machines: slowest first")
        ui.app.store.grid.rows[2].elapsed_ms = 1e9
        ui.app.paint(None)
        await ui.pilot.pause()
        assert order(ui.text)[0] == "web-003"
        await ui.press("s")
        assert order(ui.text) == inventory


async def test_subtitle_matches_the_visible_rows_after_a_resize(console: Opener) -> None:
    async with console(scene_lines("fleet"), size=(160, 20), keys=("G",)) as ui:
        matrix = ui.app.screen.query_one(Matrix)
        for size in ((61, 17), (160, 40), (80, 24), (100, 30), (200, 50)):
            keys = ui.app.screen.query_one("#keys")
            await ui.pilot.resize_terminal(*size)
            await ui.until(lambda keys=keys, size=size: keys.size.width == size[0])
            await ui.pilot.pause()
            shown = re.findall(r"^│[ ▸]((?:web|db|kiosk)-\d+)", ui.text, re.MULTILINE)
            first, last = map(int, re.findall(r"(\d+)-(\d+) of 200", ui.text)[0])
            names = [ui.app.store.grid.rows[number].name for number in matrix.order]
            assert shown == names[first - 1 : last]
            assert f"▸{names[-1]}" in ui.text

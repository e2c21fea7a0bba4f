"""The expensive tests of ``../test_large_grid.py``."""

from __future__ import annotations

import re

import pytest

from preflight.events import HealthChecked
from preflight_tui.console.interface import Options
from preflight_tui.demo.scene import Scene
from screenshots.large_grid import large_grid
from tests.tui.harness import Opener, scene_lines


async def test_rows_name_their_task_and_unseen_problems_are_counted(console: Opener) -> None:
    scene = large_grid()
    async with console(scene.lines, size=(120, 35)) as ui:
        grid = ui.app.store.grid
        rows = re.findall(r"^│[ ▸]lobby-.*", ui.text, re.MULTILINE)
        assert len(rows) == 18
        for number, line in enumerate(rows):
            for column in grid.running(number) + grid.needing_attention(number):
                assert grid.columns[column].name in line
        await ui.sees("↓ 4 problems below  dinosaurs-08")
        await ui.press("end")
        await ui.sees("↑ 5 problems above")
        for verdict, count in (("unhealthy", 6), ("healthy", 5)):
            scene.emit(HealthChecked(target="lobby-06", phase="after", verdict=verdict))
            await ui.push(scene.lines[-1:])
            await ui.sees(f"↑ {count} problems above")
        await ui.click("problems above")
        await ui.sees("▸lobby-04")


async def test_help_begins_with_the_focused_panes_keys(console: Opener) -> None:
    async with console(scene_lines("running"), size=(160, 45), keys=("question_mark",)) as ui:
        await ui.sees("next failure", "a all keys")
        assert "$PAGER" not in ui.text
        await ui.press("escape", "enter", "question_mark")
        await ui.sees("$PAGER")
        assert "next failure" not in ui.text
        await ui.press("a")
        await ui.sees("$PAGER", "next failure")


@pytest.mark.parametrize(("theme", "code"), [("dark", 30), ("light", 97)])
async def test_text_in_the_backgrounds_colour_is_legible(
    console: Opener, theme: str, code: int
) -> None:
    scene = Scene()
    scene.start(["a"], [("print", "shell")])
    scene.begin("a", 0)
    scene.output("a", 0, f"\x1b[{code}mhidden\x1b[31mred")
    async with console(scene.lines, options=Options(theme=f"preflight-{theme}"), keys=("2",)) as ui:
        styles = {text: style for strip in ui.pilot.strips() for text, style, _ in strip}
        hidden, red = styles["hidden"], styles["red"].color.get_truecolor()
        assert abs(hidden.color.get_truecolor().green - hidden.bgcolor.get_truecolor().green) > 100
        assert red.red > red.green + 50

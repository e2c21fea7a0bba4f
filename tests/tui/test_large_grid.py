"""The grid, the search and the help in a run of a real playbook's size."""

from __future__ import annotations

import re

import pytest

from preflight.events import Diagnostic, HealthChecked
from preflight_tui.console.interface import Options
from preflight_tui.console.panes.matrix import Matrix
from preflight_tui.demo.scene import Scene
from screenshots.large_grid import large_grid
from tests.support.tree import tree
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


async def test_a_finished_run_gives_the_width_of_short_statuses_to_its_tasks(console: Opener):
    scene = Scene()
    scene.start(["lobby"], [(f"task {number}", "shell") for number in range(45)])
    scene.contact("lobby")
    for task in range(45):
        if task < 2:
            scene.run("lobby", task, "ignored", error="exit 1")
        else:
            scene.run("lobby", task, "changed")
    scene.close("lobby")
    async with console(scene.lines, size=(80, 24)) as ui:
        await ui.sees("43 changed, 2 ignored", "of 45")
        scene.finish()
        await ui.push(scene.lines[-1:])
        await ui.press("1")
        await ui.sees(f"lobby    xx{'~' * 43}  43 changed, 2 ignored│")
        assert "of 45" not in ui.text


async def test_search_steps_through_the_whole_run(console: Opener) -> None:
    scene = tree("a", "b", "c", uses="preflight/linux-app")
    scene.emit(Diagnostic(level="info", summary="oom in the run"))
    for target, task in (("a", 0), ("b", 2), ("c", 4)):
        scene.begin(target, task)
        scene.output(target, task, "before", f"oom on {target}", "after")
    async with console(scene.lines, keys=("slash", *"oom", "enter")) as ui:
        await ui.sees("▸a", "/oom 2 of 4", "n next", "y copy")
        await ui.press("n")
        await ui.sees("▸b", "oom on b", "/oom 3 of 4")
        assert ui.app.cursor == (1, 2), "the step is inside a folded action"
        await ui.press("n", "n")
        await ui.sees("Messages of the run", "oom in the run", "/oom 1 of 4")
        await ui.press("escape")
        await ui.sees("▸c", "oom on c")


async def test_search_finds_names_and_a_miss_moves_nothing(console: Opener) -> None:
    async with console(scene_lines("running"), keys=("slash", *"zz", "enter")) as ui:
        await ui.sees('"zz" was not found in this run.', "▸web-002")
        assert isinstance(ui.app.focused, Matrix)
        await ui.press("6", "slash", *"k-17", "enter")
        await ui.sees("▸kiosk-17")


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

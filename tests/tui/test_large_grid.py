"""The grid, the search and the help in a run of a real playbook's size."""

from __future__ import annotations

from preflight.events import Diagnostic
from preflight_tui.console.panes.matrix import Matrix
from preflight_tui.demo.scene import Scene
from tests.support.tree import tree
from tests.tui.harness import Opener, scene_lines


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

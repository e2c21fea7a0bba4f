"""A built-in action is one task in the output, the grid and the cancel dialog."""

import pytest

from preflight.events import Diagnostic, PlannedAction, PlannedTask, TargetStarted
from preflight_tui.demo.scene import Scene

STEPS = ("Read the group", "Account", "Packages", "Start")


def installing():
    """Return a run of one task on one machine, in its third step."""
    scene = Scene()
    scene.start(["lobby"], [])
    scene.tasks = [PlannedTask(key=f"kiosk/{name}", name=name, module="shell") for name in STEPS]
    action = PlannedAction(key="kiosk", name="Kiosk", uses="preflight/linux-kiosk")
    scene.emit(TargetStarted(target="lobby", transport="ssh", tasks=scene.tasks, actions=[action]))
    scene.begin("lobby", 0)
    scene.output("lobby", 0, "1001")
    scene.end("lobby", 0, "ok")
    scene.run("lobby", 1, "changed", message="created the account", after_s=60)
    scene.begin("lobby", 2, "apply")
    scene.output("lobby", 2, "Unpacking mpv")
    return scene


async def finish(ui, scene):
    sent = len(scene.lines)
    scene.end("lobby", 2, "changed", message="installed mpv", after_s=180)
    scene.run("lobby", 3)
    await ui.push(scene.lines[sent:])


@pytest.mark.parametrize("size", [(80, 24), (120, 36)])
async def test_changes_accumulate_under_the_duration_of_the_whole_task(console, size):
    scene = installing()
    async with console(scene.lines, size=size) as ui:
        await ui.sees("Kiosk: Packages: Unpacking mpv", "out    Unpacking mpv", "running 01:00")
        await finish(ui, scene)
        await ui.sees("~ Account: created the", "~ Packages: installed mpv", "changed after 04:00")
        for hidden in ("Unpacking", "Read the group", "1001", "Tasks of"):
            assert hidden not in ui.text
        await ui.press("plus")
        await ui.sees("Tasks of", "Read the group")


async def test_a_warning_and_a_failure_keep_their_output(console):
    scene = installing()
    scene.emit(Diagnostic(level="warning", target="lobby", task="kiosk/Packages", summary="old"))
    scene.output("lobby", 2, "mpv is old")
    scene.end("lobby", 2, "ok")
    scene.begin("lobby", 3)
    scene.output("lobby", 3, "no display")
    scene.end("lobby", 3, "failed", error="exit 1")
    async with console(scene.lines, size=(80, 24), keys=("2",)) as ui:
        await ui.sees("~ Account", "mpv is old", "no display", "Start: failed", "exit 1")


async def test_lines_stay_in_place_during_a_search(console):
    scene = installing()
    async with console(scene.lines, keys=("slash", *"Unp", "enter")) as ui:
        await finish(ui, scene)
        await ui.sees("Packages: changed", "Unpacking mpv", "/Unp 1 of 1")


async def test_a_search_counts_a_match_in_a_steps_one_line(console):
    async with console(installing().lines, keys=("slash", *"created", "enter")) as ui:
        await ui.sees("created the account", "/created 1 of 1")


@pytest.mark.parametrize(
    ("key", "path"), [("c", "lobby/kiosk"), ("a", "lobby/kiosk"), ("t", "lobby"), ("C", "")]
)
async def test_one_way_to_cancel_is_listed_and_all_keys_work_in_a_later_step(console, key, path):
    scene = installing()
    async with console(scene.lines, keys=("c",)) as ui:
        scene.end("lobby", 2, "changed")
        scene.begin("lobby", 3)
        await ui.push(scene.lines[-2:])
        await ui.sees("Cancel 01 Kiosk: Start on lobby?", "Cancel this task")
        assert "Cancel all of" not in ui.text
        assert "whole run" not in ui.text
        await ui.press(key)
        await ui.until(lambda: ui.feed.cancels)
        assert ui.feed.cancels == [(path, False)]

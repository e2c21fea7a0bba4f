"""The expensive tests of ``../test_one_task.py``."""

import pytest

from tests.tui.test_one_task import installing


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

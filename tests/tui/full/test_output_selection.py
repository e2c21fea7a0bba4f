"""The expensive tests of ``../test_output_selection.py``."""

from __future__ import annotations

import pytest
from textual import events

from preflight_tui.console.panes.matrix import Matrix
from tests.support.tree import tree
from tests.tui.harness import Opener, scene_lines
from tests.tui.test_mouse import mouse
from tests.tui.test_output import body, long_scene, output_pane
from tests.tui.test_output_selection import LONG, SMALL, copied, fleet, place, write_part
from tests.tui.test_output_selection import no_tmux as no_tmux


async def test_the_arrows_move_a_selection_and_shift_extends_it(console: Opener) -> None:
    scene = long_scene(100)
    async with console(scene.lines, size=SMALL, keys=("v", "up", "shift+up", "shift+up")) as ui:
        assert await copied(ui) == "line 96\nline 97\nline 98"
        scene.output("web", 0, *["new"] * 50)
        await ui.push(scene.lines[-1:])
        await ui.press("up", "m", "shift+down", "m")
        await ui.sees("2 marked", "2 selected", "▸line 95", "▸line 96")
        await ui.press("m", "g", "up", "down")
        assert "marked" not in ui.text
        assert await copied(ui) == "line 0"
        await ui.press("pagedown", "down")
        assert f"{await copied(ui)} " in body(ui), "the view goes along"
        await ui.press("escape")
        assert (await copied(ui)).count("\n") > 3


async def test_a_click_selects_a_line_and_escape_follows_again(console: Opener) -> None:
    async with console(long_scene(100).lines, keys=("2",)) as ui:
        for kind in [events.MouseDown, events.MouseUp] * 2:
            event = mouse(kind, *place(ui, "line 90"))
            event.time = 0  # a double click, however slow the machine is
            ui.app.post_message(event)
            await ui.pilot.pause()
        await ui.sees("1 selected", "paused")
        assert await copied(ui) == "line 90"
        await ui.press("escape")
        await ui.sees("FOLLOW", "v select")


@pytest.mark.parametrize("tab", ["1", "8"])
async def test_a_match_is_copied_as_it_was_written(console: Opener, tab: str) -> None:
    async with console(fleet().lines, size=SMALL, keys=(tab, "/", *"^E:|zz", "enter")) as ui:
        await ui.sees("1 of 1")
        assert await copied(ui) == "E:\tbad sum"
        await ui.press("down")
        assert await copied(ui) == LONG
        await ui.press("escape")
        assert (output_pane(ui).find, output_pane(ui).selected) == (None, None)


@pytest.mark.parametrize("tab", ["1", "6"])
async def test_no_click_makes_y_copy_a_widgets_name(console: Opener, tab: str) -> None:
    async with console(scene_lines("failures"), keys=(tab,)) as ui:
        screen = ui.app.screen
        for widget in [screen, *screen.query("*")]:
            widget.text_select_all()  # as a double or triple click does
            assert type(widget).__name__ not in (screen.get_selected_text() or "")


async def test_a_search_shows_matches_while_typing_and_escape_undoes_it(console: Opener) -> None:
    scene = tree("a", "b", uses="preflight/linux-app")
    for target, task in (("a", 0), ("b", 2)):
        scene.begin(target, task)
        scene.output(target, task, f"oom on {target}", *["more"] * 50)
    async with console(scene.lines) as ui:
        before = ui.text
        await ui.press("/", *"oom on b")
        await ui.sees("▸b", "/oom on b 1 of 1")
        await ui.press("z")
        await ui.sees("▸a", "/oom on bz not found")
        await ui.press("backspace", "escape")
        await ui.until(lambda: ui.text == before)
        assert isinstance(ui.app.focused, Matrix)
        await ui.press("6", "/", "o", "escape")
        assert ui.app.screen.TAB == "summary"


async def test_a_slow_pattern_is_reported(console: Opener) -> None:
    scene = long_scene(0)
    scene.output("web", 0, "a" * 80 + "!")
    async with console(scene.lines, keys=("2", "/", *"(a|aa)+$")) as ui:
        await ui.sees("not found as typed: the pattern is too slow")


async def test_a_selection_keeps_its_line_when_a_filter_gains_one_above(console: Opener) -> None:
    scene = long_scene(0)
    async with console(scene.lines, keys=("2", "&", *"done", "enter")) as ui:
        await write_part(ui, scene, "busy")
        scene.output("web", 0, "a done", "b done")
        await ui.push(scene.lines[-1:])
        await ui.press("/", "d", "enter", "N")
        await ui.sees("/d 1 of 2")
        await write_part(ui, scene, "all done")
        await ui.sees("/d 2 of 3")
        assert await copied(ui) == "a done"


async def test_all_machines_names_tasks_where_copies_and_searches_miss_them(
    console: Opener,
) -> None:
    async with console(fleet().lines, size=SMALL, keys=("8",)) as ui:
        await ui.sees("8 Output ▸ All machines", "Verify out    lobby  file 1.39")
        assert (await copied(ui, "Y")).count("Verify") == 2, "only the lines that start it"
        await ui.press("/", *"Verify", "enter")
        await ui.sees("/Verify 2 of 2")

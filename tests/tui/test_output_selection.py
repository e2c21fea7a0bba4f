"""Selecting and copying lines, searching as you type, and the tasks in All machines."""

from __future__ import annotations

import pytest
from textual import events

from preflight.events import Diagnostic, Line, LinePart, TaskOutput
from preflight_tui.console.interface import Options
from preflight_tui.console.panes.matrix import Matrix
from preflight_tui.demo.scene import Scene
from screenshots.home_scenes import FixedHome
from tests.support.tree import tree
from tests.tui.harness import Console, Opener, open_app, scene_lines
from tests.tui.test_mouse import mouse
from tests.tui.test_output import body, long_scene, output_pane

SMALL = (80, 24)
LONG = f"語 see  https://films.example/{'reel-' * 30}.mp4 {'and so on ' * 9}ENDS"


def fleet() -> Scene:
    scene = Scene()
    scene.start(["lobby", "shop"], [("Unpack", "shell"), ("Verify", "shell")])
    scene.emit(Diagnostic(level="info", summary="about the run"))
    for task in (0, 1):
        for target in ("shop", "lobby"):
            scene.begin(target, task)
            scene.output(target, task, *(f"file {task}.{number}" for number in range(40)))
            if (target, task) == ("shop", 0):
                scene.output(target, task, "\x1b[31mE:\x1b[0m\tbad sum", LONG, *["more"] * 40)
    return scene


async def copied(ui: Console, key: str = "y") -> str:
    ui.app.copy_to_clipboard("")
    await ui.press(key)
    await ui.until(lambda: ui.app.clipboard)
    await ui.press("x")  # removes the toast
    return ui.app.clipboard


def place(ui: Console, text: str) -> tuple[int, int]:
    """Return the cell of a text that has only narrow characters before it."""
    return next((line.index(text), y) for y, line in enumerate(ui.text.split("\n")) if text in line)


async def drag(ui: Console, start: tuple[int, int], end: tuple[int, int]) -> None:
    for kind, at in ((events.MouseDown, start), (events.MouseMove, end), (events.MouseUp, end)):
        ui.app.post_message(mouse(kind, *at))
        await ui.pilot.pause()


async def write_part(ui: Console, scene: Scene, text: str) -> None:
    line = Line("out", text, LinePart(line=1, redraws=True))
    scene.emit(TaskOutput(target="web", task="t01", lines=[line]))
    await ui.push(scene.lines[-1:])


@pytest.fixture(autouse=True)
def no_tmux(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("TMUX", raising=False)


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


async def test_a_drag_copies_characters_without_the_panes_breaks(console: Opener) -> None:
    scene = long_scene(0)
    scene.output("web", 0, "first", LONG, "last")
    async with console(scene.lines, size=SMALL, keys=("2", "v")) as ui:
        (x, y), last = place(ui, "first"), place(ui, "ast")
        await drag(ui, (x + 1, y), last)
        assert await copied(ui) == f"irst\n{LONG}\nla"
        await drag(ui, (x + 3, y + 1), (x + 5, y + 1))
        assert await copied(ui) == "see"
        await drag(ui, (2, y + 1), (78, last[1] - 1))
        assert await copied(ui) == LONG
        await ui.press("v")
        assert await copied(ui) == "print"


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


async def test_escape_returns_to_the_earlier_search_and_up_recalls(console: Opener) -> None:
    keys = ("2", "/", *"e 12", "enter", "/", *"e 5", "enter")
    async with console(long_scene(100).lines, size=SMALL, keys=keys) as ui:
        # On a busy machine the scan outlasts the keys, and the border still says "so far".
        await ui.sees("/e 5 1 of 11 ·")
        await ui.press("N", "shift+up")
        await ui.sees("/e 5 11 of 11 ·", "2 selected")
        before = ui.text
        await ui.press("/", "up")
        await ui.sees("find in the run: e 12", "/e 12 1 of 1")
        await ui.press("escape")
        await ui.until(lambda: ui.text == before)
        await ui.press("8", "/", "up")
        await ui.sees("All machines", "/e 5 11 of 11")


async def test_a_slow_pattern_is_reported(console: Opener) -> None:
    scene = long_scene(0)
    scene.output("web", 0, "a" * 80 + "!")
    async with console(scene.lines, keys=("2", "/", *"(a|aa)+$")) as ui:
        await ui.sees("not found as typed: the pattern is too slow")


async def test_a_rewritten_line_stays_selected_and_is_copied_as_it_is_now(console: Opener) -> None:
    scene = long_scene(0)
    async with console(scene.lines, keys=("2",)) as ui:
        await write_part(ui, scene, "got 10%")
        await ui.press("/", *"10%", "enter")
        await write_part(ui, scene, "got 99%")
        await ui.sees("/10% not found", "got 99%")
        assert await copied(ui) == "got 99%"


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


async def test_enter_opens_the_selected_lines_task_at_that_line(console: Opener) -> None:
    keys = ("8", "enter", "&", *"shop 7", "enter")
    async with console(fleet().lines, size=SMALL, keys=keys) as ui:
        await ui.sees("file 1.37")
        await ui.press("v", "g")
        await ui.sees("⏎ open", "y copy")
        await ui.press("enter")
        await ui.sees("shop · 01 Unpack", "1 selected", "out    file 0.7 ")
        assert await copied(ui) == "file 0.7"
        await ui.press("&", "E", "enter")
        await ui.sees("bad sum")
        await ui.press("8", "down", "enter")
        await ui.sees("shop · 01 Unpack", "out    file 0.17")
        assert await copied(ui) == "file 0.17"
        await ui.press("8", "escape", "escape", "/", *"about", "enter", "enter")
        await ui.sees("This line is about the whole run.")


async def test_the_log_viewer_searches_as_you_type_and_selects() -> None:
    async with open_app(FixedHome("museum", Options())) as ui:
        await ui.press("1", "l", "enter")
        await ui.sees("FOLLOW", "live")
        before = ui.text
        await ui.press("/", ".")
        await ui.sees("paused")
        await ui.press("escape")
        await ui.until(lambda: ui.text == before)
        await ui.press("v")
        await ui.sees("1 selected")
        await ui.press("escape")
        await ui.until(lambda: ui.text == before)

"""Selecting and copying lines, searching as you type, and the tasks in All machines."""

from __future__ import annotations

import pytest
from textual import events

from preflight.events import Diagnostic, Line, LinePart, TaskOutput
from preflight_tui.console.interface import Options
from preflight_tui.demo.scene import Scene
from screenshots.home_scenes import FixedHome
from tests.tui.harness import Console, Opener, open_app
from tests.tui.test_mouse import mouse
from tests.tui.test_output import long_scene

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


async def test_a_rewritten_line_stays_selected_and_is_copied_as_it_is_now(console: Opener) -> None:
    scene = long_scene(0)
    async with console(scene.lines, keys=("2",)) as ui:
        await write_part(ui, scene, "got 10%")
        await ui.press("/", *"10%", "enter")
        await write_part(ui, scene, "got 99%")
        await ui.sees("/10% not found", "got 99%")
        assert await copied(ui) == "got 99%"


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

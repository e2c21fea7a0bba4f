"""The run screen's content and navigation."""

from __future__ import annotations

from preflight.events import TargetStarted
from preflight_tui.console.panes.matrix import Matrix
from preflight_tui.console.screens.base import ConsoleScreen
from preflight_tui.console.screens.wire import WireScreen
from preflight_tui.demo.scene import Scene
from tests.tui.harness import Opener, scene_lines


async def test_cursor_stays_on_its_task_when_a_column_is_inserted(console: Opener) -> None:
    scene = Scene()
    scene.start(["a", "b"], [("copy", "shell"), ("restart", "shell")])
    scene.emit(TargetStarted(target="a", transport="ssh", tasks=scene.tasks[1:]))
    async with console(scene.lines) as ui:
        await ui.press("right")
        await ui.sees("a · 01 restart")
        before = len(scene.lines)
        scene.contact("b")
        await ui.push(scene.lines[before:])
        await ui.sees("a · 02 restart")
        assert ui.app.cursor == (0, 1)


async def test_long_unreachable_reason_is_wrapped(console: Opener) -> None:
    scene = Scene()
    scene.start(["web", "dino"], [("print", "shell")])
    scene.contact("web")
    reason = "10.0.4.3:5985 refused the login of operator (auth: ntlm): user or password is wrong"
    scene.unreachable("dino", reason, 0.1)
    async with console(scene.lines, keys=("n",), size=(80, 24)) as ui:
        await ui.sees("Did not run, dino could not be reached: 10.0.4.3:5985", "password is wrong")


async def test_escape_goes_home_and_never_quits(console: Opener) -> None:
    async with console(scene_lines("running")) as ui:
        await ui.press("2")
        assert isinstance(ui.app.screen, ConsoleScreen)
        assert ui.app.screen.TAB == "output"
        await ui.press("escape", "escape", "escape")
        await ui.sees("Machines × tasks")
        assert ui.app.is_running


async def test_the_matrix_opens_the_wire_of_its_task(console: Opener) -> None:
    async with console(scene_lines("wire")) as ui:
        assert isinstance(ui.app.focused, Matrix)
        await ui.press("w")
        screen = ui.app.screen
        assert isinstance(screen, WireScreen)
        row, column = ui.app.cursor
        grid = ui.app.store.grid
        assert screen.filter_text == f"{grid.rows[row].target} {grid.columns[column].key}"
        await ui.sees("shown")

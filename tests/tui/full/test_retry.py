"""The expensive tests of ``../test_retry.py``."""

from __future__ import annotations

from pathlib import Path

import pytest

from preflight.events import decode
from preflight.plan.completed_tasks import done_tasks
from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.screens.dialogs import ChoiceDialog, TextDialog
from preflight_tui.console.screens.summary import SummaryScreen
from preflight_tui.demo.scene import Scene
from preflight_tui.demo.scenes import SCENES
from preflight_tui.views.run_screens.unfinished import by_row
from preflight_tui.views.store import Store
from preflight_tui.views.tasks.states import State
from preflight_tui.views.text.clock import EngineClock
from tests.tui.harness import Opener, scene_lines


@pytest.mark.parametrize(
    ("keys", "path"),
    [
        (["r", "r"], "web-003/t07"),
        (["r", "t"], "web-003"),
        (["r", "R"], ""),
        (["R", "R"], ""),
        (["r", "down", "enter"], "web-003/t07"),
        (["r", "y"], "web-003/t07"),
    ],
)
async def test_confirmed_retry_starts_with_the_retry_path(
    console: Opener, keys: list[str], path: str
) -> None:
    async with console(scene_lines("failures"), live=False) as ui:
        await ui.press(*keys)
        await ui.until(lambda: ui.app.next_command)
        assert ui.app.next_command == [
            "retry",
            str(Path.cwd()),
            *([f"--only={path}"] if path else []),
        ]


async def test_dialog_describes_the_retry_and_defaults_to_no(console: Opener) -> None:
    async with console(scene_lines("failures"), live=False) as ui:
        await ui.press("r")
        await ui.sees("Retry 07 restart unit", "on web-003", "count as satisfied", "Not now")
        await ui.press("enter")
        assert not isinstance(ui.app.screen, ChoiceDialog)
        await ui.press("R")
        await ui.sees("Retry all unfinished tasks of this run?")
        await ui.press("escape")
        assert ui.app.is_running
        assert ui.app.next_command is None


async def test_summary_retries_the_selected_problem(console: Opener) -> None:
    async with console(scene_lines("failures"), live=False) as ui:
        await ui.press("6", "down", "r")
        assert isinstance(ui.app.screen, ChoiceDialog)
        summary = ui.app.screen_stack[-2]
        assert isinstance(summary, SummaryScreen)
        problem = summary.selected()
        assert problem is not None
        row, column = problem.rows[0], problem.column
        assert (row, column) != ui.app.cursor
        await ui.sees(f"on {ui.app.store.grid.rows[row].name}")


async def test_finished_task_offers_to_retry_its_target(console: Opener) -> None:
    async with console(scene_lines("failures"), live=False) as ui:
        await ui.press("left", "r")
        await ui.sees("Retry unfinished on web-003", "Retry all unfinished")
        assert "Retry this task" not in ui.text


async def test_complete_run_opens_no_dialog(console: Opener) -> None:
    async with console(scene_lines("green"), live=False) as ui:
        await ui.press("r")
        await ui.sees("Nothing is left to retry: every task is done.")
        assert not isinstance(ui.app.screen, ChoiceDialog)


async def test_key_bar_changes_when_the_run_ends(console: Opener) -> None:
    lines = scene_lines("failures")
    async with console(lines[:-1]) as ui:
        await ui.sees("c cancel")
        assert "r retry" not in ui.text
        await ui.push(lines[-1:])
        await ui.sees("r retry")
        assert "c cancel" not in ui.text


async def test_failed_retry_start_is_shown(console: Opener) -> None:
    async with console(scene_lines("failures"), live=False) as ui:
        ConsoleApp.start_run(ui.app, ["retry", "gone\x1b[2J"])
        await ui.sees("The retry did not start", "gone")
        assert isinstance(ui.app.screen, TextDialog)
        assert "\x1b" not in ui.text


@pytest.mark.parametrize("name", sorted(SCENES))
def test_console_and_engine_agree_on_unfinished_tasks(name: str) -> None:
    lines = scene_lines(name)
    store = Store(EngineClock())
    store.feed_all(lines)
    done = done_tasks(event for line in lines if (event := decode(line)) is not None)
    grid = store.grid
    expected = {
        number: [
            column
            for column, task in enumerate(grid.columns)
            if grid.state(number, column) is not State.ABSENT
            and task.key not in done.get(row.target, [])
        ]
        for number, row in enumerate(grid.rows)
    }
    assert by_row(store) == {row: columns for row, columns in expected.items() if columns}


async def test_run_cancelled_before_its_start_can_be_retried(console: Opener) -> None:
    scene = Scene()
    scene.start(["a", "b"], [])
    for target in ("a", "b"):
        scene.close(target, "not_started")
    scene.finish("cancelled", 130, not_started=2)
    async with console(scene.lines, live=False, keys=("R",)) as ui:
        await ui.sees("Retry all unfinished: all tasks on 2 machines")
        await ui.press("R")
        assert ui.app.next_command == ["retry", str(Path.cwd())]


@pytest.mark.parametrize(("key", "path"), [("y", "a"), ("t", "a"), ("r", "a/t01")])
async def test_yes_continues_the_target_of_a_cancelled_task(
    console: Opener, key: str, path: str
) -> None:
    scene = Scene()
    scene.start(["a"], [("build", "shell"), ("motd", "shell")])
    scene.contact("a")
    scene.run("a", 0, "cancelled")
    message = "build was cancelled before it"
    scene.end("a", 1, "skipped", reason="dependency-failed", message=message)
    scene.close("a", "cancelled")
    scene.finish("cancelled", 130)
    async with console(scene.lines, live=False) as ui:
        await ui.sees("after cancel")
        ui.app.move_cursor(0, 0)
        await ui.press("r", key)
        await ui.until(lambda: ui.app.next_command)
        assert ui.app.next_command == ["retry", str(Path.cwd()), f"--only={path}"]

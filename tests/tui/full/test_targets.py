"""The expensive tests of ``../test_targets.py``."""

from __future__ import annotations

from preflight_tui.console.interface import Options
from preflight_tui.demo.scenes import SCENES
from tests.tui.harness import Opener, scene_lines


async def test_a_filter_works_while_it_is_typed(console: Opener) -> None:
    async with console(scene_lines("running"), keys=("F", *"failed")) as ui:
        await ui.sees("show only machines with: failed", "1 of 6 machines", "web-003 · 07 restart")
        await ui.press("escape")
        await ui.sees("Machines × tasks", "kiosk-17")
        await ui.press("F", *"db", "enter")
        await ui.sees("1 of 6 machines · db", "db-01", "esc back")
        assert "kiosk-17" not in ui.text
        await ui.press("escape")
        await ui.sees("Machines × tasks", "kiosk-17")
        assert "esc back" not in ui.text


async def test_cursor_follows_the_run_within_the_filter(
    console: Opener,
) -> None:
    scene = SCENES["running"]()
    async with console(scene.lines, keys=("F", *"running", "enter")) as ui:
        before = len(scene.lines)
        for target, task in (("web-002", 4), ("web-004", 5)):
            scene.end(target, task, "ok")
            scene.close(target)
        await ui.push(scene.lines[before:])
        await ui.sees("1 of 6 machines · running", "▸db-01")
        await ui.press("c")
        await ui.sees("Cancel 03 ", "on db-01?")


async def test_first_target_to_match_an_empty_filter_gets_the_cursor(
    console: Opener,
) -> None:
    scene = SCENES["running"]()
    async with console(scene.lines, keys=("F", *"changed db", "enter")) as ui:
        await ui.sees("0 of 6 machines", "No machine matches the filter.")
        before = len(scene.lines)
        scene.end("db-01", 2, "changed")
        await ui.push(scene.lines[before:])
        await ui.sees("1 of 6 machines", "▸db-01")


async def test_marked_targets_are_cancelled_together_and_no_other(console: Opener) -> None:
    async with console(scene_lines("running"), keys=("F", *"running", "enter", "a", "up")) as ui:
        await ui.sees("3 marked")
        await ui.press("space", "c")
        await ui.sees("Cancel all tasks on these machines?", "2 marked machines")
        await ui.press("c")
        await ui.until(lambda: len(ui.feed.cancels) == 2)
    assert {path for path, _ in ui.feed.cancels} <= {"web-002", "web-004", "db-01"}


async def test_marked_targets_are_retried_together(console: Opener) -> None:
    options = Options(run_id="7f3a", record="/runs/7f3a/events.ndjson")
    async with console(scene_lines("failures"), live=False, options=options) as ui:
        await ui.press("F", *"failed", "enter", "a", "r")
        await ui.sees("Retry the marked machines")
        await ui.press("r")
        await ui.until(lambda: ui.app.next_command)
    command = ui.app.next_command or []
    assert command[:2] == ["retry", "/runs/7f3a"]
    assert len(command) > 3
    assert all(word.startswith("--only=") for word in command[2:])


async def test_escape_clears_the_marks(console: Opener) -> None:
    async with console(scene_lines("running"), keys=("space",)) as ui:
        await ui.sees("1 marked")
        await ui.press("escape")
        await ui.until(lambda: "marked" not in ui.text)

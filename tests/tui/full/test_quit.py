"""The expensive tests of ``../test_quit.py``."""

from __future__ import annotations

import pytest

from preflight_tui.console.screens.dialogs import ChoiceDialog
from preflight_tui.demo.scenes import SCENES
from tests.tui.harness import Opener, scene_lines


async def test_quit_asks_while_the_run_is_active(console: Opener) -> None:
    async with console(scene_lines("running")) as ui:
        await ui.press("q")
        await ui.sees("The run is still active.", "preflight-tui attach 7f3a", "Stay", "Detach")
        await ui.press("enter")
        assert ui.app.is_running
        assert not isinstance(ui.app.screen, ChoiceDialog)


async def test_cancel_and_quit_waits_for_the_end_of_the_run(console: Opener) -> None:
    scene = SCENES["running"]()
    async with console(scene.lines) as ui:
        await ui.press("q", "C")
        await ui.until(lambda: ui.feed.cancels == [("", False)])
        assert ui.app.is_running
        before = len(scene.lines)
        scene.finish("cancelled", 130, cancelled=6)
        ui.feed.push(scene.lines[before:])
        await ui.until(lambda: not ui.app.is_running)
        assert ui.app.return_value == 130


@pytest.mark.parametrize("key", ["q", "ctrl+q", "ctrl+c"])
async def test_finished_run_quits_immediately_with_its_exit_code(console: Opener, key: str) -> None:
    async with console(scene_lines("failures"), live=False) as ui:
        await ui.press(key)
        await ui.until(lambda: not ui.app.is_running)
        assert ui.app.return_value == 1

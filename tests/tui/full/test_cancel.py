"""The expensive tests of ``../test_cancel.py``."""

from __future__ import annotations

from textual.screen import ModalScreen

from preflight_tui.console.keys.table import TABLE
from preflight_tui.console.screens.dialogs import CancelProgress, ChoiceDialog
from preflight_tui.demo.scenes import SCENES
from tests.tui.harness import Opener, scene_lines


async def test_dialog_closes_when_the_run_ends(console: Opener) -> None:
    for key in ("c", "C", "q"):
        scene = SCENES["running"]()
        async with console(scene.lines, keys=(key,)) as ui:
            assert isinstance(ui.app.screen, ChoiceDialog)
            before = len(scene.lines)
            scene.finish("failed", 1, ok=2, failed=1)
            await ui.push(scene.lines[before:])
            await ui.sees("The run has already ended.", "FINISHED WITH FAILURES")
            assert not isinstance(ui.app.screen, ChoiceDialog)
            assert ui.feed.cancels == []


async def test_no_key_crashes_before_the_first_event(console: Opener) -> None:
    async with console([]) as ui:
        for key in TABLE:
            await ui.press(key.keys.split(",")[0])
            while isinstance(ui.app.screen, ModalScreen):
                await ui.press("escape")
            assert ui.app.is_running, key.id


async def test_run_can_be_cancelled_from_the_progress_dialog(
    console: Opener,
) -> None:
    async with console(scene_lines("running"), keys=("c", "t", "K")) as ui:
        await ui.until(lambda: isinstance(ui.app.screen, CancelProgress))
        await ui.press("C")
        await ui.sees("Cancel the whole run?")
        await ui.press("C")
        await ui.until(lambda: len(ui.feed.cancels) == 2)
        assert ui.feed.cancels[1] == ("", False)

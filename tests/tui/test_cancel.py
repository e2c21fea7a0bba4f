"""The cancel dialogs and the display of cancellation progress."""

from __future__ import annotations

from preflight.events import (
    CancelFinished,
    CancelRequested,
)
from preflight_tui.demo.scenes import SCENES
from tests.tui.harness import Opener, scene_lines


async def test_plugin_that_exits_while_stopping_is_shown_as_lost(console: Opener) -> None:
    async with console(scene_lines("lost"), keys=("K",)) as ui:
        await ui.sees("plugin exited unexpectedly, exit 1")


async def test_ctrl_c_asks_then_cancels_then_kills_then_leaves(console: Opener) -> None:
    async with console(scene_lines("running")) as ui:
        await ui.press("ctrl+c")
        await ui.sees("Cancel the whole run?")
        await ui.press("ctrl+c")
        await ui.until(lambda: ui.feed.cancels == [("", False)])
        await ui.press("ctrl+c")
        await ui.until(lambda: ui.feed.cancels == [("", False), ("", True)])
        await ui.press("ctrl+c")
        await ui.until(lambda: not ui.app.is_running)
        assert ui.app.return_value == 130


async def test_finished_target_offers_to_cancel_the_run(console: Opener) -> None:
    async with console(scene_lines("running")) as ui:
        await ui.press("up", "c")
        await ui.sees("Cancel the whole run instead")


async def test_a_target_that_waits_can_be_cancelled_alone(console: Opener) -> None:
    scene = SCENES["running"]()
    async with console(scene.lines, keys=("G", "c")) as ui:
        await ui.sees("Cancel all of kiosk-17?", "No task is running on it.")
        await ui.press("t", "K")
        await ui.until(lambda: ui.feed.cancels)
        assert ui.feed.cancels == [("kiosk-17", False)]
        before = len(scene.lines)
        scene.emit(CancelRequested(path="kiosk-17", by="operator", target="kiosk-17"))
        scene.emit(CancelFinished(path="kiosk-17", outcome="nothing_running", elapsed_ms=0))
        await ui.push(scene.lines[before:])
        await ui.sees("cancel of kiosk-17: nothing was running, and nothing will start")
        await ui.press("escape")
        line = next(line for line in ui.text.splitlines() if "▸kiosk-17" in line)
        assert line.count("⊘") == len(scene.tasks)
        assert "cancelled" in line
        await ui.press("right")
        await ui.sees("Cancelled before it started.")


async def test_warning_toast_survives_key_presses(console: Opener) -> None:
    async with console(scene_lines("running")) as ui:
        ui.app.notify("The disk is full.", severity="warning", timeout=600)
        await ui.press("down", "up")
        await ui.sees("The disk is full.")

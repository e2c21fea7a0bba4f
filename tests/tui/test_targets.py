"""Filtering and marking targets."""

from __future__ import annotations

from preflight_tui.demo.scenes import SCENES
from tests.tui.harness import Opener


async def test_selected_target_stays_after_it_stops_matching(console: Opener) -> None:
    scene = SCENES["running"]()
    async with console(scene.lines, keys=("F", *"running", "enter", "down", "up")) as ui:
        await ui.sees("3 of 6 machines · running", "▸web-002")
        before = len(scene.lines)
        scene.end("web-002", 4, "failed", message="exit 1")
        scene.close("web-002", "failed")
        await ui.push(scene.lines[before:])
        await ui.sees("▸web-002", "✗ 05 sync content", "exit 1")
        await ui.press("down")
        await ui.sees("2 of 6 machines · running", "▸web-004")

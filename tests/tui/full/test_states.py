"""The expensive tests of ``../test_states.py``."""

from __future__ import annotations

from tests.tui.harness import Opener, scene_lines


async def test_lost_engine_is_reported_on_every_screen(console: Opener) -> None:
    async with console(scene_lines("running")) as ui:
        ui.feed.end()
        await ui.sees("engine exited, last event", "INCOMPLETE", "r retry", "3 in an unknown state")
        await ui.sees("? state unknown", "engine exited mid-task", "? 05 sync content")
        await ui.press("c")
        await ui.sees("Cannot cancel: the engine has exited.")
        await ui.press("6")
        await ui.sees("Problems (4)", "it may still be running")
        await ui.press("3")
        await ui.sees("3 stopped")

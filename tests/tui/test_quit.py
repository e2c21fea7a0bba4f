"""Quitting the console, which asks before it detaches from or cancels a run."""

from __future__ import annotations

from tests.tui.harness import Opener, scene_lines


async def test_detach_exits_with_0_and_sends_no_request(console: Opener) -> None:
    async with console(scene_lines("running")) as ui:
        await ui.press("q", "d")
        await ui.until(lambda: not ui.app.is_running)
        assert ui.app.return_value == 0
        assert ui.feed.cancels == []

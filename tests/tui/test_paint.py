"""Incremental painting and idle behaviour."""

from __future__ import annotations

from tests.tui.harness import Opener, scene_lines


async def test_line_filters_are_reused(console: Opener) -> None:
    async with console(scene_lines("running")) as ui:
        first, second = ui.app.get_line_filters(), ui.app.get_line_filters()
        assert [id(each) for each in first] == [id(each) for each in second]

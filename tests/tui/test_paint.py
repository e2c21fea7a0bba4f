"""Incremental painting and idle behaviour."""

from __future__ import annotations

import asyncio
from contextlib import suppress

import pytest

from preflight_tui.console.panes.list_pane import ListPane
from tests.support.waiting import default_timeout
from tests.tui.harness import Opener, scene_lines


async def test_border_label_change_does_not_repaint_the_content(
    console: Opener, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with console(scene_lines("running")) as ui:
        # Both would reset the labels. The pause lets pending calls finish.
        monkeypatch.setattr(ui.app, "tick", lambda: None)
        monkeypatch.setattr(ui.app.screen, "show", lambda _changes: None)
        await ui.pilot.pause()
        pane = ui.app.screen.query_one("#detail", ListPane)
        painted: list[int] = []
        render = pane.render_line

        def record_paint(y: int) -> object:
            painted.append(y)
            return render(y)

        pane.render_line = record_paint  # pyright: ignore[reportAttributeAccessIssue]  # to see what is painted
        pane.frame("a [b] title", "and [an] end")
        await ui.pilot.pause()
        assert "a [b] title" in ui.text
        assert "and [an] end" in ui.text
        assert painted == []
        refreshes: list[object] = []
        pane.refresh = lambda *regions, **_: refreshes.append(regions)  # pyright: ignore
        pane.frame("a [b] title", "and [an] end")
        assert refreshes == []


async def test_line_filters_are_reused(console: Opener) -> None:
    async with console(scene_lines("running")) as ui:
        first, second = ui.app.get_line_filters(), ui.app.get_line_filters()
        assert [id(each) for each in first] == [id(each) for each in second]


async def test_idle_console_stops_ticking_and_wakes_on_a_key(
    console: Opener, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("preflight_tui.console.run_console._IDLE_PAINT_S", 60.0)
    ticked = asyncio.Event()
    async with console(scene_lines("running")) as ui:
        tick = ui.app.tick
        monkeypatch.setattr(ui.app, "tick", lambda: (ticked.set(), tick()))
        async with default_timeout():  # wait for the start-up ticks to end
            with suppress(TimeoutError):
                while True:
                    ticked.clear()
                    await asyncio.wait_for(ticked.wait(), 0.5)
        await ui.press("right")
        async with default_timeout():
            await ticked.wait()

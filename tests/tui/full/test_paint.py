"""The expensive tests of ``../test_paint.py``."""

from __future__ import annotations

import asyncio
import random
from contextlib import suppress

import pytest

from preflight_tui.console.panes.list_pane import ListPane
from tests.support.waiting import default_timeout
from tests.tui.harness import Console, Opener, scene_lines

MOVES = ["down", "up", "left", "right", "tab", "end", "pageup", "enter", "escape", "space"]
KEYS = [*MOVES, *"fnzswdpF123568"]


@pytest.mark.parametrize("seed", range(3))
async def test_incremental_paint_equals_a_full_repaint(console: Opener, seed: int) -> None:
    rng = random.Random(seed)
    lines = scene_lines(("running", "fleet", "review")[seed])
    async with console(lines[: len(lines) // 2], size=(rng.randrange(60, 180), 30)) as ui:
        rest = lines[len(lines) // 2 :]
        for _ in range(12):
            chance = rng.random()
            if chance < 0.2 and not ui.app.screen.is_modal:
                await ui.pilot.resize_terminal(rng.randrange(60, 200), rng.randrange(18, 60))
            elif chance < 0.5 and rest:
                count = rng.randrange(1, 60)
                await ui.push(rest[:count])
                rest = rest[count:]
            else:
                await ui.press(rng.choice(KEYS))
            await ui.pilot.pause()
            before = styled_content(ui)
            for widget in ui.app.screen.walk_children():
                widget.refresh()
            await ui.pilot.pause()
            assert styled_content(ui) == before


def styled_content(ui: Console) -> list[object]:
    """Return the screen's content, including styles."""
    return [list(strip.simplify()) for strip in ui.pilot.strips()]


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

"""The expensive tests of ``../test_paint.py``."""

from __future__ import annotations

import random

import pytest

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

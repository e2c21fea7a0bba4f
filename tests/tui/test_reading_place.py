"""Nothing moves the view unless the operator asks, and a search starts from where they are."""

from __future__ import annotations

from preflight_tui.console.panes.matrix import Matrix
from preflight_tui.demo.scene import Scene
from tests.tui.harness import Console, Opener
from tests.tui.test_output import output_pane

SMALL = (80, 24)


async def settle(ui: Console) -> None:
    await ui.until(lambda: not output_pane(ui).is_busy)
    await ui.pilot.pause()


async def set_filter(ui: Console, text: str) -> None:
    await ui.press("&", "end", "ctrl+u", *text, "enter")
    await settle(ui)


async def test_sorting_keeps_the_worse_machines_in_view(console: Opener) -> None:
    scene, names = Scene(), [f"pc{number:02}" for number in range(60)]
    scene.start(names, [("Build", "shell")])
    for name in names:
        scene.run(name, 0, "failed" if name in ("pc10", "pc30", "pc50") else "ok")
    async with console(scene.lines, size=SMALL) as ui:
        ui.app.move_cursor(50, 0)
        await ui.press("s")
        assert ui.app.screen.query_one(Matrix).order[:3] == [10, 30, 50]
        await ui.sees("│ pc10", "│ pc30", "▸pc50")

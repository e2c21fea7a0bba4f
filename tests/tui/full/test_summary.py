"""The expensive tests of ``../test_summary.py``."""

from __future__ import annotations

from preflight_tui.demo.scene import Scene
from tests.tui.harness import Opener


async def test_problem_without_a_matching_query_filters_by_rows(
    console: Opener,
) -> None:
    scene = Scene()
    names = [f"pc-{number}" for number in range(1, 8)]
    scene.start(names, [("restart", "shell")])
    for number, name in enumerate(names):
        scene.unreachable(
            name, "no route to host" if number % 3 else "its host key has changed", 0.1
        )
    scene.finish("failed", 1, unreachable=7)
    async with console(scene.lines, live=False, keys=("6", "down", "enter")) as ui:
        await ui.sees("3 of 7 machines · its host key has changed", "▸pc-1", "pc-4", "pc-7")
        assert "pc-2" not in ui.text
        await ui.press("F")
        await ui.sees("show only machines with: failed, changed")
        await ui.press("p", "escape")
        await ui.sees("3 of 7 machines · its host key has changed")
        await ui.press("F")
        await ui.press(*"pc-2", "enter")
        await ui.sees("1 of 7 machines · pc-2", "▸pc-2")
        await ui.press("escape")
        await ui.sees("Machines × tasks", "pc-5")

"""The expensive tests of ``../test_output.py``."""

from __future__ import annotations

from preflight.events import Line, TaskOutput, encode
from preflight_tui.demo.scene import Scene
from tests.tui.harness import Opener
from tests.tui.test_output import long_scene


async def test_a_filter_shows_only_the_lines_that_match_and_follows_new_ones(
    console: Opener,
) -> None:
    scene = long_scene(1000)
    async with console(scene.lines, keys=("2",)) as ui:
        await ui.press("ampersand", *"77 !770", "enter")
        await ui.sees("&77 !770 18 of 1 001 lines", "line 77 ", "line 779", "FOLLOW")
        assert "line 770" not in ui.text
        assert "line 999" not in ui.text
        before = len(scene.lines)
        scene.output("web", 0, "new line 77", "another")
        await ui.push(scene.lines[before:])
        await ui.sees("&77 !770 19 of 1 003 lines", "new line 77")
        assert "another" not in ui.text
        await ui.press("slash", *"778", "enter")
        await ui.sees("/778 1 of 1")
        await ui.press("escape")
        await ui.sees("&77 !770 19 of 1 003 lines")
        await ui.press("escape", "f")
        await ui.sees("1 003 lines", "another", "FOLLOW")
        assert "&" not in ui.text.replace("& filter", "")  # the key bar offers it


async def test_console_stays_responsive_with_a_million_lines(console: Opener) -> None:
    scene = Scene()
    scene.start(["web"], [("print", "shell")])
    scene.contact("web")
    scene.begin("web", 0, "apply")
    task = scene.tasks[0].key
    batch = [Line("out", "the quick brown fox jumps over the lazy dog") for _ in range(500)]
    line = encode(TaskOutput(target="web", task=task, lines=batch)).rstrip(b"\n")
    async with console(scene.lines, keys=("2",), time_sliced=True) as ui:
        ui.feed.push([line] * 2000)
        await ui.sees("FOLLOW")
        await ui.press("1")
        await ui.sees("Machines × tasks")
        await ui.until(lambda: len(ui.app.store.log(("web", task))) == 1_000_001)
        await ui.sees("1 000 001 lines")

"""The combined output of all targets."""

from __future__ import annotations

from pathlib import Path

from preflight.events import Line, TaskOutput, encode
from preflight_tui.console.interface import Options
from preflight_tui.demo.scene import Scene
from tests.tui.harness import Opener, scene_lines
from tests.tui.test_output import output_pane
from tests.tui.test_reading_place import set_filter


async def test_stream_supports_filter_search_marks_and_export(
    console: Opener, tmp_path: Path
) -> None:
    options = Options(record=str(tmp_path / "events.ndjson"))
    async with console(scene_lines("running"), options=options, keys=("8",)) as ui:
        await ui.sees("All machines", "web-004   connecting to web-004:443", "db-01    ", "FOLLOW")
        event = TaskOutput(target="kiosk-17", task="t01", lines=[Line("out", "good morning")])
        await ui.push([encode(event).rstrip(b"\n")])
        await ui.sees("kiosk-17  good morning")
        await ui.press("ampersand", *"web-003", "enter")
        await ui.sees("&web-003", "web-003   unit signage.service is inactive")
        assert "good morning" not in ui.text
        await ui.press("escape", "m", "slash", *"inactive", "enter")
        await ui.sees("/inactive 1 of 1", "1 marked", "paused")
        await ui.press("e")
        await ui.sees("Written to")
    assert "good morning" in (tmp_path / "exports" / "All-machines.txt").read_text()


async def test_a_filter_sees_the_name_of_each_lines_task(console: Opener) -> None:
    scene = Scene()
    scene.start(["web"], [("Install the packages of the hall", "shell"), ("Restart", "shell")])
    scene.contact("web")
    scene.output("web", 0, "alpha", "beta")
    scene.output("web", 1, "omega")
    async with console(scene.lines, keys=("8",)) as ui:
        for query, expected in {
            "packages": "alpha beta",
            "hall beta": "beta",
            "!packages a$": "omega",
            "^Rest|alpha": "alpha omega",
        }.items():
            await set_filter(ui, query)
            assert output_pane(ui).text.replace("web", "").split() == expected.split(), query

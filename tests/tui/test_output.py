"""The output pane: search, filter, follow, wrap, copy, export and sanitizing."""

from __future__ import annotations

import unicodedata
from pathlib import Path

import pytest

from preflight.events import Change, ItemFinished, TaskProgress
from preflight_tui.console.interface import Options
from preflight_tui.console.panes.output_pane import OutputPane
from preflight_tui.demo.scene import Scene
from preflight_tui.views.logs.search import Filter
from tests.tui.harness import Console, Opener, scene_lines


def long_scene(count: int, batch: int = 100) -> Scene:
    """One task that printed ``count`` numbered lines."""
    scene = Scene()
    scene.start(["web"], [("print", "shell")])
    scene.contact("web")
    scene.begin("web", 0, "apply")
    for start in range(0, count, batch):
        scene.output("web", 0, *(f"line {number}" for number in range(start, start + batch)))
    return scene


def output_pane(ui: Console) -> OutputPane:
    return ui.app.screen.query_one(OutputPane)


def body(ui: Console) -> str:
    """Return the screen lines inside the output pane."""
    return "\n".join(line for line in ui.text.splitlines() if line.startswith("│"))


async def test_diff_includes_loop_items(console: Opener) -> None:
    scene = Scene()
    scene.start(["web"], [("files", "file")], mode="check")
    scene.contact("web")
    scene.begin("web", 0)
    changes = [Change(path="/srv/a", before=None, after="new")]
    item = ItemFinished(target="web", task="t01", index=0, status="changed", changes=changes)
    scene.emit(item)
    scene.emit(TaskProgress(target="web", task="t01", done=1, total=1))
    scene.end("web", 0, "changed")
    async with console(scene.lines, keys=("d",)) as ui:
        await ui.sees("item 0", "/srv/a  new", "+new")


async def test_current_match_stays_visible_when_timestamps_change(console: Opener) -> None:
    scene = long_scene(0)
    scene.output("web", 0, "word " * 790 + "needle", *["more"] * 40)
    async with console(scene.lines, size=(80, 24)) as ui:
        await ui.press("slash", *"needle", "enter")
        await ui.sees("paused")
        for _ in range(3):
            assert "needle" in ui.text.partition("/needle")[0]
            await ui.press("t")


async def test_no_key_crashes_while_a_filter_is_scanning(
    console: Opener, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(Filter, "step", lambda *_: None)
    async with console(long_scene(1000).lines, keys=("2", "tab", "g", "m")) as ui:
        await ui.press("ampersand", *"line 1", "enter")
        await ui.sees("filtering the output")
        for key in ("apostrophe", "m", "n", "N", "up", "pagedown", "g", "G", "y", "Y", "w", "t"):
            await ui.press(key)
            assert ui.app.is_running, key


async def test_export_is_readable_only_by_its_owner(console: Opener, tmp_path: Path) -> None:
    options = Options(record=str(tmp_path / "events.ndjson"))
    async with console(scene_lines("hostile"), options=options, keys=("2", "e")) as ui:
        await ui.sees("Written to")
    (path,) = (tmp_path / "exports").iterdir()
    assert path.stat().st_mode & 0o077 == 0
    text = path.read_text(encoding="utf-8")
    assert "x" * 60_000 + " the end" in text
    assert not {unicodedata.category(char) for char in text if char != "\n"} & {"Cc", "Cf"}


async def test_large_copy_goes_to_a_file(
    console: Opener, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("TMUX", raising=False)
    monkeypatch.chdir(tmp_path)
    options = Options(record="events.ndjson")  # a long path could wrap anywhere
    async with console(long_scene(20_000).lines, options=options, keys=("2", "Y")) as ui:
        await ui.sees("Copied 20001 lines to", "clip.txt")
    assert "line 19999" in (tmp_path / "exports" / "clip.txt").read_text(encoding="utf-8")


async def test_a_traceback_is_readable_in_a_narrow_terminal(console: Opener) -> None:
    scene = long_scene(0)
    for source in ("    short = {}['a']", f"    {'long ' * 16}= {{}}['b']"):
        scene.output("web", 0, source, "~~^^^^^".rjust(len(source)))
    async with console(scene.lines, size=(80, 24), keys=("2",)) as ui:
        await ui.sees("│ out        short = {}['a']", f"│ out    {' ' * 12}~~^^^^^", "^ {}['b']")
        await ui.press("t")
        await ui.sees("12:03:")

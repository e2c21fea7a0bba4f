"""A click on the hint of a key acts like the key."""

import random
from types import SimpleNamespace

import pytest
from textual.content import Content

from preflight_tui.console.home.demo_tour import Tour
from preflight_tui.console.home.log_viewer import LogViewer
from preflight_tui.console.interface import Options
from preflight_tui.console.keys.table import first_key
from preflight_tui.console.panes.hints import toast_markup
from preflight_tui.console.screens.picker import Picker
from preflight_tui.views.text.parts import clickable, text_of
from screenshots.home_scenes import FixedHome
from tests.tui.harness import open_app, open_console, scene_lines


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "preflight.yml").write_text("project: empty")


async def test_a_hint_follows_the_keys_of_the_user():
    keys = {"run.next_failure": "%"}
    async with open_console(scene_lines("failures"), user_keys=keys) as ui:
        before = ui.app.cursor
        await ui.click("% next")
        assert ui.app.cursor != before


async def test_the_tour_follows_the_selection_and_its_keys_can_be_clicked():
    async with open_app(FixedHome("fleet-3", Options())) as ui:
        tour = Tour(ui.app.home)
        tour.has_rolled_out, ui.app.tip = True, tour.line
        await ui.press("down")
        await ui.sees("The log of fossils-1 says why", "The up and down keys select it.")
        await ui.press("space")
        await ui.sees("The tour needs all kiosks")
        await ui.click("esc clears")
        await ui.sees("The log of fossils-1 says why", "The up and down keys select it.")


def test_any_text_beside_a_hint_stays_text():
    pieces = [*"[]\\/ '\"$a=#", "[/]", "[b]", "[@click=app.quit]", "/*", "*/"]
    choose = random.Random(1).choices
    for _ in range(500):
        text = "".join(choose(pieces, k=6))
        shown = Content.from_markup(toast_markup([(text, ""), clickable("go", "", "help")]))
        assert shown.plain == text + (" go" if text.endswith("\\") else "go")
        assert [shown.plain[span.start : span.end] for span in shown.spans] == ["go"]


async def test_the_hints_of_a_log_and_of_an_empty_picker(tmp_path):
    async with open_app(FixedHome("fleet-3", Options())) as ui:
        await ui.app.push_screen(LogViewer(ui.app.home, "pc", "app.log"))
        await ui.sees("tries again")
        (tmp_path / "app.log").write_text("first line\n")
        await ui.click("tries again")
        await ui.sees("first line")
        await ui.press("&", "z", "enter")
        await ui.sees("esc clears")
        await ui.click("esc clears")
        await ui.sees("first line")
        picked = []
        await ui.app.push_screen(Picker("Tags", [], []), picked.append)
        await ui.press("z")
        await ui.click("Enter uses")
        assert picked == [["z"]]


async def test_the_tour_names_a_key_only_on_the_row_that_it_means(monkeypatch):
    async with open_app(FixedHome("fleet-3", Options())) as ui:
        tour, kiosk = Tour(ui.app.home), ui.app.screen.selected
        tour.has_rolled_out = True
        monkeypatch.setattr("preflight_tui.console.home.demo_tour._BLACK_KIOSK", kiosk)
        for step, key, caption in [
            ("download", "g", "The log says"),
            ("download", "down", "went black. The up and down keys select it."),
            ("health", "down", f"The up and down keys select {kiosk}."),
            ("health", "g", "can check its health"),
            ("restart", first_key("home.screens", {}), "restarts its player"),
            ("restart", "right", "is still black. Keys left, right, up and down select it."),
        ]:
            monkeypatch.setattr(tour, "_next_step", lambda step=step: step)
            await ui.press(key)
            assert caption in text_of(tour.line())


async def test_the_tour_offers_the_cancel_only_for_the_slow_kiosk(monkeypatch):
    async with open_console(scene_lines("running")) as ui:
        grid = ui.app.store.grid
        slow = next(row for row in range(len(grid.rows)) if grid.running(row))
        monkeypatch.setattr(
            "preflight_tui.console.home.demo_tour._SLOW_KIOSK", grid.rows[slow].target
        )
        tour = Tour(SimpleNamespace(app=ui.app))
        tour._downloading("wire")
        ui.app.move_cursor(slow, 0, pin=True)
        assert "cancels its download" in tour._downloading("run")
        await ui.press("down")
        assert "{nav.down} keys select it." in tour._downloading("run")
        await ui.press("space")
        ui.app.move_cursor(slow, 0, pin=True)
        assert "clears a filter or the marks" in tour._downloading("run")

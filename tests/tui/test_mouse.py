"""No click, drag, scroll or resize ends the console, on any screen.

The input goes to the application as a terminal's does, without waiting for the redraws in between.
Textual's pilot waits for them, and so never hits a widget that is being replaced.
"""

import pytest
from textual import events
from textual.geometry import Offset
from textual.screen import ModalScreen
from textual.selection import Selection

from preflight.errors import ConfigError
from preflight_tui.console.interface import Options
from preflight_tui.demo.scenes import SCENES
from screenshots.home_scenes import FixedHome
from tests.tui.harness import open_app, open_console


@pytest.fixture(autouse=True)
def _no_effects(tmp_path, monkeypatch):
    """A click can hit any key in the footer, but must start no program and contact no machine."""

    def refuse_program(*_args, **_options):
        raise OSError("not in this test")

    def refuse_demo(_folder):
        raise ConfigError("not in this test")

    monkeypatch.chdir(tmp_path)
    (tmp_path / "preflight.yml").write_text("project: empty")
    monkeypatch.setattr("subprocess.Popen", refuse_program)
    monkeypatch.setattr("preflight_tui.console.actions.jobs.Child", refuse_program)
    monkeypatch.setattr("preflight_tui.demo.fleet.install", refuse_demo)


def mouse(kind, x, y, button=1):
    return kind(None, x, y, 0, 0, button, False, False, False)


async def test_a_press_on_a_toast_that_is_being_removed_is_ignored():
    async with open_app(FixedHome("fleet-3", Options())) as ui:
        ui.app.notify("Soon gone")
        await ui.sees("Soon gone")
        toast = ui.app.screen.query_one("Toast")
        x, y = map(int, toast.region.center)
        with ui.app.batch_update():  # holds back the next layout
            await toast.remove()
            await ui.app.on_event(mouse(events.MouseDown, x, y))
        await ui.press("?")
        assert isinstance(ui.app.screen, ModalScreen)


async def test_a_double_click_enlarges_the_selected_tile():
    async with open_app(FixedHome("fleet-3", Options())) as ui:
        await ui.press("v")
        await ui.until(lambda: len(ui.app.screen.query("Tile")) == 3)
        await ui.until(lambda: ui.app.screen.query("Tile").first().region)
        x, y = ui.app.screen.query("Tile").first().region.offset
        for kind in [events.MouseDown, events.MouseUp] * 2:
            event = mouse(kind, x + 3, y + 3)
            event.time = 0
            ui.app.post_message(event)
            await ui.pilot.pause()
        await ui.until(lambda: len(ui.app.screen.query("Tile")) == 1)


async def test_a_selection_may_lie_outside_a_pane_that_has_shrunk():
    async with open_console(SCENES["running"]().lines, keys=("8",)) as ui:
        screen = ui.app.screen
        pane = screen.query_one("OutputPane")
        lines = [pane.render_line(y).text.rstrip() for y in range(len(pane.viewport.shown))]
        for x, y, text in [(2, 0, lines[0][2:]), (300, 0, ""), (0, len(lines), "")]:
            screen.selections = {pane: Selection(Offset(x, y), Offset(400, y))}
            await ui.pilot.pause()
            assert lines[0] in ui.text
            assert screen.get_selected_text() == text

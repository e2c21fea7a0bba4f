"""A click on the hint of a key acts like the key."""

import pytest
from textual.screen import ModalScreen

from preflight_tui.console.home.demo_tour import Tour
from preflight_tui.console.interface import Options
from preflight_tui.console.screens.dialogs import ChoiceDialog, TextDialog
from preflight_tui.console.screens.sudo import SudoDialog
from preflight_tui.views.run_screens.sudo_question import QuestionText
from screenshots.home_scenes import FixedHome
from tests.tui.harness import open_app, open_console, scene_lines
from tests.tui.test_home_live import break_down


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "preflight.yml").write_text("project: empty")


async def test_the_hints_in_the_borders_of_dialogs():
    async with open_app(FixedHome("fleet-3", Options())) as ui:
        for key, hint in [("enter", "esc close"), ("?", "close"), ("n", "esc cancel")]:
            await ui.press(key)
            await ui.click(hint)
            assert not isinstance(ui.app.screen, ModalScreen)
        text = QuestionText("sudo needs a password.", "", offers_login=True)
        await ui.app.push_screen(SudoDialog(lambda: text, can_store=True))
        await ui.sees("go on without")
        ui.app.screen.ignores_until = 0  # it ignores keys as it opens
        await ui.click("go on without")
        assert not isinstance(ui.app.screen, ModalScreen)
        await ui.press("enter")
        await ui.click("m menu ·")
        await ui.until(lambda: isinstance(ui.app.screen, ChoiceDialog))


async def test_a_remedy_goes_through_the_menu_and_still_asks():
    async with open_app(FixedHome("fleet-3", Options())) as ui:
        break_down(ui.app.home, ui.app.screen.selected, "dark", "unhealthy")
        await ui.sees("restart app")
        await ui.click("restart app")
        clicked = ui.text
        assert "Not now" in clicked
        await ui.press("escape", "m", "r")
        assert ui.text == clicked


async def test_a_hint_follows_the_keys_of_the_user():
    keys = {"run.next_failure": "%"}
    async with open_console(scene_lines("failures"), user_keys=keys) as ui:
        before = ui.app.cursor
        await ui.click("% next")
        assert ui.app.cursor != before


async def test_a_short_error_gets_a_small_dialog_whose_text_is_no_hint():
    async with open_app(FixedHome("fleet-3", Options())) as ui:
        dialog = TextDialog("Failed", [[("esc close@dialog.close", "error")]] * 3)
        await ui.app.push_screen(dialog)
        await ui.sees("Failed")
        await ui.click("esc close@")
        assert ui.app.screen is dialog
        assert dialog.query_one("#lines").outer_size.height == 5


async def test_the_tour_follows_the_selection_and_its_keys_can_be_clicked():
    async with open_app(FixedHome("fleet-3", Options())) as ui:
        tour = Tour(ui.app.home)
        tour.has_rolled_out, ui.app.tip = True, tour.line
        await ui.press("down")
        await ui.sees("Select fossils-1: its log")
        await ui.press("space")
        await ui.sees("The tour needs all kiosks")
        await ui.click("esc clears")
        await ui.sees("Select fossils-1: its log")

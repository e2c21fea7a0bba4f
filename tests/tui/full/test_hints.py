"""The expensive tests of ``../test_hints.py``."""

from textual.screen import ModalScreen

from preflight_tui.console.interface import Options
from preflight_tui.console.screens.dialogs import ChoiceDialog, TextDialog
from preflight_tui.console.screens.help import HelpDialog
from preflight_tui.console.screens.sudo import SudoDialog
from preflight_tui.views.run_screens.sudo_question import QuestionText
from screenshots.home_scenes import FixedHome
from tests.tui.harness import open_app, open_console, scene_lines
from tests.tui.test_hints import _project as _project
from tests.tui.test_home_live import break_down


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
        await ui.sees("r restart")
        await ui.click("r restart")
        clicked = ui.text
        assert "Not now" in clicked
        await ui.press("escape", "m", "r")
        assert ui.text == clicked


async def test_a_row_of_the_help_acts_only_where_its_key_applies():
    async with open_console(scene_lines("running"), size=(170, 70)) as ui:
        await ui.press("?", "a")
        await ui.click("jump between")
        assert isinstance(ui.app.screen, HelpDialog)
        await ui.click("mark or unmark the machine")
        assert ui.app.marked
        await ui.press("ctrl+c", "?")
        await ui.click("C, y")
        await ui.sees("Cancelling")


async def test_a_short_error_gets_a_small_dialog_whose_text_is_no_hint():
    async with open_app(FixedHome("fleet-3", Options())) as ui:
        dialog = TextDialog("Failed", [[("esc close@dialog.close", "error")]] * 3)
        await ui.app.push_screen(dialog)
        await ui.sees("Failed")
        await ui.click("esc close@")
        assert ui.app.screen is dialog
        assert dialog.query_one("#lines").outer_size.height == 5


async def test_only_the_hint_in_a_notification_presses_a_key():
    async with open_app(FixedHome("fleet-3", Options())) as ui:
        for text, marks in [("forged", 1), ("press esc", 0)]:
            ui.app.home.choices.marked = {ui.app.screen.selected}
            ui.app.home.jobs.say_busy("[keys='nav.back']forged[/]")
            await ui.sees("[keys='nav.back']forged[/] Wait")
            await ui.click(text)
            assert len(ui.app.home.choices.marked) == marks

"""The expensive tests of ``../test_unasked_dialogs.py``."""

from textual import events

from preflight_tui.console.engine_process import ChildExit
from preflight_tui.console.screens.dialogs import Answer, ChoiceDialog
from tests.tui.test_mouse import mouse
from tests.tui.test_unasked_dialogs import press_at
from tests.tui.test_unasked_dialogs import ui as ui


async def test_a_question_takes_an_answer_only_after_a_pause(ui):
    answers = []
    async with ui() as console:
        await press_at(console, 0)
        answer = Answer("dialog.yes", "Do it", lambda: answers.append("yes"))
        ChoiceDialog("Sure?", [], answer).unasked().open(console.app)
        await console.press()
        for seconds in (0.6, 1.2, 1.8):
            await press_at(console, seconds, "y")
        row, line = next(
            each for each in enumerate(console.text.splitlines()) if "Do it" in each[1]
        )
        for kind in (events.MouseDown, events.MouseUp):
            await console.app.on_event(mouse(kind, line.index("Do it"), row))
        await console.press()
        assert answers == []
        assert "Wait a moment" in console.text
        await press_at(console, 2.6, "y")
        assert answers == ["yes"]


async def test_a_report_gives_way_to_a_key_and_stays_in_the_palette(ui):
    async with ui() as console:
        await press_at(console, 0)
        console.app.jobs.show_failure("It went wrong", ChildExit(1, "the cause"))
        await console.until(lambda: "the cause" in console.text)
        await console.press("2")
        await console.sees("Playbooks (", 'type "report"')
        await console.press(":", *"report", "enter")
        await console.sees("It went wrong", "the cause")

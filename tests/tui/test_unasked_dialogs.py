"""A dialog that background work opens takes no key that was meant for the screen behind."""

import asyncio
from pathlib import Path

import pytest
from textual import events

from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.engine_process import ChildExit
from preflight_tui.console.screens.dialogs import Answer, ChoiceDialog
from tests.tui.harness import open_app
from tests.tui.test_mouse import mouse


@pytest.fixture
def ui(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("preflight.yml").write_text("inventory: {hosts: [{name: alpha, transport: local}]}")
    return lambda: open_app(ConsoleApp())


async def press_at(console, seconds, *keys):
    console.app.monotonic = lambda: seconds
    await console.press(*keys)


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


async def test_a_password_prompt_ignores_stray_keys_but_not_escape(ui):
    async with ui() as console:
        await press_at(console, 0)
        asking = console.app.run_worker(console.app.jobs.ask_secret("Passphrase"))
        await console.until(lambda: "Passphrase" in console.text)
        await console.press("j", "enter", "escape")
        assert await asyncio.shield(asking.wait()) is None


async def test_a_report_gives_way_to_a_key_and_stays_in_the_palette(ui):
    async with ui() as console:
        await press_at(console, 0)
        console.app.jobs.show_failure("It went wrong", ChildExit(1, "the cause"))
        await console.until(lambda: "the cause" in console.text)
        await console.press("2")
        await console.sees("Playbooks (", 'type "report"')
        await console.press(":", *"report", "enter")
        await console.sees("It went wrong", "the cause")

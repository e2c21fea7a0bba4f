"""A dialog that background work opens takes no key that was meant for the screen behind."""

import asyncio
from pathlib import Path

import pytest

from preflight_tui.console.app import ConsoleApp
from tests.tui.harness import open_app


@pytest.fixture
def ui(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("preflight.yml").write_text("inventory: {hosts: [{name: alpha, transport: local}]}")
    return lambda: open_app(ConsoleApp())


async def press_at(console, seconds, *keys):
    console.app.monotonic = lambda: seconds
    await console.press(*keys)


async def test_a_password_prompt_ignores_stray_keys_but_not_escape(ui):
    async with ui() as console:
        await press_at(console, 0)
        asking = console.app.run_worker(console.app.jobs.ask_secret("Passphrase"))
        await console.until(lambda: "Passphrase" in console.text)
        await console.press("j", "enter", "escape")
        assert await asyncio.shield(asking.wait()) is None

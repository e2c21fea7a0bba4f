"""The expensive tests of ``../test_home_menu.py``."""

import pytest

from preflight_tui.console.app import ConsoleApp
from tests.tui.harness import RecordingApp, open_app
from tests.tui.test_home_menu import config as config


@pytest.mark.usefixtures("config")
async def test_a_reboot_needs_a_confirmation_and_leaves_out_this_computer():
    async with open_app(app := RecordingApp()) as ui:
        await ui.press("G", "m", "b")
        await ui.sees("cannot reboot the computer that it runs on")
        await ui.press("a", "m", "b")
        await ui.sees("Reboot 2 machines now", "Left out, as it is this computer: here")
        await ui.press("enter")
        assert app.next_command is None
        await ui.press("m", "b", "y")
    module = ["--module=reboot", '--params={"condition": "always"}', "--apply", "--become"]
    assert app.next_command == ["exec", *module, "-t", "a,b"]


async def test_the_menu_of_many_machines_fits_a_small_screen(config):
    hosts = [f"{{name: exhibit-in-the-east-hall-{n}, address: 127.0.0.1}}" for n in range(9)]
    config.write_text(f"inventory: {{hosts: [{', '.join(hosts)}]}}")
    async with open_app(app := ConsoleApp()) as ui:
        app.home.live.tick = lambda: None
        app.home.live.names = {"exhibit-in-the-east-hall-0"}
        await ui.press("a", "m")
        await ui.sees("Act on 9 machines", "Not now", "Take out of service", "Stop refreshing")

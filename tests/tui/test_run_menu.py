"""The menu of a machine on the run screen."""

from pathlib import Path

import pytest

from preflight.request import Request
from preflight_tui.console.home import target_tools
from tests.tui.harness import open_console, scene_lines
from tests.tui.test_script import create_run

SELECT = ("F", *"db-01", "enter")


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("preflight.yml").write_text("inventory: {hosts: [{name: db-01, address: 127.0.0.1}]}")


async def test_the_menu_opens_a_shell_and_a_log_without_leaving_the_run(tmp_path, monkeypatch):
    shells = []
    monkeypatch.setattr(target_tools, "_run_shell", lambda _home, name: shells.append(name))
    options = create_run(tmp_path, Request(playbook=tmp_path / "site.yml"))
    async with open_console(scene_lines("running"), options=options, keys=SELECT) as ui:
        await ui.press("S")
        await ui.sees("This run has no waves")
        await ui.press("m")
        await ui.sees("Act on db-01")
        await ui.press("S")
        await ui.until(lambda: shells == ["db-01"])
        await ui.press("m")
        await ui.sees("Act on db-01")
        await ui.press("l")
        await ui.sees("log on db-01")
        assert not ui.app.at_home
        await ui.press("escape", "m")
        await ui.sees("Act on db-01")
        await ui.press("f")
        await ui.sees("Machines (1)", "fetch")


@pytest.mark.full_except("-False-db-01-A recorded scenario has no machines")
@pytest.mark.parametrize(
    ("folder", "is_bundle", "machine", "message"),
    [
        ("other", False, "db-01", "not from the project in this folder"),
        (".", True, "db-01", "used a bundle"),
        (".", False, "web-002", "The inventory does not have web-002"),
        ("", False, "db-01", "A recorded scenario has no machines"),
    ],
)
async def test_a_machine_that_the_inventory_cannot_identify_has_no_menu(
    tmp_path, folder, is_bundle, machine, message
):
    request = Request(playbook=tmp_path / "site.yml", bundle=is_bundle)
    options = create_run(tmp_path / folder, request) if folder else None
    async with open_console(scene_lines("running"), options=options) as ui:
        await ui.press("F", *machine, "enter", "m")
        await ui.sees(message)
        assert "Open a shell" not in ui.text

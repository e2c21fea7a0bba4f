"""The home screen with a machine that is out of service."""

from pathlib import Path

import pytest

from preflight_tui.console.app import ConsoleApp
from tests.tui.harness import open_app

CONFIG = """
inventory:
  hosts:
    - {name: a, transport: local}
    - {name: b, transport: local}
    - {name: c, transport: local, out_of_service: "[b]new disk"}
"""


@pytest.mark.parametrize("targets", ["", "targets: all\n"])
async def test_it_shows_the_reason_and_gets_an_apply_only_on_its_own(
    tmp_path, monkeypatch, targets
):
    monkeypatch.chdir(tmp_path)
    Path("preflight.yml").write_text(CONFIG)
    Path("site.yml").write_text(targets + "tasks: [{shell: {cmd: 'true'}}]")
    app, started = ConsoleApp(), []
    app.start_run = started.append
    async with open_app(app) as ui:
        await ui.sees("1 out of service", "· c        out of service", "[b]new disk")
        await ui.press("2", "a")
        await ui.sees("Apply to 2 machines")
        await ui.press("y")
        app.home.choices.marked = {"c"}
        await ui.press("a")
        await ui.sees("Apply to 1 machine")
        await ui.press("y")
    assert started == [["apply", "site.yml", "-t", "a,b"], ["apply", "site.yml", "-t", "c"]]

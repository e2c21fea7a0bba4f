"""The expensive tests of ``../test_plugin_repair.py``."""

from pathlib import Path

import pytest

from preflight.records.run_folders import RECORD_NAME
from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.keys.user_keys import load_user_keys
from tests.support.probe_plugin import run
from tests.tui.harness import open_app
from tests.tui.test_plugin_repair import opened as opened


@pytest.mark.parametrize("tab", ["3", "4"])
async def test_a_plugin_is_repaired_from_a_run(tmp_path, opened, tab):
    run(tmp_path)
    async with open_app(ConsoleApp()) as ui:
        ui.app.show_run(next(tmp_path.rglob(RECORD_NAME)).parent)
        await ui.until(lambda: ui.app.over and ui.app.store.plugins.used)
        await ui.press(tab, "y")
        await ui.until(lambda: "Traceback" in ui.app.clipboard)
        await ui.press("E", "space")
        await ui.sees("starts fine", "missing_library")
    assert opened == ["preflight-plugin-probe"]


@pytest.mark.parametrize(
    ("line", "key"),
    [
        ('plugin.inspect = "e"', "e"),
        ('plugin.inspect = "y"', "y"),
    ],
)
async def test_a_users_key_that_starts_a_plugin_wins_and_is_reported(opened, line, key):
    Path("preflight-tui").mkdir()
    Path("preflight-tui/keys.toml").write_text(line)
    keys = load_user_keys()
    assert any("now runs plugin.inspect instead of home." in each for each in keys.problems)
    async with open_app(ConsoleApp(user_keys=keys)) as ui:
        await ui.press("3", key)
        await ui.sees("✗ failed")
        assert f"{key} edit" not in ui.text
    assert opened == []

"""The console still shows what 0.19.0 stored for it.

``tests/e2e/stored/test_stores_of_0_19.py`` describes how the release wrote the records.
"""

from datetime import datetime

import pytest

from preflight.history.target_history import TargetHistory
from preflight.project.inventory.hosts import Host
from preflight.records.last_seen import read_last_seen
from preflight.status.targets import TargetStatus
from preflight_tui.console.app import ConsoleApp
from preflight_tui.views.status.target_facts import detail_lines
from preflight_tui.views.text.parts import text_of
from tests.e2e.stored.test_stores_of_0_19 import JOURNAL_LINE, restore_records
from tests.tui.harness import open_app


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("HOME", str(tmp_path / ".home"))
    restore_records(tmp_path)


async def test_home_screen_keeps_its_columns_and_order_and_shows_a_services_journal():
    async with open_app(ConsoleApp(), (140, 45)) as ui:
        await ui.sees("show", "minerals", "↑level")
        assert [status.host.name for status in ui.app.home.listed_targets()] == ["b", "a", "c"]
        assert ui.app.screen.selected == "b"
        await ui.press("enter")
        await ui.sees("Journal", JOURNAL_LINE)


def test_fact_that_a_refresh_has_read_keeps_its_own_age(tmp_path):
    sighting = read_last_seen(tmp_path)["a"]
    status = TargetStatus(Host(name="a"), sighting, TargetHistory([]), "", None)
    now = datetime.fromisoformat(sighting.own_facts_at).timestamp() + 600
    lines = [
        " ".join(text_of(line).split()) for line in detail_lines(status, [], ["level", "show"], now)
    ]
    start = lines.index("Custom facts 10 min ago, by 'preflight facts'")
    assert lines[start + 1 : start + 3] == ["own.level 20", "own.show minerals 9 min ago"]

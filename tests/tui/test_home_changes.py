"""The changes tab of the home screen, on real applies and a real change list."""

from __future__ import annotations

import json
import time
from pathlib import Path

import pytest

from preflight.events.types import timestamp
from preflight.history.changes.database import store_changes
from preflight.history.changes.rows import Apply, ChangedTask, ChangeRow, database_path
from preflight.records.last_seen import last_seen_path
from preflight_tui.console.app import ConsoleApp
from tests.tui.harness import open_app


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("HOME", str(tmp_path / ".home"))
    hosts = [{"name": name, "transport": "local"} for name in ("hall", "lobby")]
    Path("preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))


def store_days(project, count, name="Day {}"):
    """Store an apply for each day, without records. Day 0 is the newest."""
    readings = []
    for day in range(count):
        at = timestamp(time.time() - day * 86400)
        apply = Apply(f"run{day}", at, at, "site", "ana", "3f9c2d1", False)
        task = ChangedTask("page", name.format(day), "changed", "set url")
        readings.append((1, [ChangeRow(at, "hall", task, apply)]))
    store_changes(project, readings)


async def test_stored_text_stays_text(tmp_path):
    store_days(tmp_path, 1, "[b]x\x1b[2J\ny")
    async with open_app(ConsoleApp()) as ui:
        await ui.press("4", "6")
        await ui.sees("[b]x")
        assert "\x1b" not in ui.text


async def test_a_damaged_list_is_explained(tmp_path):
    store_days(tmp_path, 1)
    database_path(tmp_path).write_bytes(b"x" * 4096)
    async with open_app(ConsoleApp()) as ui:
        await ui.press("6")
        await ui.sees("See the note below", "damaged")


async def test_a_search_shows_a_colleagues_apply(tmp_path):
    store_days(tmp_path, 1)
    change = {"user": "ben", "at": timestamp(), "playbook": "site.yml", "run_id": "theirs"}
    last_seen_path(tmp_path).parent.mkdir(parents=True)
    last_seen_path(tmp_path).write_text(json.dumps({"hall": {"last_change": change}}))
    async with open_app(ConsoleApp()) as ui:
        await ui.press("4", "6")
        await ui.sees("Day 0")
        await ui.press("slash", *"zz", "enter")
        await ui.until(lambda: "Day 0" not in ui.text)
        await ui.sees("unknown tasks", "site.yml by ben")
        await ui.press("enter")
        await ui.sees("That apply was run from elsewhere")

"""The changes tab of the home screen, on real applies and a real change list."""

from __future__ import annotations

import json
import os
import shutil
import time
from pathlib import Path

import pytest

from preflight.events.types import timestamp
from preflight.history.changes.database import store_changes
from preflight.history.changes.rows import Apply, ChangedTask, ChangeRow, database_path
from preflight.records.last_seen import last_seen_path
from preflight_tui.console.app import ConsoleApp
from tests.support.command import preflight
from tests.support.services import free_port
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


async def test_a_change_is_found_and_opened_at_its_task(tmp_path):
    dest = f"{tmp_path}/{{{{ target.name }}}}"
    tasks = [
        {"name": "Set the page", "file": {"dest": f"{dest}.html", "content": "new page"}},
        {"name": "Hang the poster", "file": {"dest": f"{dest}.png", "content": "x"}},
    ]
    Path("site.yml").write_text(json.dumps({"tasks": tasks}))
    assert preflight(tmp_path, "apply", "site.yml", "-t", "lobby").code == 0
    async with open_app(ConsoleApp()) as ui:
        await ui.sees("6 Changes")
        await ui.press("F", *"hall", "enter", "6")
        await ui.sees("Changes on hall", "No changes yet", "6 all machines")
        await ui.press("6")
        await ui.sees("Changes on all machines", "Set the page", "Hang the poster", "6 only hall")
        await ui.press("slash", *"PAGE", "enter")
        await ui.until(lambda: "Hang the poster" not in ui.text)
        await ui.press("enter")
        await ui.until(lambda: not ui.app.at_home and ui.app.selection.selected == "lobby")
        assert ui.app.store.grid.columns[ui.app.selection.column].name == "Set the page"
        await ui.sees("+new page")
        await ui.press("escape")
        await ui.press("escape")
        await ui.sees("Changes on all machines: PAGE")
        await ui.press("escape")
        await ui.sees("Hang the poster")

        shutil.rmtree(tmp_path / ".preflight" / "runs")
        await ui.press("enter")
        await ui.sees("The record of that run is no longer")
        assert ui.app.at_home


async def test_older_runs_are_read_at_the_end_of_the_list_and_by_a_search(tmp_path):
    store_days(tmp_path, 60)
    async with open_app(ConsoleApp()) as ui:
        await ui.press("4", "6")
        await ui.sees("Changes on all machines", "Day 0", "older ones load")
        assert len(ui.app.screen.list_pane.lines) == 1 + 25
        await ui.press("G")
        await ui.until(lambda: len(ui.app.screen.list_pane.lines) == 1 + 50)
        await ui.sees("run run24")
        await ui.press("slash", *"59", "enter")
        await ui.sees("Day 59", "its record is no longer")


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


async def test_a_key_reads_the_journals_and_a_machine_that_is_off_opens_no_dialog(tmp_path):
    task = {"name": "Set the page", "file": {"dest": f"{tmp_path}/page", "content": "new"}}
    Path("site.yml").write_text(json.dumps({"tasks": [task]}))
    assert preflight(tmp_path, "apply", "site.yml", "-t", "lobby", env=dict(os.environ)).code == 0
    shutil.rmtree(tmp_path / ".preflight")
    config = json.loads(Path("preflight.yml").read_text())
    config["inventory"]["hosts"].append(
        {"name": "off", "address": "127.0.0.1", "port": free_port()}
    )
    Path("preflight.yml").write_text(json.dumps(config))
    async with open_app(ConsoleApp()) as ui:
        await ui.press("4", "6")
        await ui.sees("No changes yet")
        await ui.press("r")
        await ui.sees("Some journals were not read", "Set the page", "the journal of off")
        assert ui.app.home.is_visible  # no dialog
        await ui.press("colon", *"report", "enter")
        await ui.sees("lobby: the journal is complete since")


def store_bens_apply(project, machine):
    change = {"user": "ben", "at": timestamp(), "playbook": "site.yml", "run_id": "theirs"}
    last_seen_path(project).parent.mkdir(parents=True)
    sighting = {"last_change": {**change, "commit": "40d25ce"}}
    last_seen_path(project).write_text(json.dumps({machine: sighting}))


async def test_only_a_colleagues_row_says_which_keys_show_more(tmp_path):
    store_days(tmp_path, 1)
    store_bens_apply(tmp_path, "hall")
    async with open_app(ConsoleApp(), (80, 24)) as ui:
        await ui.press("6")
        await ui.sees("Press r to read this apply's tasks", "r read journals")
        await ui.press("down")
        await ui.sees("site by ana")
        assert "Press r" not in ui.text
        await ui.press("up", "d")
        await ui.sees("to see its commit", "ask ben", "theirs")


async def test_the_journal_of_a_machine_out_of_service_is_read_once_it_is_selected(tmp_path):
    hosts = [{"name": name, "transport": "local"} for name in ("hall", "lobby")]
    hosts[0]["out_of_service"] = "repair"
    Path("preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    store_bens_apply(tmp_path, "hall")
    async with open_app(ConsoleApp(), (80, 24)) as ui:
        await ui.press("4", "6")
        await ui.sees("hall is out of service", "press 6, then r")
        assert "read journals" not in ui.text
        await ui.press("1", "slash", *"hall", "enter", "6")
        await ui.sees("Changes on hall", "Press r to read")
        await ui.press("r")
        await ui.sees("The journals were read")
        await ui.until(lambda: "Press r" not in ui.text)

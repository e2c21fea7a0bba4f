"""The expensive tests of ``../test_home_changes.py``."""

import json
import os
import shutil
from pathlib import Path

from preflight.events.types import timestamp
from preflight.records.last_seen import last_seen_path
from preflight_tui.console.app import ConsoleApp
from tests.support.command import preflight
from tests.support.services import free_port
from tests.tui.harness import open_app
from tests.tui.test_home_changes import project as project
from tests.tui.test_home_changes import store_days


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

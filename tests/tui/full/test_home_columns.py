"""The expensive tests of ``../test_home_columns.py``."""

import asyncio
import json
from pathlib import Path

import pytest

from preflight.records.columns import Columns, read_columns, save_columns
from preflight.records.last_seen import last_seen_path, read_last_seen
from preflight_tui.console.app import ConsoleApp
from tests.support.command import preflight
from tests.support.secret_project import encrypt, ssh_key
from tests.tui.harness import open_app
from tests.tui.test_home_columns import _project as _project
from tests.tui.test_home_columns import define_facts, disk
from tests.tui.test_home_live import an_hour_later


@pytest.mark.parametrize("passphrase", ["", "sesame"])
async def test_a_refresh_stores_no_secret_and_keeps_the_other_facts(tmp_path, passphrase):
    define_facts(url="cat url", api_token="echo abcdef", kept="echo old")
    Path("url").touch()
    assert (await asyncio.to_thread(preflight, tmp_path, "facts")).code == 0
    encrypt("correct-horse", tmp_path / "wifi.age", ssh_key(tmp_path / "key", passphrase))
    config = json.loads(Path("preflight.yml").read_text())
    config["secrets"] = {"identity": "key", "entries": {"wifi": {"file": "wifi.age"}}}
    Path("preflight.yml").write_text(json.dumps(config))
    Path("url").write_text("is correct-horse ftp://me:hunter2@host")
    save_columns(tmp_path, Columns(facts=("own.url", "own.api_token")))
    async with open_app(ConsoleApp(), (120, 35)) as ui:
        await ui.press("r")
        if passphrase:
            await ui.sees("esc cancels")
            await ui.until(lambda: ui.app.monotonic() > ui.app.screen.stray_until)
            await ui.press(*passphrase, "enter")
        await ui.sees("is ***")
    stored = last_seen_path(tmp_path).read_text()
    assert not any(secret in stored for secret in ("correct-horse", "hunter2", "abcdef"))
    assert any(
        (each.own_facts["kept"], set(each.own_fact_times)) == ("old", {"url", "api_token"})
        for each in read_last_seen(tmp_path).values()
    )


async def test_the_fullest_disk_is_found_and_the_choice_is_remembered(tmp_path):
    last_seen_path(tmp_path).parent.mkdir(parents=True)
    disks = {"alpha": disk("/", 9, 91), "beta": disk("/srv", 80, 20)}
    sightings = {name: {"facts": {"disks": [each], "cpus": 4}} for name, each in disks.items()}
    last_seen_path(tmp_path).write_text(json.dumps(sightings))
    async with open_app(ConsoleApp(), (80, 24)) as ui:
        await ui.sees("s sort", "C columns")
        await ui.press("s", *"disk", "enter")
        await ui.sees("↓fullest_disk", "80.0% /srv", "last known values")
        assert ui.app.screen.selected == "beta"
        await ui.press("C", *"cpus", "enter", "C", *"nonsense", "enter")
        await ui.sees("No machine has reported")
    async with open_app(ConsoleApp(), (80, 24)) as ui:
        await ui.sees("↓fullest_disk  cpus")
        await ui.press("s", *"disk", "enter")
        assert ui.app.screen.selected == "alpha"
        await ui.press("F", *"fullest_disk>50", "enter")
        assert ui.app.home.chosen_names() == ["beta"]
        await ui.press("C", "space", "enter")
    assert read_columns(tmp_path) == Columns(facts=("cpus",))


async def test_refreshes_read_the_shown_facts_but_run_no_edited_command(tmp_path):
    define_facts(level="cat level", hidden="touch hidden")
    Path("level").write_text("first")
    save_columns(tmp_path, Columns(facts=("own.level", "cpus")))
    async with open_app(ConsoleApp(), (120, 35)) as ui:
        live = ui.app.home.live
        await ui.press("r")
        await ui.sees("first", "LIVE")
        await ui.until(lambda: not live.is_busy)
        facts_at = read_last_seen(tmp_path)["alpha"].facts_at
        Path("level").write_text("second")
        an_hour_later(live)
        await ui.sees("second")
        await ui.until(lambda: not live.is_busy)
        assert read_last_seen(tmp_path)["alpha"].facts_at > facts_at

        define_facts(level="touch edited; echo third")
        an_hour_later(live)
        await ui.sees("edited: r runs them", "second")
        await ui.until(lambda: not live.is_busy)
        assert not Path("edited").exists()
        await ui.press("r")
        await ui.sees("third")
    assert not Path("hidden").exists()


async def test_sorting_reads_unknown_values_and_the_cursor_stays_on_top():
    hosts = [{"name": name, "transport": "local"} for name in ("alpha", "beta", "gamma")]
    last_seen_path(Path.cwd()).parent.mkdir(parents=True)
    known = {"alpha": {"facts": {"disks": [disk("/", 0, 91)]}}}
    last_seen_path(Path.cwd()).write_text(json.dumps(known))
    hosts.append({"name": "away", "transport": "local", "out_of_service": "repair"})
    Path("preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    async with open_app(ConsoleApp(), (80, 24)) as ui:
        home = ui.app.home
        await ui.press("down", "down", "s", *"disk", "enter")
        assert (ui.app.screen.selected, home.live.names) == ("alpha", {"beta", "gamma"})
        await ui.press("enter", "escape")
        await ui.until(lambda: home.listed_targets()[2].host.name == "alpha")
        assert ui.app.screen.selected == home.listed_targets()[0].host.name

"""The expensive tests of ``../test_home_columns.py``."""

import asyncio
import json
from pathlib import Path

import pytest

from preflight.records.columns import Columns, save_columns
from preflight.records.last_seen import last_seen_path, read_last_seen
from preflight_tui.console.app import ConsoleApp
from tests.support.command import preflight
from tests.support.secret_project import encrypt, ssh_key
from tests.tui.harness import open_app
from tests.tui.test_home_columns import _project as _project
from tests.tui.test_home_columns import define_facts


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

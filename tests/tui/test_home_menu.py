"""Reboots and repairs, from the home screen's menu."""

from pathlib import Path

import pytest

from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.home import session
from screenshots.shots import Shot, capture, create_app
from tests.tui.harness import open_app
from tests.tui.test_snapshots import pytestmark as needs_pinned_versions

CONFIG = """\
inventory:
  hosts:
    - {name: a, address: 127.0.0.1}  # lobby
    - {name: b, address: 127.0.0.1}
    - {name: here, transport: local}
"""


@pytest.fixture
def config(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("preflight.yml").write_text(CONFIG)
    return Path("preflight.yml")


async def test_a_machine_is_taken_out_of_service_and_put_back(config):
    async with open_app(ConsoleApp()) as ui:
        await ui.press("space", "m", "o", "escape")
        await ui.sees("Nothing was changed")
        await ui.press("m", "o", *"[b]x", "enter")
        await ui.sees("a is out of service", "1 out of service")
        assert 'out_of_service: "[b]x"}  # lobby' in config.read_text()
        await ui.press("m")
        await ui.sees("Put back in service")
        await ui.press("o")
        await ui.sees("Out of service: [b]x")
        await ui.press("y")
        await ui.sees("a is back in service")
    assert config.read_text() == CONFIG


async def test_the_editor_opens_at_a_machine_of_a_spreadsheet(config, monkeypatch):
    opened = []
    monkeypatch.setattr(session, "open_editor", lambda _app, source: opened.append(source))
    config.write_text("inventory: {hosts_file: pcs.csv}")
    Path("pcs.csv").write_text("name,address\na,127.0.0.1\nb,127.0.0.1\n")
    async with open_app(ConsoleApp()) as ui:
        await ui.press("down", "m", "o")
        await ui.sees("cannot make this change in pcs.csv", "Give b the column out_of_service")
        await ui.press("enter")
        await ui.until(lambda: opened)
    assert [(Path(source.file).name, source.line) for source in opened] == [("pcs.csv", 3)]


@pytest.mark.parametrize(
    "keys",
    [
        pytest.param(
            ("space", "down", "space", "m", "b"), id="reboot", marks=needs_pinned_versions
        ),
        pytest.param(("m", "o"), id="out-of-service", marks=needs_pinned_versions),
    ],
)
def test_dialog_matches_snapshot(keys, snap_compare):
    shot = Shot("museum", keys=keys)

    async def before(pilot):
        await capture(pilot, shot)

    assert snap_compare(create_app(shot), terminal_size=shot.size, run_before=before)

"""The home screen on real project files."""

from __future__ import annotations

import socket
from pathlib import Path

import pytest

from preflight.project.playbook.discovery import find_playbooks
from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.home.base import HomeScreen
from preflight_tui.console.interface import Options
from preflight_tui.console.keys.table import TABLE, bound
from preflight_tui.console.keys.user_keys import load_user_keys
from screenshots.home_scenes import FixedHome
from tests.tui.harness import open_app

CONFIG = """\
vars: {{page: start, logins: [{{password: hunter2}}], odd: "[b]x\\e[2J"}}
inventory:
  groups: {{hall: {{vars: {{page: map}}}}}}
  hosts:
    - {{name: here, transport: local, groups: [hall]}}
    - {{name: far, address: 127.0.0.1, port: {port}, password: unused, ssh_config: false}}
"""
PLAYBOOK = 'tasks:\n  - {name: one, shell: {cmd: echo, args: ["{{ vars.page }}"]}}\n'


def home(app=None):
    return open_app(app or ConsoleApp())


@pytest.fixture(autouse=True)
def listener(tmp_path, monkeypatch):
    """Enter a project whose target ``far`` is the returned socket."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("HOME", str(tmp_path / ".home"))
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.setblocking(False)
        Path("preflight.yml").write_text(CONFIG.format(port=server.getsockname()[1]))
        Path("site.yml").write_text(PLAYBOOK)
        yield server


@pytest.mark.parametrize("setting", ["sys.executable", "tempfile.tempdir"])
async def test_home_stays_open_if_its_helpers_cannot_start(setting, tmp_path, monkeypatch):
    monkeypatch.setattr(setting, str(tmp_path / "removed"))
    async with home() as ui:
        await ui.press("2")
        await ui.sees("validation stopped unexpectedly")
        await ui.app.home.assessed()
        await ui.press("1")
        await ui.sees("here", "far")
        assert ui.app.return_code is None


async def test_runs_are_filtered_by_machine():
    async with home(FixedHome("museum", Options())) as ui:
        await ui.press("4", "slash", *"shop-02", "enter")
        await ui.sees("Runs (2 of 3: shop-02)", "kiosks")
        await ui.press("escape")
        await ui.sees("Runs (3)")


async def test_apply_needs_a_confirmation_and_never_widens_the_choice():
    app, started = FixedHome("museum", Options()), []
    app.start_run = started.append
    async with home(app) as ui:
        await ui.press("2", "a", "a", "enter")
        await ui.press("1", "F", "z", "enter", "2", "a", "y", "c")
        await ui.sees("No machine is selected")
        app.home.choices.query, app.home.choices.marked = "", {"removed-from-inventory"}
        await ui.press("a", "y")
        assert started == []
        await ui.press("t", *"shop", "enter", "t", "z", "enter", "T", *"a,!b", "enter")
        await ui.press("v", *"d=C:\\x", "enter", "enter", "a", "y")
    flags = ["-t", "shop-01,shop-02", "--tags=a", "--skip-tags=b", "--var=d=C:\\x"]
    assert started == [["apply", "site.yml", *flags]]


@pytest.mark.parametrize(
    ("query", "names"),
    [
        ("down", ["gallery-04"]),
        ("Failed", ["shop-02"]),
        ("drifted !group:gallery", ["lobby-03"]),
        ("restart cin", ["cinema-01"]),
        ("os:debian running", ["signage-04"]),
        ("192.0.2.41", ["shop-01"]),
    ],
)
def test_the_filter_chooses_targets(query, names):
    app = FixedHome("museum", Options())
    app.home.choices.query = query
    assert app.home.chosen_names() == names


def test_every_global_key_has_an_action():
    actions = [key.action.partition("(")[0] for key in TABLE if "home" in bound(key)]
    known = {*dir(ConsoleApp), *dir(HomeScreen)}
    namespaces = {"": known, "screen": dir(HomeScreen)}
    for namespace, _, name in (action.rpartition(".") for action in actions):
        assert f"action_{name}" in namespaces[namespace]


def test_a_rebound_run_key_does_not_conflict_with_a_home_key(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    Path("preflight-tui").mkdir()
    Path("preflight-tui/keys.toml").write_text('run.cancel = "L"\nhome.check = "K"')
    assert load_user_keys() == ({"run.cancel": "L", "home.check": "K"}, [])


def test_playbooks_are_found_by_content(tmp_path):
    ignored = ["actions/a/action.yml", ".git/a.yml", "other/preflight.yml", "other/a.yml"]
    for name in [*ignored, "halls/a.yaml"]:
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text("name: x\r\ntasks: [", encoding="utf-16")
    Path("data.yml").write_text("nested:\n  tasks: []")
    assert find_playbooks(tmp_path) == [tmp_path / "site.yml", tmp_path / "halls/a.yaml"]

"""The home screen on real project files."""

from __future__ import annotations

import shutil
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
from tests.support import probe_plugin
from tests.tui.harness import open_app
from tests.tui.terminal import ROOT
from tests.tui.test_wall import add_screenshot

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


async def test_nothing_is_contacted_or_started_until_asked(listener):
    add_screenshot(Path.cwd(), "here")
    add_screenshot(Path.cwd(), "far")
    Path("plugins").mkdir()
    plugin = Path("plugins/preflight-plugin-bad")
    plugin.write_text("#!/bin/sh\ntouch started\necho no licence >&2\nexit 3\n")
    plugin.chmod(0o755)
    shutil.copy(ROOT / "plugins/preflight-plugin-slow_probe", "plugins")
    Path("site.yml").write_text("tasks: [{name: one, module: bad}]")
    async with home() as ui:
        await ui.sees("Screen", "▀")
        await ui.press("down", "up", "m", "escape", "enter", "escape", "4", "enter", "2")
        await ui.sees("were not validated")
        await ui.press("3")
        await ui.sees("not started")
        assert not Path("started").exists()
        with pytest.raises(BlockingIOError):
            listener.accept()
        await ui.press("i")
        await ui.sees("✗ failed", "stderr     no licence")
        assert Path("started").exists()
        await ui.press("down", "i")
        await ui.sees("✓ ready", "protocol   2", "cancel", "seconds")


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


async def test_the_apply_of_a_review_asks_for_a_withheld_variable():
    saving = (
        "handle.put_file('" + str(Path.cwd()) + "/page', args['pin'].encode()) or ApplyResult()"
    )
    task = {"module": "probe", "params": {"pin": "{{ door }}", "apply": saving}}
    schema = 'params_schema = {"properties": {"pin": {"writeOnly": True}}}'
    probe_plugin.write(Path.cwd(), task, declarations=schema)
    async with home() as ui:
        ui.app.start_run(["apply", "--review", "site.yml", "-t", "here", "--var=door=wren"])
        await ui.sees("0 of 1 change")
        await ui.press("a", "A")
        await ui.sees("door=******")
        await ui.press("y")
        await ui.sees("Value of the secret variable door")
        await ui.press(*"wren", "enter")
        await ui.until(lambda: Path("page").exists() and ui.app.store.grid.finished)
    assert Path("page").read_text() == "wren"
    files = [path for path in Path(".preflight").rglob("*") if path.is_file()]
    assert [path for path in files if b"wren" in path.read_bytes()] == []


async def test_escape_at_a_secret_prompt_starts_no_run():
    async with home() as ui:
        ui.app.start_run(["apply", "site.yml", "-t", "here", "--secret-var=page"])
        await ui.sees("Value of the secret variable page")
        await ui.press("x", "escape")
        await ui.until(lambda: not ui.app.jobs.activities)
        await ui.sees("Machines (2)", "not contacted yet")
        assert (ui.app.at_home, ui.app.jobs.answers) == (True, {})
    assert not Path(".preflight/runs").exists()


async def test_escape_stops_an_apply_that_has_started_but_is_not_displayed_yet():
    Path("site.yml").write_text("tasks: [{shell: {cmd: sleep, args: ['100']}}]")
    app = ConsoleApp(on_open=lambda _: app.call_next(app.action_step_back))
    async with home(app) as ui:
        app.start_run(["apply", "site.yml", "-t", "here"])
        await ui.until(lambda: not app.at_home and app.store.grid.finished)
        assert app.store.grid.finished.exit_code == 130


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

"""Repairing a plugin from the Plugins tabs: its keys, and what the tabs say afterwards."""

from pathlib import Path
from types import SimpleNamespace

import pytest

from preflight.events import (
    Capabilities,
    PluginFailed,
    PluginFile,
    PluginPlace,
    PluginReady,
    PluginSpawned,
)
from preflight.plugins.last_known import LastKnownRecorder, last_failure
from preflight.records.run_folders import RECORD_NAME
from preflight_tui.console.actions import task_source
from preflight_tui.console.app import ConsoleApp
from preflight_tui.demo.scene import Scene
from preflight_tui.views.plugins.plugin_text import plugin_line
from preflight_tui.views.store import Store
from preflight_tui.views.text.clock import EngineClock
from preflight_tui.views.text.parts import text_of
from tests.support.probe_plugin import probe, run, write
from tests.tui.harness import open_app

PATH = "plugins/preflight-plugin-probe"


@pytest.fixture(autouse=True)
def opened(tmp_path, monkeypatch):
    """The files that the editor was given. It repairs each."""
    monkeypatch.chdir(tmp_path)
    for name in ("TMUX", "DISPLAY", "WAYLAND_DISPLAY"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "home/.cache"))
    Path("preflight.yml").write_text("project: p\n")
    write(tmp_path, probe(), declarations="import missing_library")
    files = []

    def edit(_app, _program, file):
        files.append(Path(file).name)
        Path(file).write_text(Path(file).read_text().replace("import missing_library", ""))

    monkeypatch.setattr(task_source, "run_program", edit)
    return files


def start(target, error=""):
    """Return the events of a start, which fails if there is an error."""
    who = {"plugin": "probe", "target": target}
    spawned = PluginSpawned(**who, pid=1, path=PATH)
    if error:
        failure = {"reason": "plugin_start", "error": "exited", "stderr_tail": [error]}
        return [spawned, PluginFailed(**who, path=PATH, **failure)]
    agreed = {"protocol_version": 2, "capabilities": Capabilities(), "max_message_bytes": 1}
    return [spawned, PluginReady(**who, version="1", **agreed)]


def scene_of(starts, source="project"):
    scene = Scene()
    scene.start(["a", "b"], [("On", "probe")])
    store = Store(EngineClock())
    store.feed_all(scene.lines)
    file = PluginFile(name="probe", path=PATH, last_failure="old")
    places = [PluginPlace(folder="plugins", source=source, files=[file])]
    store.plugins.discovered(SimpleNamespace(plugin_places=places))
    before = len(scene.lines)
    for target in "ab":
        planned = SimpleNamespace(target=target, tasks=[SimpleNamespace(module="probe")])
        store.plugins.planned(planned, frozenset())
    for event in (event for each in starts for event in start(*each)):
        scene.emit(event)
    store.feed_all(scene.lines[before:])
    return store.plugins


@pytest.mark.parametrize(
    ("starts", "row", "remembered"),
    [
        ([], "✗ probe failed before: old", ""),
        ([("",)], "◌ probe 1 not started", ""),
        ([("", "new")], "✗ probe failed: new", "new"),
        ([("", "KeyError: x"), ("", "new")], "✗ probe failed: new", "new"),
        ([("",), ("", "new"), ("",)], "◌ probe 1 not started", ""),
        ([("", "new"), ("a",)], "✓ probe 1 ready", ""),
        ([("a", "new"), ("",)], "✗ probe failed: new", "new"),
        ([("a", "new"), ("b",)], "✗ probe failed: new", "new"),
    ],
)
def test_a_good_start_clears_each_failure_but_that_of_a_target(starts, row, remembered):
    plugins = scene_of(starts)
    assert text_of(plugin_line(plugins, "probe")).split() == row.split()
    record = LastKnownRecorder()
    for event in (event for each in starts for event in start(*each)):
        record(event)
    assert last_failure(Path(PATH)) == remembered


def test_a_repaired_file_does_not_inherit_the_failure_of_a_target(tmp_path):
    record = LastKnownRecorder()
    for event in start("a", "broken"):
        record(event)
    write(tmp_path, probe())
    for event in start(""):
        record(event)
    assert last_failure(Path(PATH)) == ""


def test_a_failed_start_leaves_no_capabilities_agreed():
    assert scene_of([("",), ("", "new")]).handshakes("probe") == []


def test_a_fetched_plugin_is_known_by_its_source():
    assert scene_of([], "example.org/av/probe@v1").is_from_git(PATH)
    assert not scene_of([]).is_from_git(PATH)


async def test_a_plugin_is_repaired_at_home(opened):
    async with open_app(ConsoleApp()) as ui:
        await ui.press("3", "space")
        await ui.sees("✗ failed", "E edit")
        await ui.press("y")
        await ui.until(lambda: "No module named 'missing_library'" in ui.app.clipboard)
        await ui.press("E")
        await ui.sees("its file has changed since")
        await ui.press("space")
        await ui.sees("✓ ready")
        await ui.press("y")
        await ui.sees("no failure to copy")
        Path(PATH).write_bytes(b"\x7fELF\2\1\1\0")
        await ui.press("E")
        await ui.sees("compiled")
    assert opened == ["preflight-plugin-probe"]


async def test_a_new_start_error_comes_before_the_error_of_the_run(tmp_path):
    run(tmp_path)
    async with open_app(ConsoleApp(), (80, 24)) as ui:
        ui.app.show_run(next(tmp_path.rglob(RECORD_NAME)).parent)
        await ui.until(lambda: ui.app.over and ui.app.store.plugins.used)
        Path(PATH).write_text(Path(PATH).read_text().replace("missing_library", "other_library"))
        await ui.press("3", "i")
        await ui.sees("✗ ModuleNotFoundError: No module named 'other_library'", "on request")
        assert "other_library" in text_of(plugin_line(ui.app.store.plugins, "probe"))

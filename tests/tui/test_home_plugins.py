"""What the plugins and actions tabs remember and offer."""

import time
from pathlib import Path

import pytest

from preflight.events.masking import MASK
from preflight.plugins.descriptors import DescriptorCache
from preflight_tui.console.app import ConsoleApp
from preflight_tui.demo.playbook import plugin_folder
from preflight_tui.views.plugins.plugin_text import plugin_line
from preflight_tui.views.store import Store
from preflight_tui.views.text.clock import EngineClock
from preflight_tui.views.text.parts import text_of
from tests.support.command import preflight
from tests.support.probe_plugin import probe, write
from tests.tui.harness import open_app


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("TMUX", raising=False)
    Path("preflight.yml").write_text("project: p\n")


async def test_the_last_start_of_a_plugin_is_remembered_with_its_age(tmp_path):
    plugin = tmp_path / "plugins/preflight-plugin-slow_probe"
    plugin.parent.mkdir()
    plugin.write_bytes((plugin_folder() / plugin.name).read_bytes())
    plugin.chmod(0o755)
    app = ConsoleApp()
    async with open_app(app) as ui:
        await ui.press("3", "i")
        await ui.sees("✓ ready", "just now")
    app = ConsoleApp()
    app.home.now = lambda: time.time() + 7300
    async with open_app(app) as ui:
        await ui.press("3")
        await ui.sees("✓ ready", "as of 2h ago", "agreed     accounts", "seconds")
        plugin.write_text("#!/bin/sh\nexit 3\n")
        await ui.press("ctrl+r")
        await ui.sees("not started", "its file has changed since")
        await ui.press("i")
        await ui.sees("✗ failed", "error      exited")
        assert "agreed" not in ui.text
        assert ui.text.index("before responding") < ui.text.index(plugin.name)


def test_a_failure_in_a_run_is_shown_before_the_path_and_remembered_without_secrets(
    tmp_path, monkeypatch
):
    plugin = tmp_path / "plugins/preflight-plugin-lamp"
    plugin.parent.mkdir()
    plugin.write_text("#!/bin/sh\necho refused hunter2-token >&2\nexit 3\n")
    plugin.chmod(0o755)
    Path("site.yml").write_text("tasks: [{name: On, module: lamp, params: {key: '{{ key }}'}}]")
    argv = "check", "site.yml", "--secret-var", "key=hunter2-token", "--output", "json"
    store = Store(EngineClock())
    store.feed_all(preflight(tmp_path, *argv).out.encode().splitlines())
    assert f"failed: refused {MASK}" in text_of(plugin_line(store.plugins, "lamp"))
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "home/.cache"))
    start = DescriptorCache().last_known(plugin).last_start
    assert start.stderr_tail == [f"refused {MASK}"]
    assert "hunter2" not in start.error


async def test_a_task_is_copied_as_action_info_prints_it(tmp_path):
    async with open_app(ConsoleApp()) as ui:
        await ui.press("5")
        await ui.sees("uses: preflight/autologin")
        await ui.press("y")
        assert ui.app.clipboard.startswith("- name: ")
        assert ui.app.clipboard in preflight(tmp_path, "action", "info", "preflight/autologin").out


@pytest.mark.parametrize(
    ("ending", "expected"),
    [
        ("import missing_library", "cause      ModuleNotFoundError: No module named 'missing_lib"),
        ("", "agreed     accounts"),
    ],
    ids=["failed", "ready"],
)
async def test_long_stderr_hides_neither_cause_nor_capabilities(tmp_path, ending, expected):
    noise = "import sys; print('loading\\n' * 30, file=sys.stderr)"
    write(tmp_path, probe(), declarations=f"{noise}; {ending}")
    async with open_app(ConsoleApp(), size=(80, 24)) as ui:
        await ui.press("3", "i")
        await ui.sees(expected)


async def test_details_say_what_a_plugin_is_for(tmp_path):
    assert preflight(tmp_path, "plugin", "new", "note").code == 0
    async with open_app(ConsoleApp()) as ui:
        await ui.press("3", "i")
        await ui.sees("about      Manages one file")

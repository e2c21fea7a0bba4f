"""The expensive tests of ``../test_home_plugins.py``."""

import time
from pathlib import Path

import pytest

from preflight.engine.queries import read_action
from preflight.project.actions import builtin_actions
from preflight.records.run_folders import RECORD_NAME
from preflight_tui.console.app import ConsoleApp
from preflight_tui.demo.playbook import plugin_folder
from preflight_tui.views.tasks.action_text import snippet
from tests.support.command import preflight
from tests.support.probe_plugin import probe, run, write
from tests.tui.harness import open_app
from tests.tui.test_home_plugins import _project as _project


def test_every_snippet_is_a_valid_task_once_filled_in(tmp_path):
    for ref in builtin_actions():  # one at a time, because a kiosk refuses the desktop's actions
        lines = snippet(ref, read_action(ref, tmp_path))
        Path("site.yml").write_text("\n".join(["tasks:", *lines]).replace(': ""', ": x"))
        result = preflight(tmp_path, "validate", "site.yml")
        assert result.code == 0, result.out + result.err


async def test_a_fix_is_tried_from_the_finished_run(tmp_path):
    write(tmp_path, probe(), declarations="import missing_library")
    run(tmp_path)
    async with open_app(ConsoleApp()) as ui:
        ui.app.show_run(next(tmp_path.rglob(RECORD_NAME)).parent)
        await ui.until(lambda: ui.app.over and ui.app.store.plugins.used)
        await ui.press("3")
        await ui.sees("missing_library", "info probe", "i start now")
        await ui.press("i")
        await ui.sees("probe does not start: ModuleNotFoundError")
        write(tmp_path, probe())
        await ui.press("i")
        await ui.sees("starts fine")
        assert not ui.app.at_home
        await ui.press("H", "3")
        await ui.sees("✓ ready", "just now")


async def test_playbooks_names_a_failed_start_once_it_is_known(tmp_path):
    write(tmp_path, probe(), declarations="import missing_library")
    async with open_app(ConsoleApp(), size=(200, 40)) as ui:
        await ui.press("2")
        await ui.sees("run plugin list once")
        await ui.press("3", "i")
        await ui.sees("✗ failed")
        await ui.press("2")
        await ui.sees("its last start failed", "missing_library")
        assert "list once" not in ui.text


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

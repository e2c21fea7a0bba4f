"""The expensive tests of ``../test_home_plugins.py``."""

from pathlib import Path

from preflight.engine.queries import read_action
from preflight.project.actions import builtin_actions
from preflight.records.run_folders import RECORD_NAME
from preflight_tui.console.app import ConsoleApp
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

"""The expensive tests of ``../test_home.py``."""

from __future__ import annotations

import asyncio
import shutil
from pathlib import Path

import pytest

from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.interface import Options
from screenshots.home_scenes import FixedHome
from tests.support import probe_plugin
from tests.support.command import preflight
from tests.support.waiting import default_timeout
from tests.tui.harness import open_app
from tests.tui.terminal import ROOT
from tests.tui.test_home import PLAYBOOK, home
from tests.tui.test_home import listener as listener
from tests.tui.test_wall import add_screenshot


async def test_refresh_can_be_stopped_and_shows_reachability(listener):
    async with home() as ui, default_timeout():
        await ui.until(lambda: any(status.assessment for status in ui.app.home.overview.targets))
        await ui.press("r")
        connection, _ = await asyncio.get_running_loop().sock_accept(listener)
        with connection:
            await ui.sees("contacting", "1 online")
            await ui.press("m")
            await ui.click("Stop refreshing")
            await ui.sees("not live")
        listener.close()
        await ui.press("r")
        await ui.sees("1 offline", "1 online")
        await ui.sees("LIVE")  # "online" can come before the facts
        await ui.press("down", "enter")  # the untouched cursor has gone to the offline machine
        await ui.sees(
            "map  from group hall, overrides project", "os.family", "logins.0.password", "[b]x"
        )
        assert "hunter2" not in ui.text
        assert "\x1b" not in ui.text


async def test_an_open_home_screen_follows_the_watcher(tmp_path):
    Path("site.yml").write_text("{targets: [here], tasks: [{name: one, directory: {path: films}}]}")
    async with home() as ui:
        await asyncio.to_thread(preflight, tmp_path, "watch", "-t", "here")
        await ui.sees("1 to apply", "1 change: one")
        Path("films").mkdir()
        await asyncio.to_thread(preflight, tmp_path, "watch", "-t", "here")
        await ui.sees("1 up to date")


async def test_a_machine_is_loading_after_a_run_until_its_new_state_is_known(tmp_path):
    Path("site.yml").write_text("{targets: [here], tasks: [{name: one, directory: {path: films}}]}")
    await asyncio.to_thread(preflight, tmp_path, "apply", "site.yml")
    async with home() as ui:
        await ui.sees("1 up to date")
        Path("films").rmdir()
        ui.app.start_run(["check", "site.yml"])
        await ui.until(lambda: not ui.app.at_home and ui.app.over)
        ui.app.action_home_screen()
        await ui.pilot.pause()
        (row,) = [line for line in ui.text.splitlines() if "✓ here" in line]
        assert ("loading" if ui.app.home.updating else "to apply") in row
        await ui.sees("1 to apply")
        await ui.until(lambda: not ui.app.home.updating)


async def test_broken_files_open_at_their_line_and_reload(monkeypatch):
    saved = {"preflight.yml": Path("preflight.yml").read_text(), "site.yml": PLAYBOOK}
    opened = []

    def editor(_app, _program, line, file):
        opened.append((line, Path(file).name))
        Path(file).write_text(saved[Path(file).name])

    monkeypatch.setenv("VISUAL", "vim")
    monkeypatch.setattr("preflight_tui.console.actions.task_source.run_program", editor)
    Path("site.yml").write_text(PLAYBOOK + "nmae: x\n")
    async with home() as ui:
        Path("preflight.yml").write_text("project: x\npasword: hunter2\n")
        await ui.sees("preflight.yml:2", "2 │ pasword:", "unknown key")
        assert "hunter2" not in ui.text
        await ui.press("e")
        await ui.sees("Machines (2)")
        await ui.press("2")
        await ui.sees("✗ 1 error", "3 │ nmae: x")
        await ui.press("c")
        await ui.sees("The run did not start", "site.yml:3")
        await ui.press("escape", "e")
        await ui.sees("! 2 warnings", "plain-text password")
    assert opened == [("+2", "preflight.yml"), ("+3", "site.yml")]


async def test_apply_names_an_error_of_other_machines_and_still_runs():
    Path("preflight.yml").write_text(
        "inventory: {hosts: [{name: a, transport: local, vars: {page: x}}, "
        "{name: b, transport: local}]}"
    )
    async with home() as ui:
        await ui.press("F", *"!b", "enter", "A")
        await ui.sees("It has 1 error", "Apply to 1 machine")
        await ui.press("y")
        await ui.sees("FINISHED", "1 changed")


async def test_help_palette_and_a_tiny_terminal():
    async with home(FixedHome("museum", Options())) as ui:
        await ui.press("question_mark")
        await ui.sees("refresh health and apps, and stay live")
        await ui.press("escape", "colon", *"live o")
        await ui.sees("runs, live ones first")
        await ui.press("enter")
        await ui.sees("Runs (3)")
        await ui.pilot.resize_terminal(12, 4)
        await ui.press("1", "2", "3", "4")
        await ui.pilot.resize_terminal(80, 24)
        await ui.press("enter")
        assert ui.app.options.run_id == "91bd"  # live, though not the newest


async def test_a_playbook_with_targets_runs_only_on_those():
    Path("site.yml").write_text(f"targets: hall\n{PLAYBOOK}")
    app, started = ConsoleApp(), []
    app.start_run = started.append
    async with home(app) as ui:
        await ui.press("2")
        await ui.sees("1 of 2")
        await ui.press("a")
        await ui.sees("Apply to 1 machine")
        await ui.press("y", "t", *"far", "enter", "c")
        await ui.sees("None of the selected machines")
    assert started == [["apply", "site.yml", "-t", "here"]]


async def test_a_playbook_lists_its_own_tasks_and_their_steps_on_request():
    Path("actions/greet").mkdir(parents=True)
    Path("actions/greet/action.yml").write_text(
        "tasks: [{name: Wave, shell: {cmd: echo}}, {name: Bow, shell: {cmd: echo}}]"
    )
    Path("site.yml").write_text(PLAYBOOK + "  - {name: Greet, uses: greet}\n" * 2)
    async with open_app(ConsoleApp(), (100, 50)) as ui:
        await ui.press("2")
        await ui.sees("1  one", "2  Greet", "3  Greet")
        assert "Bow" not in ui.text
        await ui.click("shows its steps")
        assert ui.text.count("Bow") == 2
        await ui.press("-")
        assert "Bow" not in ui.text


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

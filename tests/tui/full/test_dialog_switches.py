"""The expensive tests of ``../test_dialog_switches.py``."""

import json
import socket
from pathlib import Path

import yaml

from preflight.records.run_folders import list_runs
from preflight.request import Request
from preflight_tui.console.app import ConsoleApp
from tests.tui.harness import open_app, scene_lines
from tests.tui.test_home_actions import museum as museum
from tests.tui.test_script import create_run


async def test_a_script_from_a_run_can_be_read_only(console, tmp_path):
    (tmp_path / "site.yml").write_text("tasks: []\n")
    options = create_run(tmp_path, Request(playbook=tmp_path / "site.yml"))
    async with console(scene_lines("running"), options=options) as ui:
        await ui.press("!", "w", "enter", "o", "r")
        await ui.until(lambda: ui.app.next_command)
    tasks = yaml.safe_load(Path(ui.app.next_command[1]).read_text())["tasks"]
    assert {task["read_only"] for task in tasks} == {True}


async def test_the_wait_survives_other_answers_and_can_be_taken_back(museum):
    async with open_app(museum, (80, 24)) as ui:
        await ui.press("down", "space", "down", "space", "A", "enter", "o", "escape")
        await ui.sees("Apply to 2 machines", "Wait for machines that are off")
        await ui.press("o", "8", "enter", "w")
        await ui.sees("Waits up to 8 hours")
        assert not museum.started
        await ui.press("y", "A", "enter", "o", "enter", "o", "y")
    waiting, plain = museum.started
    assert (waiting[-1], "--waves" in waiting) == ("--wait-for-targets=8h", True)
    assert plain == ["apply", "site.yml", "-t", "lobby-02,lobby-03"]


async def test_an_apply_waits_for_the_machine_that_is_off(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("site.yml").write_text("tasks: [{shell: {script: touch done}}]")
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        off = {"name": "off", "address": "127.0.0.1", "port": closed.getsockname()[1]}
        hosts = [{"name": "on", "transport": "local"}, off]
        Path("preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
        async with open_app(ConsoleApp(), (80, 24)) as ui:
            await ui.press("a", "A")
            await ui.sees("Apply to 2 machines")
            await ui.press("o", "enter", "y")
            await ui.until(Path("done").exists)
            [run] = list_runs(tmp_path)
            await ui.until(lambda: b'"target_waiting"' in run.record.read_bytes())
            assert not ui.app.over
            await ui.press("ctrl+c", "y")
            await ui.until(lambda: ui.app.over)


async def test_read_only_holds_for_one_script(museum):
    async with open_app(museum, (80, 24)) as ui:
        await ui.press("down", "!", "w", "enter", "o")
        await ui.sees("Run a read-only script")
        await ui.press("R", "!", "w", "enter", "y")
    assert museum.started == [
        ["exec", "--become", "--read-only", "-t", "lobby-02", "--", "w"],
        ["exec", "-t", "lobby-02", "--", "w"],
    ]

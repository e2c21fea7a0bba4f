"""The expensive tests of ``../test_home_services.py``."""

import json
from pathlib import Path

import pytest

from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.engine_process import ChildExit
from preflight_tui.console.home import services
from tests.support.secret_project import encrypt, make_key
from tests.tui.harness import open_app
from tests.tui.test_home_jobs import is_following
from tests.tui.test_home_services import PLAYBOOK, log
from tests.tui.test_home_services import _project as _project
from tests.tui.test_home_services import machine as machine


async def test_a_journal_is_followed_as_masked_text_until_the_viewer_closes(machine, tmp_path):
    encrypt("hunter2-long", tmp_path / "cms.age", make_key(tmp_path))
    secrets = {"identity": "key.txt", "entries": {"cms": {"file": "cms.age"}}}
    config = {"inventory": {"hosts": [machine.host("a")]}, "secrets": secrets}
    Path("preflight.yml").write_text(json.dumps(config))
    log(machine, "\x1b]0;title\x07\x1b[2J[b]first")
    log(machine, "from another unit", "OBJECT_SYSTEMD_UNIT=cups.service")
    async with open_app(ConsoleApp()) as ui:
        await ui.press("l")
        await ui.sees("player.service on a", "sensor.service of admin on a", "An app's log")
        assert "cups" not in ui.text
        await ui.press("enter")
        await ui.sees("[b]first", "live")
        log(machine, "login hunter2-long accepted")
        await ui.sees("login ****** accepted", "2 lines")
        assert "\x1b" not in ui.text
        assert is_following()
        await ui.press("escape")
        await ui.until(lambda: not is_following())
    machine.wait_for("! pgrep -x 'journalctl|sshd-session'")


async def test_a_service_is_restarted_only_where_the_playbook_runs_it(monkeypatch):
    hosts = [{"name": name, "address": "127.0.0.1"} for name in "ab"]
    hosts.append({"name": "w", "address": "127.0.0.1", "transport": "winrm"})
    Path("preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    monkeypatch.setattr(services, "_SETTLE_S", 0)
    commands = []

    async def run_command(argv, *_args, **_options):
        commands.append(argv)
        return ChildExit(0, "")

    async with open_app(app := ConsoleApp()) as ui:
        app.jobs.run_command = run_command
        await ui.press("a", "m", "r")
        await ui.sees("Restart which app or service?", "sensor.service of admin")
        await ui.press("enter")
        await ui.sees("Restart it on 2 machines", "Left out, without this service: w")
        await ui.press("escape", "m", "r")
        await ui.sees("Restart which app or service?")
        await ui.press("down", "enter")
        await ui.sees("Restart it on a")
        await ui.press("y")
        await ui.until(lambda: any(argv[0] == "exec" for argv in commands))
    params = {"name": "sensor.service", "state": "restarted", "user": "admin"}
    module = ["--module=service", f"--params={json.dumps(params)}", "--apply"]
    assert [argv for argv in commands if argv[0] == "exec"] == [
        ["exec", "--become", "--output=json", "-t", "a", *module]
    ]


@pytest.mark.parametrize("has_app", [False, True])
async def test_a_restart_asks_for_apps_only_if_a_playbook_has_one(has_app):
    hosts = [{"name": "b", "address": "127.0.0.1"}]
    Path("preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    if has_app:
        app_task = "  - {uses: preflight/linux-kiosk, with: {url: 'http://127.0.0.1'}}\n"
        Path("site.yml").write_text(PLAYBOOK + app_task)
    commands = []

    async def run_command(argv, *_args, **_options):
        commands.append(argv[0])
        return ChildExit(0, "")

    async with open_app(app := ConsoleApp(), (80, 24)) as ui:
        app.jobs.run_command = run_command
        await app.home.validated()
        assert [report.errors for report in app.home.reports.values()] == [[]]
        await ui.press("m", "r")
        await ui.sees("player.service")
        assert commands == ["facts"] * has_app
        if not has_app:
            await ui.press("y")
            await ui.until(lambda: commands == ["exec"])


async def test_the_verdict_says_the_problem():
    hosts = [{"name": name, "transport": "local"} for name in "ab"]
    Path("preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    check = {"name": "Guide", "shell": {"script": "echo '[b]no sensor' >&2; exit 1"}}
    Path("site.yml").write_text(json.dumps({"tasks": [{"debug": {"msg": "x"}}], "health": [check]}))
    async with open_app(ConsoleApp(), (80, 24)) as ui:
        await ui.press("a", "m", "h")
        await ui.sees("a: Guide: ", "[b]no sensor", "Also not healthy: b.")

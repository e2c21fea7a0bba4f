"""The expensive tests of ``../test_home_live.py``."""

import asyncio
import os
import signal
import subprocess
from pathlib import Path

import pytest

from preflight.records.last_seen import LastSeenRecorder
from preflight.records.run_folders import list_runs
from preflight_tui.console.app import ConsoleApp
from preflight_tui.demo import fleet
from preflight_tui.demo.launcher import Player
from tests.support.command import preflight
from tests.support.processes import alive
from tests.support.waiting import wait_until
from tests.tui.harness import open_app
from tests.tui.terminal import PYTHON, on_pty
from tests.tui.test_home_live import PLAYBOOK, an_hour_later
from tests.tui.test_home_live import _project as _project


async def test_a_hanging_health_check_holds_back_no_other_machine():
    check = "while [ -e hang-{{ target.name }} ]; do sleep 0.1; done; test -e player"
    playbook = PLAYBOOK.replace("echo >> checks; test -e player", check)
    Path("site.yml").write_text(playbook.replace("[alpha]", "[alpha, beta]"))
    Path("player").touch()
    async with open_app(ConsoleApp(), (120, 35)) as ui:
        live = ui.app.home.live
        await ui.sees("r refreshes")
        await ui.click("r refreshes")
        await ui.sees("LIVE", "2 healthy")
        Path("hang-beta").touch()
        an_hour_later(live)
        await ui.until(lambda: live.health.busy == {"beta"})
        Path("player").unlink()
        await ui.until(lambda: an_hour_later(live) or "1 unhealthy" in ui.text)
        assert "beta" in live.health.busy
        assert not ui.app.home.overview.runs


@pytest.mark.skipif(os.geteuid() != 0, reason="listing the apps needs root")
async def test_a_hanging_query_for_apps_holds_back_no_other_machine(tmp_path, monkeypatch):
    launcher = tmp_path / "preflight-app"
    launcher.write_text(f"#!/bin/sh\nmkdir {tmp_path}/first 2>&- && exec sleep 300\necho []")
    launcher.chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    hosts = ", ".join(f"{{name: {name}, transport: local}}" for name in ("alpha", "beta", "gamma"))
    Path("preflight.yml").write_text(f"inventory: {{hosts: [{hosts}]}}")
    await asyncio.to_thread(preflight, tmp_path, "facts")
    async with open_app(ConsoleApp(), (120, 35)) as ui:
        home, live = ui.app.home, ui.app.home.live
        await ui.sees("3 online")
        live.start(["alpha", "beta", "gamma"])
        live.tick()
        await ui.until(lambda: len(live.health.busy) == 1)
        (hanging,), ((other, first), _) = live.health.busy, home.apps.items()
        assert not first.error
        await ui.until(lambda: an_hour_later(live) or home.apps[other] != first)
        assert hanging not in home.apps


async def test_a_check_that_hangs_after_r_does_not_stop_a_live_home():
    check = "[ {{ target.name }} = alpha ] || sleep 300"
    Path("site.yml").write_text(PLAYBOOK.replace("[alpha]", "all").replace("echo >> checks", check))
    Path("player").touch()
    async with open_app(ConsoleApp(), (120, 35)) as ui:
        await ui.press("r")
        await ui.sees("1 healthy")
        Path("player").unlink()
        await ui.until(lambda: an_hour_later(ui.app.home.live) or "1 unhealthy" in ui.text)
        await ui.sees("contacting beta")


async def test_a_machine_that_comes_back_is_judged_without_a_rest(tmp_path):
    Path("player").touch()
    contacts = LastSeenRecorder(tmp_path)
    contacts.record_failure("alpha", "connection refused")
    contacts.save()
    async with open_app(ConsoleApp(), (120, 35)) as ui:
        live = ui.app.home.live
        live.clock = live.time_of_day = lambda: 0
        await ui.sees("1 offline")
        live.start(["alpha"])
        await ui.until(lambda: live.tick() or "1 healthy" in ui.text)


def test_a_refresh_ends_when_its_console_is_killed(tmp_path):
    hangs = "health: [{shell: {script: 'echo $$ $PPID > new; mv new pids; exec sleep 300'}}]"
    Path("site.yml").write_text(f"targets: alpha\n{hangs}\ntasks: [{{directory: {{path: films}}}}]")
    with on_pty(PYTHON, tmp_path) as terminal:
        terminal.sees("alpha")
        terminal.press("r", "contacting")
        wait_until(lambda: terminal.read() or Path("pids").exists())
        console = subprocess.check_output(["pgrep", "-P", str(terminal.process.pid)])
        os.kill(int(console), signal.SIGKILL)
        wait_until(lambda: not any(alive(int(pid)) for pid in Path("pids").read_text().split()))


async def test_one_process_follows_edits_and_is_replaced_if_it_dies():
    playbook = PLAYBOOK.replace("echo", "echo $PPID")
    Path("site.yml").write_text(playbook)
    async with open_app(ConsoleApp()) as ui:
        live = ui.app.home.live
        await ui.press("r")
        await ui.sees("LIVE", "1 unhealthy")
        Path("site.yml").write_text(playbook.replace("test -e", "test ! -e"))
        await ui.press("r")
        await ui.sees("LIVE", "1 healthy")
        (pid,) = set(Path("checks").read_text().split())
        os.kill(int(pid), signal.SIGKILL)
        Path("player").touch()
        await ui.until(lambda: an_hour_later(live) or "1 unhealthy" in ui.text)
        await ui.press("P")
        await ui.until(lambda: not alive(int(Path("checks").read_text().split()[-1])))


async def test_a_crash_shows_with_its_log_even_without_a_health_check(monkeypatch):
    fleet.install(folder := Path("demo").absolute())
    monkeypatch.chdir(folder)
    Path("films.yml").write_text("tasks: [{directory: {path: films}}]")
    Player(folder / "kiosks/lobby-1").crash()
    async with open_app(ConsoleApp(), (80, 24)) as ui:
        await ui.press("space", "r")
        await ui.sees("1 app down", "player has crashed 3 times", "collection.png is missing")
        await ui.sees("LIVE on 1 of 24")
    stored = [path for path in Path(".preflight").rglob("*") if path.is_file()]
    assert not any(b"png is missing" in path.read_bytes() for path in stored)


async def test_a_refresh_gives_way_to_an_apply(tmp_path):
    hangs = "health: [{shell: {script: 'mkdir began || exit 0; sleep 300'}}]"
    Path("site.yml").write_text(f"targets: alpha\n{hangs}\ntasks: [{{directory: {{path: films}}}}]")
    async with open_app(ConsoleApp()) as ui:
        await ui.press("r")
        await ui.until(Path("began").exists)
        await asyncio.to_thread(preflight, tmp_path, "apply", "site.yml", "--if-busy=leave")
        await ui.sees("LIVE")
        await ui.until(lambda: not ui.app.home.live.is_busy)
    assert [run.started.mode for run in list_runs(tmp_path)] == ["apply"]
    assert "health: 1 healthy" in preflight(tmp_path, "status", "alpha").err

"""The expensive tests of ``../test_home_live.py``."""

import asyncio
import os
import signal
import subprocess
import threading
import time
from pathlib import Path

import pytest
from msgspec.structs import replace

from preflight.history.target_history import Health
from preflight.records.last_seen import LastSeenRecorder, Sighting
from preflight.records.run_folders import list_runs
from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.interface import Options
from preflight_tui.demo import fleet
from preflight_tui.demo.launcher import Player
from preflight_tui.views.status.verdict import is_picture_old
from screenshots.fleet_scenes import ago
from screenshots.home_scenes import FixedHome
from tests.support.command import preflight
from tests.support.processes import alive
from tests.support.waiting import eventually, wait_until
from tests.tui.harness import open_app
from tests.tui.terminal import PYTHON, on_pty
from tests.tui.test_home_live import PLAYBOOK, an_hour_later, automatic_orders, break_down
from tests.tui.test_home_live import _project as _project
from tests.tui.test_wall import add_screenshot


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


async def test_live_follows_the_chosen_targets_until_stopped_and_leaves_no_run(tmp_path):
    Path("player").touch()
    await asyncio.to_thread(preflight, tmp_path, "apply", "site.yml")
    async with open_app(ConsoleApp(), (120, 35)) as ui:
        live = ui.app.home.live
        await ui.sees("r refreshes", "1 healthy", "1 up to date")
        an_hour_later(live)
        assert not live.is_busy
        await ui.press("F", *"alpha", "enter", "r")
        await ui.sees("LIVE on 1 of 2")
        live.tick()
        assert not live.is_busy  # it rests

        Path("player").unlink()
        await ui.press("question_mark")
        an_hour_later(live)
        assert live.is_busy
        await ui.press("escape")
        await ui.sees("1 unhealthy", "1 up to date", "1 not seen")
        await ui.until(lambda: not live.is_busy)
        assert len(list_runs(tmp_path)) == 1
        assert not ui.app.home.updating

        await ui.press("escape", "escape")
        await ui.sees("LIVE on 1 of 2")
        await ui.press("P")
        await ui.sees("r refreshes")
        an_hour_later(live)
        assert not live.is_busy
    assert Path("checks").read_text() == "\n" * 3


async def test_after_a_sleep_home_says_its_age_and_refreshes_at_once(tmp_path):
    Path("player").touch()
    add_screenshot(tmp_path, "alpha")
    async with open_app(ConsoleApp(), (120, 35)) as ui:
        home, live = ui.app.home, ui.app.home.live
        live.clock = live.time_of_day = lambda: 0
        await ui.press("r")
        await ui.sees("LIVE", "1 healthy", "old · ")
        home.apps["alpha"].asked_at = asked_at = ago(9)
        Path("player").unlink()
        home.now = live.time_of_day = lambda: time.time() + 3600
        live.tick()
        await ui.sees("1h old: refreshing")
        assert "LIVE" not in ui.text
        home.now = time.time
        await ui.sees("LIVE", "1 unhealthy")
        await ui.until(lambda: home.apps["alpha"].asked_at != asked_at)


async def test_a_first_check_that_hangs_is_not_taken_for_an_answer(tmp_path):
    Path("site.yml").write_text(PLAYBOOK.replace("test -e player", "sleep 300"))
    await asyncio.to_thread(preflight, tmp_path, "facts")
    async with open_app(ConsoleApp(), (120, 35)) as ui:
        home, live = ui.app.home, ui.app.home.live
        before = home.statuses(["alpha"])[0].sighting.checked_at
        live.start(["alpha"])
        live.tick()
        await ui.until(lambda: home.statuses(["alpha"])[0].sighting.checked_at != before)
        await ui.sees("1 unknown")
        live.tick()
        assert live.health.busy == {"alpha"}


async def test_hanging_commands_leave_threads_for_the_console():
    async with open_app(ConsoleApp()):
        barrier = threading.Barrier(40, timeout=10)
        await asyncio.gather(*(asyncio.to_thread(barrier.wait) for _ in range(40)))


async def test_nothing_is_refreshed_beneath_a_run():
    async with open_app(FixedHome("fleet-24", Options())) as ui:
        ui.app.at_home = False
        assert await automatic_orders(ui, "lobby-1") == {}
        ui.app.at_home = True
        assert await automatic_orders(ui, "lobby-1") == {"lobby-1": "health"}


async def test_the_child_ends_cleanly_where_an_interrupt_would_kill_it(tmp_path, monkeypatch):
    monkeypatch.setattr("preflight_tui.console.engine_process.interrupt", subprocess.Popen.kill)
    hangs = "echo $PPID > new; mv new pid; sleep 300"
    Path("site.yml").write_text(PLAYBOOK.replace("test -e player", hangs))
    async with open_app(ConsoleApp()) as ui:
        await ui.press("r")
        await ui.until(Path("pid").exists)
    await eventually(lambda: not alive(int(Path("pid").read_text())))
    assert not list_runs(tmp_path)


async def test_a_blank_picture_from_before_a_repair_is_old(tmp_path):
    add_screenshot(tmp_path, "alpha", flat_colour="#000000")
    async with open_app(ConsoleApp()) as ui:
        await ui.until(lambda: "alpha" in ui.app.home.shots)
        (status,), shot = ui.app.home.statuses(["alpha"]), ui.app.home.shots["alpha"]
    seen = Sighting(reachable=True, checked_at="2027-01-01T10:00:20Z")
    status, shot = replace(status, sighting=seen), replace(shot, taken_at="2027-01-01T10:00:00Z")
    assert is_picture_old(status, shot)
    assert not is_picture_old(status, replace(shot, flat_colour=""))
    health = {"site.yml": Health("unhealthy", "blank", shot.taken_at, "1", "site.yml")}
    broken = replace(status, history=replace(status.history, health=health), assessment=None)
    assert not is_picture_old(broken, shot)
    assert is_picture_old(broken, replace(shot, flat_colour=""))


@pytest.mark.parametrize(("keys", "follows"), [((), True), (("down", "up"), False)])
async def test_the_cursor_is_on_the_worst_machine_until_it_is_moved(keys, follows):
    hosts = ", ".join(f"{{name: pc{number}, transport: local}}" for number in range(24))
    Path("preflight.yml").write_text(f"inventory: {{hosts: [{hosts}]}}")
    Path("site.yml").write_text(PLAYBOOK.replace("[alpha]", "[all]"))
    async with open_app(ConsoleApp(), (80, 24)) as ui:
        await ui.sees("24 to check")
        await ui.press(*keys)
        break_down(ui.app.home, "pc20", "dark")
        assert ui.app.screen.selected == ("pc20" if follows else "pc0")


async def test_a_small_terminal_counts_the_rows_above_and_offers_the_wall():
    async with open_app(FixedHome("fleet-24", Options()), (80, 24)) as ui:
        assert "↑" not in ui.text
        await ui.press("G")
        await ui.sees(f"↑ {24 - len(ui.app.screen.list_pane.visible_rows)} more", "v screens")


async def test_nothing_calls_a_loading_machine_pending():
    async with open_app(FixedHome("fleet-24", Options()), (160, 45)) as ui:
        home = ui.app.home
        status = next(each for each in home.overview.targets if each.assessment.pending)
        task = status.assessment.pending[0].name
        home.go("targets", status.host.name)
        await ui.sees("to apply", task)
        home.updating = {each.host.name for each in home.overview.targets}
        home.redraw()
        await ui.until(lambda: "to apply" not in ui.text and task not in ui.text)


async def test_a_long_cause_is_shown_whole_on_a_small_terminal():
    words = [f"word{number:02}" for number in range(70)]
    async with open_app(FixedHome("fleet-200", Options()), (80, 24)) as ui:
        break_down(ui.app.home, ui.app.screen.selected, " ".join(words))
        await ui.sees(*words)


async def test_the_list_follows_the_cursor_of_the_wall():
    async with open_app(FixedHome("fleet-3", Options())) as ui:
        await ui.press("v", "right")
        chosen = ui.app.screen.selected
        await ui.press("escape")
        await ui.until(lambda: ui.app.screen.selected == chosen != "ocean-1")


async def test_a_resize_arrives_even_if_its_timer_is_skipped():
    async with open_app(FixedHome("fleet-3", Options()), (120, 35)) as ui:
        ui.app.set_timer = lambda *_: ui.app.set_interval(3600, lambda: None)
        await ui.pilot.resize_terminal(80, 24)
        await eventually(lambda: ui.app.screen.list_pane.outer_size.width == 80)

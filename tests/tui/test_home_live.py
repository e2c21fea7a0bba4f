"""A home screen that is left open."""

import asyncio
import subprocess
import threading
import time
from pathlib import Path

import pytest
from msgspec.structs import replace

from preflight.events import to_json
from preflight.history.target_history import Health
from preflight.records.last_seen import Sighting
from preflight.records.run_folders import list_runs
from preflight.watch.refresh.messages import AppsListed, Done
from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.home.live import Live
from preflight_tui.console.interface import Options
from preflight_tui.views.status.verdict import is_picture_old
from screenshots.fleet_scenes import ago
from screenshots.home_scenes import FixedHome
from tests.support.command import preflight
from tests.support.processes import alive
from tests.support.waiting import eventually
from tests.tui.harness import open_app
from tests.tui.test_wall import add_screenshot

PLAYBOOK = """\
targets: [alpha]
health: [{name: Player, shell: {script: "echo >> checks; test -e player"}}]
tasks: [{name: Films, directory: {path: films}}]
"""


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    hosts = "{name: alpha, transport: local}, {name: beta, transport: local}"
    Path("preflight.yml").write_text(f"inventory: {{hosts: [{hosts}]}}")
    Path("site.yml").write_text(PLAYBOOK)


def an_hour_later(live):
    later = live.clock() + 3600
    live.clock = lambda: later
    live.tick()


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


async def test_an_automatic_refresh_never_prompts():
    Path("site.yml").write_text(PLAYBOOK.replace("echo", "echo {{ vars.pin }}"))
    async with open_app(ConsoleApp()) as ui:
        home = ui.app.home
        home.choices.variables[str(home.folder / "site.yml")] = ["pin"]
        home.live.start(["alpha"])
        await ui.sees("1 online")
        await ui.until(lambda: not home.live.is_busy)
        assert home.is_visible
        await ui.press("r")
        await ui.sees("Value of the secret variable pin")
        await ui.press(*"sesame-17", "enter")
        await ui.sees("LIVE", "1 unhealthy")
        home.jobs.answers.clear()  # as after a run
        an_hour_later(home.live)
        await ui.until(lambda: not home.live.is_busy)
    assert Path("checks").read_text() == "sesame-17\n" * 2


async def automatic_orders(ui, *names):
    live, kinds = Live(ui.app.home), {}

    async def carry_out(order):
        assert not order.is_asked
        assert not order.may_wake
        kinds[order.target] = order.kind
        return Done(0)

    live.refresher.carry_out = carry_out
    live.refresher.ask_for_checks = lambda _names: None
    live.start(names)
    live.tick()
    await ui.until(lambda: not live.is_busy)
    return kinds


@pytest.mark.parametrize(
    ("password", "minutes", "is_tried"), [("old", 900, False), ("", 14, False), ("", 15, True)]
)
async def test_a_refused_key_is_tried_rarely_and_a_password_never(password, minutes, is_tried):
    async with open_app(FixedHome("fleet-24", Options())) as ui:
        targets = ui.app.home.overview.targets
        refused = Sighting(checked_at=ago(minutes), login_failed=True)
        host = replace(targets[0].host, password=password)
        targets[0] = replace(targets[0], host=host, sighting=refused)
        ui.app.jobs.sudo.outdated.add("lobby-2")
        kinds = await automatic_orders(ui, "lobby-1", "lobby-2", "lobby-3")
    assert bool(kinds.pop("lobby-1", "")) == is_tried
    assert kinds == {"lobby-2": "login", "lobby-3": "health"}


async def test_nothing_is_refreshed_beneath_a_run():
    async with open_app(FixedHome("fleet-24", Options())) as ui:
        ui.app.at_home = False
        assert await automatic_orders(ui, "lobby-1") == {}
        ui.app.at_home = True
        assert await automatic_orders(ui, "lobby-1") == {"lobby-1": "health"}


@pytest.mark.parametrize(
    ("is_asked", "done"),
    [
        (True, Done(0, "disk full")),
        (False, Done(0, "no pin", "Pin: ")),
        (True, Done(0, "", "Pin: ")),
    ],
)
async def test_an_order_is_repeated_only_if_it_was_asked_for_and_lacked_a_secret(is_asked, done):
    async with open_app(FixedHome("fleet-3", Options())) as ui:
        live, replies = Live(ui.app.home), [Done(0), done]
        live.refresher.answers["Pin: "] = "sesame"
        live.refresher.carry_out = lambda _order: asyncio.sleep(0, replies.pop())
        await live.capture("ocean-1", is_asked=is_asked, may_wake=False)
    assert len(replies) == 1


@pytest.mark.parametrize(
    "late",
    [
        lambda refresher: refresher._receive(to_json(AppsListed("alpha", None)).decode()),
        lambda refresher: refresher._send(),
    ],
    ids=["reply", "order"],
)
async def test_no_refresh_starts_after_the_console_has_closed(late, monkeypatch):
    async with open_app(ConsoleApp()) as ui:
        refresher = ui.app.home.live.refresher
    started = []
    monkeypatch.setattr(ui.app, "run_worker", lambda work, **_: started.append(work))
    refresher.ask_for_checks(["alpha"])
    late(refresher)
    assert started == []


async def test_the_child_ends_cleanly_where_an_interrupt_would_kill_it(tmp_path, monkeypatch):
    monkeypatch.setattr("preflight_tui.console.engine_process.interrupt", subprocess.Popen.kill)
    hangs = "echo $PPID > new; mv new pid; sleep 300"
    Path("site.yml").write_text(PLAYBOOK.replace("test -e player", hangs))
    async with open_app(ConsoleApp()) as ui:
        await ui.press("r")
        await ui.until(Path("pid").exists)
    await eventually(lambda: not alive(int(Path("pid").read_text())))
    assert not list_runs(tmp_path)


def break_down(home, name, reason, verdict="unhealthy"):
    health = {"site.yml": Health(verdict, reason, ago(0), "1", "site.yml")}
    home.overview.targets = [
        replace(each, history=replace(each.history, health=health))
        if each.host.name == name
        else each
        for each in home.overview.targets
    ]
    home.redraw()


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


async def test_a_new_problem_rises_and_the_cursor_stays_with_its_machine():
    async with open_app(FixedHome("fleet-24", Options())) as ui:
        home, screen = ui.app.home, ui.app.screen
        await ui.press("down", "down", "down")
        before, line = screen.selected, screen.list_pane.selected
        break_down(home, "cinema-4", "dark")
        assert (screen.selected, screen.list_pane.selected) == (before, line + 1)
        assert "cinema-4" in [status.host.name for status in home.listed_targets()[:2]]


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

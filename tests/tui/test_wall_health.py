"""The wall keeps the health of its machines fresh, or else says how old it is."""

import asyncio
import json
import time
from pathlib import Path

import pytest
from msgspec.structs import replace

from preflight.history.target_history import Health
from preflight.watch.refresh.messages import Done
from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.interface import Options
from preflight_tui.views.status.verdict import verdict_of, with_age
from screenshots.fleet_scenes import NOW, ago, fleet
from screenshots.home_scenes import FixedHome
from tests.support.sshd import sshd, sshd_skip_reason
from tests.tui.harness import open_app
from tests.tui.test_home_live import break_down
from tests.tui.test_wall import add_screenshot, project, wall

__all__ = ["project"]


async def settle(ui):
    """Let the wall's captures finish, and then the checks that have waited for them."""
    screen = ui.app.screen
    for _ in range(2):
        await screen.tick()
        await ui.until(lambda: not any(worker.node is screen for worker in ui.app.workers))


async def test_only_the_visible_machines_are_checked_and_at_the_pace_of_home():
    checked, now, takes_s = [], 0, 0

    async def carry_out(order):
        nonlocal now
        assert not order.is_asked
        assert not order.may_wake
        checked.append(order.target)
        now += takes_s
        return Done(0)

    async def after(seconds, *keys):
        nonlocal now
        checked.clear()
        now += seconds
        await ui.press(*keys)
        await settle(ui)
        return checked

    async with open_app(FixedHome("fleet-24", Options())) as ui:
        home = ui.app.home
        home.live.refresher.carry_out = carry_out
        home.choices.marked = {"lobby-1", "lobby-3"}
        await ui.press("v", "enter")
        await settle(ui)
        now = round(time.monotonic())
        home.live.clock = lambda: now
        home.live.time_of_day = lambda: 0
        assert await after(900) == ["lobby-1"]
        assert await after(29) == []
        assert await after(1) == ["lobby-1"]
        assert await after(0, "r") == ["lobby-1"]

        home.jobs.activities["app"] = "restarting"
        assert await after(900) == []
        home.jobs.activities.clear()

        break_down(home, "lobby-1", "dark")
        takes_s = 60  # for its retries
        assert await after(0) == ["lobby-1"]
        assert await after(30) == ["lobby-1"]
        assert await after(29) == []


@pytest.mark.parametrize(
    ("found", "word"),
    [
        ([("healthy", 0)], "healthy"),
        ([("healthy", 0), ("healthy", 5)], "healthy 5m"),
        ([("healthy", 0), ("unhealthy", 5)], "unhealthy 5m"),
        ([("unhealthy", 0), ("unhealthy", 5)], "unhealthy"),
        ([], "online"),
    ],
)
def test_the_age_is_that_of_the_checks_behind_the_mark(found, word):
    status = next(each for each in fleet(24).targets if each.verdict == "healthy")
    health = {f"{n}.yml": Health(verdict, "", ago(n), "1", f"{n}.yml") for verdict, n in found}
    status = replace(status, history=replace(status.history, health=health))
    assert with_age(verdict_of(status, None), status, NOW.timestamp()).word == word


@pytest.fixture
def server():
    """An SSH server whose sessions can see the test's X server."""
    if reason := sshd_skip_reason():
        pytest.skip(reason)
    with sshd(isolated=False) as running:
        yield running


def write_inventory(folder, server, display):
    host = {
        "name": "lobby",
        "address": server.address,
        "port": server.port,
        "username": server.me,
        "private_key": str(server.key_file),
        "known_hosts_file": str(server.known_hosts()),
        "vars": {"screenshot_display": display},
    }
    (folder / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": [host]}}))


async def test_the_apps_and_all_playbooks_share_one_login(project, server):
    write_inventory(project, server, "")
    for name in ("site", "films"):
        check = f"[{{shell: {{script: echo {name} >> {project}/checks}}}}]"
        Path(f"{name}.yml").write_text(f"targets: lobby\ntasks: {check}\nhealth: {check}")
    async with open_app(ConsoleApp()) as ui:
        await ui.press("r")
        await ui.sees("LIVE", "1 healthy")
        assert not ui.app.home.apps["lobby"].error
    assert sorted(Path("checks").read_text().split()) == ["films", "site"]
    assert (server.folder / "sshd.log").read_text().count("Accepted publickey") == 1


@pytest.mark.parametrize("keys", [["!"], ["enter"], ["v", "!"], ["v", "S"]], ids="".join)
async def test_a_machine_that_was_acted_on_stays_selected_on_home_and_the_wall(project, keys):
    async with open_app(ConsoleApp(), (80, 24)) as ui:
        home, machines = ui.app.home, ui.app.screen
        home.live.capture = lambda _name, **_: asyncio.Event().wait()
        await ui.sees("lobby")
        await ui.press(*keys)
        ui.app.pop_screen()  # as the start of a run does
        if ui.app.screen is not machines:
            ui.app.pop_screen()
        await ui.until(lambda: ui.app.screen is machines)
        break_down(home, "shop", "dark")
        assert machines.selected == "lobby"
        await ui.press("v")
        assert ui.app.screen.selected == "lobby"


async def test_two_ages_on_a_tile_never_read_as_one(project):
    add_screenshot(project, "lobby")
    async with wall(lambda _name, **_: asyncio.Event().wait()) as ui:
        break_down(ui.app.home, "lobby", "", "healthy")
        ui.app.home.now = lambda: NOW.timestamp() + 60
        shot = replace(ui.app.home.shots["lobby"], taken_at=ago(-1))
        ui.app.home.gallery.add(shot, ui.app.home.gallery.image_path("lobby").read_bytes())
        await ui.press("enter")
        for width, label in ((28, "healthy 1m · image now"), (27, "healthy 1m ━")):
            await ui.pilot.resize_terminal(width, 24)
            await ui.sees(label)

"""The wall keeps the health of its machines fresh, or else says how old it is."""

import time

import pytest
from msgspec.structs import replace

from preflight.history.target_history import Health
from preflight.watch.refresh.messages import Done
from preflight_tui.console.interface import Options
from preflight_tui.views.status.verdict import verdict_of, with_age
from screenshots.fleet_scenes import NOW, ago, fleet
from screenshots.home_scenes import FixedHome
from tests.tui.harness import open_app
from tests.tui.test_home_live import break_down
from tests.tui.test_wall import project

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

"""Alerts and downtime of a kiosk that is dark by its ``screen_hours``."""

import random
from datetime import UTC, datetime
from types import SimpleNamespace

import pytest

from preflight.events import CheckOutcome, HealthChecked
from preflight.project.watch import Hours, WatchConfig
from preflight.run.target.health import judge_darkness
from preflight.watch.alerts import AlertState
from preflight.watch.history import DAY_S, DowntimeHistory
from preflight.watch.observation import Observation
from preflight.watch.recording import verdict_of
from preflight.watch.schedule import Outcome
from tests.unit.preflight.watch.test_downtime import figures

SPEC = SimpleNamespace(key="health:screen", name="Screen", params={}, depends_on=())
LIT = CheckOutcome(key=SPEC.key, name="Screen", verdict="healthy")
BLANK = CheckOutcome(key=SPEC.key, name="Screen", verdict="unhealthy")
DARK = CheckOutcome(key=SPEC.key, name="Screen", verdict="unknown", is_closed=True)
START = int(datetime(2027, 3, 25, tzinfo=UTC).timestamp())  # the clocks change in that week
EVERY_S = 300
WEEK = range(START, START + 7 * DAY_S, EVERY_S)


def watch(checks, hours):
    """Make a pass for each time and check. Return those with an open alert, and the downtime."""
    alerts, history, alerted = AlertState(), DowntimeHistory(), []
    for now, found in checks.items():
        check, seen = judge_darkness(found, hours, now), Observation()
        verdict = None if check.is_closed else check.verdict
        event = HealthChecked(phase="after", verdict=verdict, checks=[check])
        seen.add_health("site.yml", [SPEC], event)
        alerts.record({"sign": seen}, WatchConfig(alert_after=1), {}, now)
        if alerts.alerts:
            alerted.append(now)
        outcome = Outcome("ok", seen.summary(), is_dark=seen.is_dark)
        history.add_pass(now, {"sign": verdict_of(outcome, was_up=False)}, {"sign": hours})
    return alerted, figures(history, "sign", (START, max(checks) + EVERY_S))


def generated_hours(rng):
    days = rng.sample(["mon", "tue", "wed", "thu", "fri", "sat", "sun"], 4)
    periods = [f"{day} {rng.randint(7, 11):02}:30-{rng.choice([1, 17, 22]):02}:00" for day in days]
    return Hours(timezone="Europe/Berlin", open=periods)


@pytest.mark.parametrize("seed", range(5))
@pytest.mark.parametrize("skew_s", [-120, 120])
def test_right_kiosk_has_no_alert_and_no_downtime(seed, skew_s):
    house = generated_hours(random.Random(seed))
    passes = filter(house.is_open, (at + 60 * seed for at in WEEK))
    checks = {at: LIT if house.is_open(at + skew_s) else DARK for at in passes}
    alerted, downtime = watch(checks, [house])
    assert (alerted, downtime.uptime) == ([], 1)


@pytest.mark.parametrize("zone", ["UTC", "Asia/Tokyo", "America/New_York", "Europe/Helsinki"])
def test_wrong_zone_is_down_while_visitors_see_it_dark(zone):
    house = generated_hours(random.Random(zone))
    kiosk = Hours(timezone=zone, open=house.open)
    checks = {at: LIT if kiosk.is_open(at) else DARK for at in filter(house.is_open, WEEK)}
    # The pass at the very moment of opening is within the margin for clocks.
    dark = [at for at in checks if checks[at] is DARK and house.is_open(at - 1)]
    alerted, downtime = watch(checks, [house])
    assert set(dark) <= set(alerted)
    assert downtime.down_s == len(dark) * EVERY_S > 0


def test_without_watch_hours_darkness_neither_raises_nor_ends_an_alert():
    night = [DARK] * 10
    alerted, downtime = watch(dict(zip(WEEK, [*night, BLANK, *night, LIT], strict=False)), [])
    assert alerted == list(WEEK[10:21])
    assert (downtime.up_s, downtime.down_s, downtime.unknown_s) == (EVERY_S, EVERY_S, 0)

"""Alerts and downtime of a kiosk that is dark by its ``screen_hours``."""

from datetime import UTC, datetime
from types import SimpleNamespace

from preflight.events import CheckOutcome, HealthChecked
from preflight.project.watch import WatchConfig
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


def test_without_watch_hours_darkness_neither_raises_nor_ends_an_alert():
    night = [DARK] * 10
    alerted, downtime = watch(dict(zip(WEEK, [*night, BLANK, *night, LIT], strict=False)), [])
    assert alerted == list(WEEK[10:21])
    assert (downtime.up_s, downtime.down_s, downtime.unknown_s) == (EVERY_S, EVERY_S, 0)

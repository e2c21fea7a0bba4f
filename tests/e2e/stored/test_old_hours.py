"""The hours that the real 0.13.0 to 0.15.0 accept, and their histories, keep their meaning."""

import json
import random
import time
from datetime import UTC, datetime
from functools import cache

import pytest

from preflight.project.inventory.loader import find_project
from preflight.project.watch import Hours
from preflight.templating.template import Scope, render
from preflight.watch.downtime import timelines
from preflight.watch.history import (
    DAY_S,
    DowntimeHistory,
    history_path,
    read_history,
    write_history,
)
from tests.support.command import preflight
from tests.support.releases import Release

TIMETABLES = """
import contextlib, json, sys
from preflight.parsing.periods import timetable
from preflight.parsing.written_hours import read_hours
for hours in json.load(sys.stdin):
    with contextlib.suppress(ValueError):
        print(json.dumps([hours, timetable(read_hours(hours))]))
"""
WRITE_HISTORY = """
import json, sys
from pathlib import Path
from preflight.project.watch import Hours
from preflight.watch.history import History, write_history
history = History()
for now, verdicts, hours in json.load(sys.stdin):
    hours = {name: [Hours(**each) for each in own] for name, own in hours.items()}
    history.add_pass(now, verdicts, hours, 6 * 3600)
write_history(Path(), history)
"""
DATES = ["2027-05-15 ", "2027-05-14 to 2027-05-16 ", "2027-05-16,2027-12-24 "]
DAYS = ["", "", "", "Mo-Fr ", "sat, Sun ", "Tues. to Thurs., ", "daily: ", "fri-mon:", "Su & We "]
TIMES = ["9am-5pm", "8.00 - 19.00", "6 P.M. to 2 a.m.", "noon-midnight", "0:00-24:00", "9:00-9:00"]


@pytest.fixture(scope="module")
def release(tmp_path_factory):
    return cache(lambda version: Release(version, tmp_path_factory.mktemp("release")))


@pytest.mark.parametrize("version", ["0.13.0", "0.14.0", "0.15.0"])
def test_generated_hours_keep_their_timetable(release, tmp_path, version):
    rng, cases = random.Random(0), ["9am-5pm; mon 8am-7pm, 9am-5pm"]
    days, times = (DAYS, TIMES) if version == "0.13.0" else (DAYS + DATES, [*TIMES, "closed"])
    for _ in range(1500):
        periods = [rng.choice(days) + rng.choice(times) for _ in range(rng.randint(1, 4))]
        cases += [periods, "".join(it + rng.choice([";", ", ", "\n", ",\n"]) for it in periods)]
    accepted = release(version).python(tmp_path, TIMETABLES, json.dumps(cases)).splitlines()
    assert len(accepted) > (1800 if version == "0.13.0" else 1400)
    for hours, lines in map(json.loads, accepted):
        result = render("{{ hours | _hours }}", Scope(vars={"hours": hours}))  # as its bundles do
        assert result == {"timetable": lines, "problem": ""}, hours


def test_history_judges_each_day_by_the_hours_of_its_time(tmp_path):
    (tmp_path / "preflight.yml").write_text("inventory: {hosts: [{name: a, address: 127.0.0.1}]}")
    project, history = find_project(tmp_path), DowntimeHistory()
    monday = int(datetime(2027, 1, 4, tzinfo=UTC).timestamp())
    days = [monday + day * DAY_S for day in range(5)]
    dated = "10am-6pm; tue closed; 2027-01-06 closed; 2027-01-07 10am-1pm"
    for now, text in zip(days, ["10am-11am", dated, dated, dated, "10am-noon"], strict=True):
        history.add_pass(now, {"a": "offline"}, {"a": [Hours(timezone="UTC", open=text)]}, DAY_S)

    def hours_down():
        week = (monday, monday + 7 * DAY_S)
        line = timelines(read_history(tmp_path), project.watch, project.hosts, week)["a"]
        return [line.during((day, day + DAY_S)).down_s / 3600 for day in days]

    (tmp_path / ".preflight/watch").mkdir(parents=True, exist_ok=True)
    write_history(tmp_path, history)
    assert hours_down() == [1, 0, 0, 3, 2]
    assert history.make_room_for(days[-1] - 1)
    assert [since for since, _ in history.machines["a"].hours] == days[:2]


@pytest.mark.parametrize(
    ("version", "fields"),
    [("0.14.0", ["hours", "dated_hours"]), ("0.15.0", ["shared_lists", "shared_hours"])],
)
def test_old_history_gives_the_report_that_it_gave_there(release, tmp_path, version, fields):
    (tmp_path / "preflight.yml").write_text("inventory: {hosts: [{name: a, address: 127.0.0.1}]}")
    rng, now, passes = random.Random(0), int(time.time()), []

    def day(days_ago):
        return datetime.fromtimestamp(now - days_ago * DAY_S, UTC).date().isoformat()

    # Both ends of the period are closed, so the moment of a report does not matter.
    periods = [f"{day(32)} to {day(28)} closed", "10am-6pm", f"{day(2)} to {day(-2)} closed"]
    for at in range(now - 27 * DAY_S, now - 3 * DAY_S, 5 * 3600):
        if rng.random() < 0.15:
            special = rng.choice(["closed", "8am-11pm", "10pm-3am"])
            periods = [*periods, f"{day(rng.randint(4, 26))} {special}"]
        house = {"timezone": "Europe/Berlin", "open": periods}
        cafe = {"timezone": "UTC", "open": ["mon closed", *periods], "closed": [day(10)]}
        hours = {"a": [house], "b": [cafe], "c": [house, cafe]}
        passes.append([at, {name: rng.choice(["up", "offline"]) for name in hours}, hours])
    old = release(version)
    old.python(tmp_path, WRITE_HISTORY, json.dumps(passes))
    for field in fields:
        assert f'"{field}":[[' in history_path(tmp_path).read_text()

    def report(run):
        rows = json.loads(run(tmp_path, "status", "--downtime", "30d", "--output", "json").out)
        return [{key: row[key] for key in row.keys() - {"start", "end"}} for row in rows]

    expected = report(old.preflight)
    assert [len(row["outages"]) > 5 for row in expected] == [True] * 3
    assert report(preflight) == expected
    write_history(tmp_path, read_history(tmp_path))
    assert b"dated_hours" not in history_path(tmp_path).read_bytes()
    assert report(preflight) == expected

"""The real 0.13.0 agrees on the hours that it accepts, and reads a history that has dates."""

import json
import random
import subprocess
import sys
from datetime import UTC, datetime

import pytest

from preflight.project.inventory.loader import find_project
from preflight.project.watch import Hours
from preflight.templating.template import Scope, render
from preflight.watch.downtime import timelines
from preflight.watch.history import DAY_S, History, read_history, write_history
from tests.support.command import environment
from tests.support.releases import Release

TIMETABLES = """
import contextlib, json, sys
from preflight.parsing.periods import timetable
from preflight.parsing.written_hours import read_hours
for hours in json.load(sys.stdin):
    with contextlib.suppress(ValueError):
        print(json.dumps([hours, timetable(read_hours(hours))]))
"""
REWRITE_HISTORY = """
from pathlib import Path
from preflight.watch.history import read_history, write_history
write_history(Path(), read_history(Path()))
"""
DAYS = ["", "", "", "Mo-Fr ", "sat, Sun ", "Tues. to Thurs., ", "daily: ", "fri-mon:", "Su & We "]
TIMES = ["9am-5pm", "8.00 - 19.00", "6 P.M. to 2 a.m.", "noon-midnight", "0:00-24:00", "9:00-9:00"]


@pytest.fixture(scope="module")
def run_old(tmp_path_factory):
    release = Release("0.13.0", tmp_path_factory.mktemp("release"))

    def run(folder, code, text=""):
        command, env = [sys.executable, "-c", code], environment(folder, PYTHONPATH=release.path)
        return subprocess.check_output(command, cwd=folder, env=env, input=text, text=True)

    return run


def test_generated_hours_keep_their_timetable(run_old, tmp_path):
    rng, cases = random.Random(0), ["9am-5pm; mon 8am-7pm, 9am-5pm"]
    for _ in range(1500):
        periods = [rng.choice(DAYS) + rng.choice(TIMES) for _ in range(rng.randint(1, 4))]
        cases += [periods, "".join(it + rng.choice([";", ", ", "\n", ",\n"]) for it in periods)]
    accepted = run_old(tmp_path, TIMETABLES, json.dumps(cases)).splitlines()
    assert len(accepted) > 1800
    for hours, lines in map(json.loads, accepted):
        result = render("{{ hours | _hours }}", Scope(vars={"hours": hours}))  # as its bundles do
        assert result == {"timetable": lines, "problem": ""}, hours


def test_history_with_dates_loses_only_special_times_to_the_old_release(run_old, tmp_path):
    (tmp_path / "preflight.yml").write_text("inventory: {hosts: [{name: a, address: 127.0.0.1}]}")
    project, history = find_project(tmp_path), History()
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
    run_old(tmp_path, REWRITE_HISTORY)
    assert hours_down() == [1, 0, 0, 8, 2]
    assert history.make_room_for(days[-1] - 1)
    assert [since for since, _ in history.machines["a"].full_hours] == days[:2]

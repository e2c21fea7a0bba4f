"""The downtime history of 0.11.0 still gives the figures that it gave in that release.

Commit 1db43fb wrote ``history.json`` in three passes of ``watch`` over the project beside it.
In the second, b was unhealthy. Commit 9313b7d did the same for 0.12.0. Never regenerate them.

The command reports up to today, and forgets old passes. These tests name their own times instead.
"""

import shutil
from pathlib import Path

import pytest

from preflight.project.inventory.loader import find_project
from preflight.project.watch import Hours
from preflight.watch.downtime import Downtime, Outage, timelines
from preflight.watch.history import read_history
from tests.support.folders import write_tree

STORED = Path(__file__).with_name("watch_1db43fb")
FIRST_PASS, SECOND_PASS, THIRD_PASS = 1_798_866_850, 1_798_866_852, 1_798_866_856


@pytest.fixture
def history(tmp_path):
    shutil.copytree(STORED / "project", tmp_path, dirs_exist_ok=True)
    stored = (STORED / "history.json").read_bytes()
    return read_history(write_tree(tmp_path, {".preflight/watch/history.json": stored}))


def test_outage_keeps_its_times_and_its_cause(history, tmp_path):
    project, period = find_project(tmp_path), (FIRST_PASS - 10, THIRD_PASS)
    lines = timelines(history, project.watch, project.hosts, period)
    outage = Outage(SECOND_PASS, THIRD_PASS, 4, 'check "Player" failed', has_recovered=True)
    assert {name: line.during(period) for name, line in lines.items()} == {
        "a": Downtime(up_s=6, down_s=0, unknown_s=10, outages=[]),
        "b": Downtime(up_s=2, down_s=4, unknown_s=10, outages=[outage]),
    }


def test_last_pass_and_opening_hours_are_read(history):
    hours = Hours(timezone="Europe/Berlin", open=["mon-sun 00:00-00:00"], closed=["2020-12-24"])
    assert history.last_pass_at == THIRD_PASS
    assert history.machines["b"].hours == [(FIRST_PASS, [hours])]


def test_serial_of_0_12_outlasts_a_pass_that_is_taken_back(tmp_path):
    stored = (STORED.with_name("watch_9313b7d") / "history.json").read_bytes()
    history = read_history(write_tree(tmp_path, {".preflight/watch/history.json": stored}))
    second_pass, third_pass = 1_798_915_517, 1_798_915_522
    assert history.serial == third_pass
    assert history.make_room_for(second_pass + 1)
    assert (history.last_pass_at, history.version) == (second_pass, third_pass)
    assert history.machines["b"].verdicts[-1] == (second_pass, 'check "Player" failed')

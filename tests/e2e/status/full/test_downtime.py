"""The expensive tests of ``../test_downtime.py``."""

import csv
import json
import time

import pytest

from preflight.project.inventory.loader import find_project
from preflight.watch.history import DAY_S, history_path, read_history
from preflight.watch.observation import Finding
from preflight.watch.recording import record_pass
from preflight.watch.schedule import Outcome
from tests.e2e.status.test_downtime import report
from tests.e2e.status.test_downtime import site as site
from tests.support.command import preflight
from tests.support.waiting import wait_until


def test_passes_from_cron_without_alerts_make_the_history(site):
    assert "No polling cycle is recorded" in report(site, "text")
    site.write("dark-b", "")
    site.run("watch", code=1)
    assert "&quot; failed: " in site.run("status", "--output", "html")
    site.run("watch", "-t", "a")
    wait_until(lambda: int(time.time()) > read_history(site.folder).last_pass_at)
    (site.folder / "dark-b").unlink()
    site.run("watch")
    wait_until(lambda: int(time.time()) > read_history(site.folder).last_pass_at)
    worst, best = json.loads(report(site, "json"))
    assert (worst["name"], worst["commonest_cause"]) == ("b", 'check "Player;=1+1" failed')
    assert [outage["has_recovered"] for outage in worst["outages"]] == [True]
    assert worst["up_s"] + worst["down_s"] + worst["unknown_s"] == 30 * DAY_S
    assert (best["down_s"], best["outages"]) == (0, [])
    for names in ([], ["b"]):
        _, row, *_ = csv.reader(report(site, "csv", *names).splitlines())
        assert row[-1] == 'check "Player;\'=1+1" failed'


@pytest.mark.parametrize("lacking", [(), ("undo", "serial")], ids=["now", "0.11.0"])
def test_one_pass_with_a_fast_clock_neither_erases_nor_stops_the_history(site, lacking):
    project, start = find_project(site.folder), int(time.time()) - 1000
    up, down = {"a": Outcome("ok")}, {"a": Outcome("ok", [Finding("offline", "")])}
    for after_s, outcomes in ((0, down), (100, up), (500 * DAY_S, down)):
        record_pass(project, outcomes, start + after_s, None)
    path = history_path(site.folder)
    stored = json.loads(path.read_text())
    path.write_text(json.dumps({key: stored[key] for key in stored if key not in lacking}))
    assert (
        json.loads(preflight(site.folder, "status", "--downtime", "1d", "--output", "json").out)[0][
            "down_s"
        ]
        == 100
    )
    record_pass(project, down, start + 200, None)
    record_pass(project, up, start + 250, None)
    assert json.loads(report(site, "json"))[0]["down_s"] == 150

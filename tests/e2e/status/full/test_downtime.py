"""The expensive tests of ``../test_downtime.py``."""

import csv
import json
import time

from preflight.watch.history import DAY_S, read_history
from tests.e2e.status.test_downtime import report
from tests.e2e.status.test_downtime import site as site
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

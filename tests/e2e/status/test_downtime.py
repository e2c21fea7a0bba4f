"""``status --downtime`` and the page's strip, after real and generated passes."""

import json
import re
import subprocess
import time
from datetime import datetime

import pytest

from preflight.project.inventory.loader import find_project
from preflight.watch.history import (
    DAY_S,
    NOT_KNOWN,
    UP,
    DowntimeHistory,
    history_path,
    read_history,
    write_history,
)
from preflight.watch.observation import Finding
from preflight.watch.recording import record_pass
from preflight.watch.schedule import Outcome
from preflight_tui.command.shared.formats.downtime import parse_period
from tests.support.command import preflight
from tests.support.site import Site, sh


@pytest.fixture
def site(tmp_path):
    site = Site(tmp_path)
    site.targets("a", "b")
    player = {"name": "Player;=1+1", **sh("test ! -e dark-{{ target.name }}")}
    site.playbook({"debug": {"msg": "hi"}}, health=[player], targets=["all"])
    return site


def report(site, output, *names, period="30d"):
    return site.run("status", *names, "--downtime", period, "--output", output)


def test_text_and_strip(site):
    history = DowntimeHistory()
    noon = int(datetime.now().astimezone().replace(hour=12, minute=0, second=0).timestamp())
    for hour in range(-5 * 24, -24):
        verdict = "offline" if hour in (-72, -71) else UP
        history.add_pass(noon + hour * 3600, {"a": UP, "b": verdict}, {"a": [], "b": []})
    write_history(site.folder, history)
    text = report(site, "text", "b")
    assert re.search(r"b +97.92 % +2 h 00 min +623 h 30 min +1 +offline", text)
    assert re.search(r":00 .*:00 +2 h 00 min +offline", text)
    _, strip = re.findall('class="strip">(.*?)</div>', site.run("status", "--output", "html"))
    days = re.findall(r'class="(\w+)"', strip)
    assert (len(days), days[0], days[-5:-2]) == (30, "gap", ["up", "down", "up"])


def test_month_follows_the_local_summer_time(monkeypatch):
    with monkeypatch.context() as patch:
        patch.setenv("TZ", "Europe/Berlin")
        time.tzset()
        periods = [parse_period(month, 2**31) for month in ("2027-03", "2027-12")]
    time.tzset()
    limits = "2027-02-28T23Z", "2027-03-31T22Z", "2027-11-30T23Z", "2027-12-31T23Z"
    assert [*periods[0], *periods[1]] == [datetime.fromisoformat(it).timestamp() for it in limits]


@pytest.mark.parametrize(
    ("args", "error"),
    [
        (["401d"], "1d to 400d"),
        (["2027-13"], "no period"),
        (["2999-01"], "has not begun"),
        (["1d", "--exit-code"], "omit it or --exit-code"),
        (["1d", "--output", "html"], "omit it or --output html"),
    ],
)
def test_bad_input(site, args, error):
    assert error in site.run("status", "--downtime", *args, code=2)


@pytest.mark.parametrize("fault", ["damaged", "cannot save"])
def test_faulty_history_stops_no_alert_and_no_page(site, fault):
    watch = {"alert_after": 1, "alerts": {"team": {"command": ["touch", "alerted"]}}}
    inventory = {"hosts": [{"name": "a", "transport": "local"}]}
    site.write("preflight.yml", json.dumps({"watch": watch, "inventory": inventory}))
    site.write("dark-a", "")
    path = history_path(site.folder)
    record_pass(find_project(site.folder), {}, 1, None)
    if fault == "damaged":
        path.write_text("{")
        assert "cannot read" in site.run("status", "--downtime", "1d", code=2)
    else:
        path.unlink()
        path.mkdir()
    assert "<figure" in site.run("status", "--output", "html")
    assert fault in site.run("watch", code=1)
    assert (site.folder / "alerted").exists()
    assert path.with_suffix(".damaged").exists() == (fault == "damaged")


def test_full_disk_loses_no_pass(site):
    project, folder = find_project(site.folder), history_path(site.folder).parent
    up, down = {"a": Outcome("ok")}, {"a": Outcome("ok", [Finding("offline", "")])}
    folder.mkdir(parents=True)
    if subprocess.call(["mount", "-t", "tmpfs", "-o", "size=1m", "none", folder]):
        pytest.skip("cannot mount a tmpfs")
    try:
        assert record_pass(project, up, 100, None) == ""
        with pytest.raises(OSError, match="No space"):
            (folder / "filler").write_bytes(bytes(2**20))
        assert "No space" in record_pass(project, down, 200, None)
        assert "No space" in record_pass(project, up, 300, None)
        assert "No space" in record_pass(project, up, DAY_S, None)  # a fast clock
        (folder / "filler").unlink()
        assert record_pass(project, down, 400, None) == ""
        verdicts = read_history(site.folder).machines["a"].verdicts
    finally:
        subprocess.run(["umount", folder], check=True)
    assert verdicts == [(100, UP), (200, "offline"), (300, UP), (400, "offline")]


def test_clock_that_was_set_back_fails_no_pass_and_keeps_the_history(site):
    for ahead_s in (DAY_S, 2 * DAY_S):
        record_pass(
            find_project(site.folder), {"a": Outcome("busy")}, int(time.time()) + ahead_s, None
        )
    before = read_history(site.folder)
    site.run("watch")
    assert read_history(site.folder) == before
    assert "Check the clock" in report(site, "text")


@pytest.mark.parametrize(("pause_s", "verdict"), [(300, UP), (DAY_S, NOT_KNOWN)])
def test_slow_machine_stays_up_only_while_its_verdict_holds(site, pause_s, verdict):
    for at, status in ((1, "ok"), (2, "closed"), (pause_s, "checking")):
        record_pass(
            find_project(site.folder), {"a": Outcome(status), "b": Outcome("closed")}, at, None
        )
    machines = read_history(site.folder).machines
    assert (machines["a"].verdicts[-1][1], machines["b"].verdicts) == (verdict, [])


def test_saved_report_has_its_period_and_the_machines_that_have_left(site):
    history, now = DowntimeHistory(), int(time.time())
    history.add_pass(now - 40 * DAY_S, {"older": UP}, {"older": []})
    history.add_pass(now - DAY_S, {"gone": "offline", "a": UP}, {"gone": [], "a": []})
    write_history(site.folder, history)
    listed = {row["name"]: row["in_inventory"] for row in json.loads(report(site, "json"))}
    assert listed == {"gone": False, "a": True, "b": True}
    saved = preflight(site.folder, "status", "--downtime", "30d").out
    assert "gone (not in inventory)" in saved
    assert "Open hours from 2" in saved
    assert ",90,offline" in report(site, "csv", "gone")
    assert "gone" not in report(site, "text", "a")


def test_outage_that_goes_on_shows_no_end(site):
    history, now = DowntimeHistory(), int(time.time())
    for ago_s, verdict in ((900, "offline"), (600, UP), (300, "offline")):
        history.add_pass(now - ago_s, {"a": verdict}, {"a": []})
    write_history(site.folder, history)
    rows = [line for line in report(site, "text", "a").splitlines() if "offline" in line]
    assert [len(re.findall(r"\d:\d\d", row)) for row in rows[-2:]] == [2, 1]


@pytest.mark.parametrize(("now", "is_taken_back"), [(150, False), (250, True)])
def test_history_of_0_11_gives_up_only_its_last_pass_for_a_clock(tmp_path, now, is_taken_back):
    history = DowntimeHistory()
    for at in (100, 200, DAY_S):
        history.add_pass(at, {"a": UP}, {"a": []})
    history.undo = None  # 0.11.0 stored none
    history_path(tmp_path).parent.mkdir(parents=True)
    write_history(tmp_path, history)
    history = read_history(tmp_path)
    assert history.make_room_for(now) == is_taken_back
    assert history.last_pass_at == (200 if is_taken_back else DAY_S)

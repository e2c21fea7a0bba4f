"""The expensive tests of ``../test_watch.py``."""

import json
import re
import shutil
import subprocess

import pytest

from tests.e2e.rollouts.test_watch import MOTD, PLAYER, configure, hold, import_players, statuses
from tests.e2e.rollouts.test_watch import server as server
from tests.e2e.rollouts.test_watch import site as site
from tests.support.command import RunningCommand
from tests.support.pages import blocks
from tests.support.preloaded import HEADLESS
from tests.support.site import sh
from tests.support.waiting import wait_until


@pytest.mark.parametrize("change", ["other", "moved", "switched off"])
def test_a_check_that_did_not_run_has_not_recovered(site, server, change):
    configure(site, server, alert_after=1)
    site.write("dark-a", "")
    site.write("motd-b", "defaced")
    site.run("watch", code=1)
    if change == "other":
        site.write("other.yml", json.dumps({"tasks": [sh("true")], "health": [sh("true")]}))
        site.run("watch", "other.yml")
    elif change == "moved":
        (site.folder / "site.yml").rename(site.folder / "site.old")
        site.run("watch")
    else:
        site.write("motd-b", "hello")
        site.playbook(MOTD, health=[{**PLAYER, "when": False}, sh("true")], targets=["all"])
        site.run("watch")
    drift = "recovery" if change == "switched off" else "unwatched"
    assert {*server.alerts()[1]} == {("unwatched", "a", "unhealthy"), (drift, "b", "drift")}
    text = server.accepted[1][1]["text"]
    assert "no longer watched: a: was unhealthy, and may still be" in text
    assert ("recovered" in text) == (drift == "recovery")


def test_a_pass_replaces_the_verdict_on_a_renamed_check_of_an_import(site):
    import_players(site)
    site.write("dark-a", "")
    site.run("watch", "players.yml", code=1)
    (site.folder / "dark-a").unlink()
    site.write("players.yml", (site.folder / "players.yml").read_text().replace("Player", "Film"))
    site.run("watch")
    assert "2 up to date" in site.run("status")


def lit(screen):
    return sh(f"test ! -e dark-{screen}-{{{{ target.name }}}}")


def looped(*screens):
    return [{**lit("{{ item }}"), "for_each": screens}]


def registered(*screens):
    look = {"stat": {"path": "dark-{{ item }}-{{ target.name }}"}, "register": "dark"}
    judge = {"assert": {"that": "not item.exists"}, "for_each": "{{ dark.results }}"}
    return [{**look, "for_each": screens}, judge]


@pytest.mark.parametrize("checks", [looped, registered, lambda *screens: [*map(lit, screens)]])
def test_only_the_item_that_failed_can_recover(site, server, checks):
    configure(site, server, alert_after=1)
    site.playbook(health=checks("left", "right"), targets=["all"])
    site.write("dark-left-a", "")
    site.write("dark-right-b", "")
    site.run("watch", code=1)
    (site.folder / "dark-right-b").unlink()
    site.playbook(health=checks("right"), targets=["all"])
    site.run("watch")
    assert {*server.alerts()[1]} == {
        ("unwatched", "a", "unhealthy"),
        ("recovery", "b", "unhealthy"),
    }


def test_drift_is_reported_and_never_repaired(site, server):
    always = {"name": "Always", "id": "always", "register": "always", **sh("touch ran")}
    follower = {"name": "Follower", "on_change": ["always"], **sh("touch ran", creates="ran")}
    reader = {"name": "Reader", "when": "always.changed", **sh("touch ran", creates="ran")}
    site.playbook(MOTD, always, follower, reader, targets=["all"])
    assert statuses(site, code=0) == {"a": "ok", "b": "ok"}
    for name in "ab":
        site.write(f"motd-{name}", "defaced")
    assert "a: pending: site.yml would change: Motd\n" in site.run("watch", code=4)
    assert server.alerts() == []
    site.run("watch", code=4)
    assert [sorted(message) for message in server.alerts()] == [
        [("alert", "a", "drift"), ("alert", "b", "drift")]
    ]
    assert (site.read("motd-a"), site.read("ran")) == ("defaced", None)


def test_passes_never_displace_an_apply(site):
    site.playbook(MOTD, {"name": "Broken", **sh("false")})
    site.apply("--run-id", "mine", code=1)
    site.edit("preflight.yml", '{"watch"', '{"settings": {"keep_runs": 1}, "watch"')
    site.run("watch")
    site.run("watch")
    runs = [run["run"] for run in json.loads(site.run("runs", "--output", "json"))]
    assert [run[:6] for run in runs] == ["watch-", "mine"]
    result = json.loads(site.run("status", "a", "--output", "json"))[0]["last_result"]
    assert (result["run_id"], result["status"]) == ("mine", "failed")
    site.run("replay", code=1)


def test_a_pass_gives_way_to_an_apply(site, server):
    configure(site, server, alert_after=1)
    site.playbook(health=[{"name": "Slow", **sh(f"{hold('checking')}; false")}])
    site.write("fix.yml", json.dumps({"tasks": [MOTD]}))
    site.write("checking", "")
    with RunningCommand(site.folder, ["watch", "site.yml", "-t", "a"]) as watcher:
        wait_until((site.folder / "checking.reached").exists)
        assert "also using" not in site.run("apply", "fix.yml", "--if-busy", "leave")
        outcome = watcher.end()
    assert (outcome.code, outcome.out[-9:], server.alerts()) == (0, "1 running", [])


def test_an_open_alert_does_not_hide_a_later_check(site, server):
    configure(site, server, alert_after=1)
    site.playbook(health=[{"name": "Disk", **lit("disk")}, PLAYER], targets=["a"])
    for name in ("dark-disk-a", "dark-a"):
        site.write(name, "")
        site.run("watch", code=1)
    details = [entry["detail"] for _, body in server.accepted for entry in body["alerts"]]
    assert [detail.partition(":")[0] for detail in details] == ["Disk", "Player"]


@pytest.mark.parametrize("is_in_inventory", [True, False])
def test_an_alert_is_closed_when_its_target_is_no_longer_watched(site, server, is_in_inventory):
    host = {"name": "c", "transport": "local"}
    configure(site, server, host, alert_after=1)
    site.write("motd-c", "hello")
    site.write("dark-c", "")
    site.run("watch", code=1)
    if is_in_inventory:
        configure(site, server, host, hours={"c": {"timezone": "UTC", "open": []}})
    else:
        configure(site, server)
    site.run("watch")
    site.run("watch")
    assert server.alerts() == [[("alert", "c", "unhealthy")], [("unwatched", "c", "unhealthy")]]


def test_a_target_whose_playbook_is_unknown_is_a_problem(site, server):
    configure(site, server, alert_after=1)
    site.playbook(health=[PLAYER])
    assert statuses(site, code=1) == {"a": "unknown", "b": "unknown"}  # a fresh checkout
    site.run("check", "site.yml", "-t", "a")
    site.run("exec", "-t", "b", "--", "true")
    assert "it has no playbook" in site.run("watch", code=0)  # a spare
    site.run("check", "site.yml")
    assert statuses(site, code=0) == {"a": "ok", "b": "ok"}
    site.edit("preflight.yml", '"b"', '"renamed"')
    assert "renamed: unknown: its health is not watched" in site.run("watch", code=1)
    assert server.alerts()[1:] == [
        [("recovery", "a", "unknown"), ("unwatched", "b", "unknown")],
        [("alert", "renamed", "unknown")],
    ]
    assert "can be checked again: a" in server.accepted[1][1]["text"]


def test_a_damaged_state_is_set_aside(site):
    site.write(".preflight/watch/alerts.json", '{"outbox": {"te')
    assert "alerts.damaged is damaged" in site.run("watch", code=1)
    site.run("watch")


@pytest.mark.skipif(not shutil.which("systemd-analyze"), reason="not installed: systemd")
def test_systemd_accepts_the_unit_in_the_guide(tmp_path):
    (unit,) = blocks("docs/guides/watch.md", "ini")
    path = tmp_path / "preflight-watch.service"
    path.write_text(re.sub(r"(?<=ExecStart=)\S+", str(HEADLESS), unit))
    verify = subprocess.run(["systemd-analyze", "verify", path], capture_output=True, text=True)
    assert (verify.returncode, path.name in verify.stderr) == (0, False), verify.stderr


def test_drift_names_the_failed_apply_once_and_without_its_secret(site, server):
    configure(site, server, alert_after=1)
    judge = ["sh", "-c", "test ! -e fault || { cat fault >&2; exit 1; }", "%s"]
    film = {"dest": "film", "content": "new", "validate": judge}
    site.playbook({"name": "Film", "file": film}, targets=["a"])
    site.write("token", "hunter2-hunter2")
    for fault in ("damaged", "truncated"):
        site.write("fault", f"{fault} hunter2-hunter2")
        site.run("apply", "site.yml", "--secret-var", "token=@token", code=1)
        site.run("check", "site.yml")
        assert fault in site.run("watch", "--output", "json", code=4)
    assert server.alerts() == [[("alert", "a", "drift")]]
    alert = json.dumps(server.accepted[0][1])
    assert re.search(r"the last apply failed \(Film: [^;]*damaged", alert)
    assert "hunter2" not in alert

    (site.folder / "fault").unlink()
    site.run("apply", "site.yml")
    site.write("film", "defaced")
    assert "site.yml would change: Film" in site.run("watch", "--output", "json", code=4)

"""``watch`` on local targets, against a webhook on loopback."""

import json
import os
import re
import signal
import socket
import subprocess
from datetime import UTC, datetime, timedelta

import pytest
from prometheus_client.parser import text_string_to_metric_families

from tests.support.command import RunningCommand
from tests.support.pages import ROOT
from tests.support.secret_project import make_project
from tests.support.site import Site, sh
from tests.support.waiting import wait_until
from tests.support.webhook import webhook

PLAYER = {"name": "Player", **sh("test ! -e dark-{{ target.name }}")}
MOTD = {"name": "Motd", "file": {"dest": "motd-{{ target.name }}", "content": "hello"}}


def hold(name):
    """Return a script that waits while the file ``name`` exists."""
    return f"while [ -e {name} ]; do touch {name}.reached; sleep 0.02; done"


@pytest.fixture
def server():
    with webhook() as server:
        yield server


@pytest.fixture
def site(tmp_path, server):
    site = Site(tmp_path)
    configure(site, server)
    site.playbook(MOTD, health=[PLAYER], targets=["all"])
    for name in "ab":
        site.write(f"motd-{name}", "hello")
    return site


def configure(site, server, *more_hosts, **watch):
    hosts = [{"name": name, "transport": "local", "groups": [f"hall-{name}"]} for name in "ab"]
    watch = {"alerts": {"team": {"webhook": f"{server.url}/"}}, **watch}
    groups = {"hall-a": {}, "hall-b": {}}
    config = {"watch": watch, "inventory": {"groups": groups, "hosts": [*hosts, *more_hosts]}}
    site.write("preflight.yml", json.dumps(config))


def statuses(site, *args, code):
    output = site.run("watch", "--output", "json", *args, code=code)
    report = json.loads(output.splitlines()[0])
    return {target["name"]: target["status"] for target in report["targets"]}


def test_a_killed_player_gives_one_alert_and_one_recovery(site, server):
    configure(site, server, heartbeat=f"{server.url}/alive")
    check = sh('kill -0 "$(cat player-{{ target.name }})"')
    site.playbook(MOTD, health=[{"name": "Player", **check}], targets=["all"])
    site.write("player-b", str(os.getpid()))
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as player:
        site.write("player-a", str(player.pid))
        with RunningCommand(site.folder, ["watch", "--every", "50ms"]) as first:
            first.until("2 up to date")
            assert "another watcher is running" in site.run("watch", code=2)
            server.failures = [503] * 1000  # until the watcher is dead
            player.kill()
            player.wait()
            wait_until(lambda: server.refused)
            pings = server.pings
            wait_until(lambda: len(server.refused) > 1)
            first.send(signal.SIGKILL)
    assert server.pings == pings > 0
    server.failures = [503]
    with RunningCommand(site.folder, ["watch", "--every", "50ms"]) as second:
        second.until("sent to team")
        second.until("1 unhealthy, 1 up to date")
        site.write("player-a", str(os.getpid()))
        second.until("2 up to date; sent to team")
        second.until("2 up to date")
        second.send(signal.SIGTERM)
        outcome = second.end()
    assert outcome.code == 130
    assert server.alerts() == [[("alert", "a", "unhealthy")], [("recovery", "a", "unhealthy")]]
    assert {body["id"] for body in server.refused} == {server.accepted[0][1]["id"]}
    assert server.pings > pings
    assert len(os.listdir(site.folder / ".preflight/runs")) <= 2


def import_players(site, *, before=(), **keys):
    """Let site.yml import players.yml, which has also been run alone."""
    check = sh("echo >> count-{{ target.name }}; test ! -e {{ flag }}-{{ target.name }}")
    health = [{"name": "Player", **check, "for_each": ["left"]}]
    players = {"targets": ["all"], "vars": {"flag": "dark"}, "tasks": [MOTD], "health": health}
    site.write("players.yml", json.dumps(players))
    site.write("base.yml", json.dumps({"tasks": before, "health": [{**PLAYER, **sh("true")}]}))
    site.write("site.yml", json.dumps({"import": ["base.yml", "players.yml"], **keys}))
    site.run("check", "players.yml")


@pytest.mark.full_for(first=[])
@pytest.mark.parametrize("first", [[], ["players.yml"]])
def test_an_import_is_watched_through_its_importer(site, server, first):
    import_players(site)
    site.write("dark-a", "")
    site.write("motd-b", "defaced")
    site.run("watch", *first, code=1)
    site.run("watch", *first, code=1)
    if not first:
        site.run("watch", "site.yml", code=1)
        site.run("watch", code=1)
    (site.folder / "dark-a").unlink()
    site.write("motd-b", "hello")
    site.write("count-a", "")
    site.run("watch", "site.yml")
    site.run("watch")
    assert [set(message) for message in server.alerts()] == [
        {(event, "a", "unhealthy"), (event, "b", "drift")} for event in ("alert", "recovery")
    ]
    assert (site.folder / "count-a").read_text() == "\n\n"


def test_an_import_with_other_variables_is_also_watched_alone(site):
    import_players(site, vars={"flag": "other"})
    site.write("dark-a", "")
    assert statuses(site, code=1) == {"a": "unhealthy", "b": "ok"}


def test_a_failing_importer_never_hides_the_problems_of_its_import(site, server):
    configure(site, server, alert_after=1)
    import_players(site, before=[{"assert": {"that": "target.name == 'nobody'"}}])
    site.write("dark-a", "")
    site.write("motd-b", "defaced")
    site.run("watch", code=1)
    assert {*server.alerts()[0]} >= {("alert", "a", "unhealthy"), ("alert", "b", "drift")}


def test_a_target_that_is_being_applied_is_left_alone(site, server):
    configure(site, server, alert_after=1)
    site.write("fix.yml", json.dumps({"tasks": [{"name": "Fix", **sh(hold("applying"))}]}))
    site.write("applying", "")
    site.write("dark-a", "")
    with RunningCommand(site.folder, ["apply", "fix.yml", "-t", "a"], events=True) as apply:
        apply.wait_for("task_started", phase="apply")
        assert statuses(site, code=0) == {"a": "busy", "b": "ok"}
    assert server.alerts() == []
    assert statuses(site, code=1) == {"a": "unhealthy", "b": "ok"}  # that apply was killed
    (site.folder / "applying").unlink()


def test_a_rollout_leaves_its_finished_targets_to_the_watcher(site):
    site.playbook({"file": {**MOTD["file"], "content": "new"}}, health=[PLAYER], targets=["all"])
    with RunningCommand(
        site.folder, ["apply", "site.yml", "--waves", "1", "--soak", "1h"], events=True
    ) as apply:
        apply.wait_for("wave_changed", state="soaking")
        site.write("dark-a", "")
        assert statuses(site, code=1) == {"a": "unhealthy", "b": "busy"}  # b has not drifted


def test_a_watcher_that_cannot_save_alerts_at_once(site, server):
    site.write(".preflight/watch", "a file is in the way")
    site.write("dark-a", "")
    assert "cannot save" in site.run("watch", code=1)
    assert server.alerts() == [[("alert", "a", "unhealthy")]]


def test_a_check_that_hangs_is_unknown(site):
    site.playbook(health=[{"name": "Hangs", **sh(hold("preflight.yml"))}])
    output = site.run("watch", "site.yml", "-t", "a", "--target-timeout", "100ms", code=1)
    assert "a: unknown: site.yml: the check took more than 0.1 s" in output


def test_offline_targets_alert_unless_closed_or_never_set_up(site, server):
    with socket.socket() as closed_port:
        closed_port.bind(("127.0.0.1", 0))
        login = {"address": "127.0.0.1", "port": closed_port.getsockname()[1], "password": "abcde"}
        hosts = [{"name": name, **login} for name in ("dead", "night", "boxed")]
        soon = [f"{datetime.now(UTC) + timedelta(hours=hours):%H:%M}" for hours in (2, 3)]
        hours = {"night": {"timezone": "UTC", "open": ["-".join(soon)]}}
        configure(site, server, *hosts, alert_after=1, hours=hours)
        site.playbook(MOTD, health=[PLAYER], targets=["a", "dead", "night"])
        assert statuses(site, code=1) == {
            **{"a": "ok", "b": "up", "dead": "offline"},
            **{"night": "closed", "boxed": "not_set_up"},
        }
    assert server.alerts() == [[("alert", "dead", "offline")]]


def test_bad_edits_stop_the_heartbeat_but_not_the_watcher(site, server):
    configure(site, server, heartbeat=f"{server.url}/alive")
    with RunningCommand(site.folder, ["watch", "--every", "50ms"]) as watcher:
        watcher.until("2 up to date")
        site.write("next", "watch: [").replace(site.folder / "preflight.yml")
        site.write("next", "tasks: [{nme: x}]").replace(site.folder / "site.yml")
        watcher.until("2 unknown")
        pings = server.pings
        watcher.until("sent to team")
        watcher.send(signal.SIGTERM)
        errors = watcher.end().err
    assert server.pings == pings
    assert "using the last valid configuration" in errors
    assert "site.yml cannot be checked" in errors
    assert sorted(server.alerts()[0]) == [("alert", "a", "unknown"), ("alert", "b", "unknown")]


def debug_output(site):
    """Make a pass whose log may contain tracebacks."""
    with RunningCommand(site.folder, ["watch", "--debug"], events=True) as watcher:
        output = watcher.stderr()
        assert watcher.finish() == 1
    return output + json.dumps(watcher.events)


def test_each_destination_gets_text_and_no_address_is_shown(site, server):
    token = "t0ps3cr3t"
    address = f"{server.url}/{token}"
    save = "cat >>received; test -e works || { echo cannot reach $0 >&2; exit 3; }"
    alerts = {
        "hook": {
            "webhook": "{{ secret('hook') }}",
            "headers": {"Authorization": "Bearer {{ secret('key') }}"},
        },
        "chat": {"apprise": "secret:chat", "targets": ["hall-a"]},
        "pager": {"command": ["sh", "-c", save, "secret:hook"]},
        "other": {"webhook": f"{server.url}/other", "targets": ["hall-b"]},
    }
    secrets = {"hook": f"{address}\n", "chat": f"json{address[4:]}/chat", "key": token}
    inventory = json.loads(site.read("preflight.yml"))["inventory"]
    watch = {"alert_after": 1, "alerts": alerts}
    make_project(site.folder, secrets, watch=watch, inventory=inventory)
    said = {"name": "Log", "register": "log", **sh("cat dark-{{ target.name }} || true")}
    quiet = {"name": "Player", "assert": {"that": "not log.stdout", "fail_msg": "{{ log.stdout }}"}}
    site.playbook(health=[said, quiet], targets=["all"])
    site.write("dark-a", "\x1b[2J<!channel> @everyone [x](y) `$(touch owned)`")
    server.failures = [500, 500]
    output = debug_output(site)
    assert {*re.findall(r"the message for (\w+) is kept", output)} == {"hook", "chat", "pager"}
    assert "exited (status 3): cannot reach ***" in output
    stored = [path for path in (site.folder / ".preflight").rglob("*") if path.is_file()]
    assert not any(token.encode() in path.read_bytes() for path in stored)

    site.write("works", "")
    output += debug_output(site)
    assert token not in output
    assert "\x1b" not in output
    bodies = dict(server.accepted)
    assert bodies.keys() == {f"/{token}", f"/{token}/chat"}
    assert f"Bearer {token}" in [headers.get("Authorization") for headers in server.headers]
    piped = json.loads(site.read("received").splitlines()[-1])
    assert "<!channel> @everyone" in piped["alerts"][0]["detail"]
    for text in (bodies[f"/{token}"]["text"], bodies[f"/{token}/chat"]["message"], piped["text"]):
        assert re.search(r"^unhealthy: a: `Player[^`<>@\[\x1b]*everyone[^`<>@\[]*`\Z", text, re.M)
    assert site.read("owned") is None


def test_a_redirect_is_no_delivery(site, server):
    server.failures = [302]
    assert "team: the server answered with HTTP 302" in site.run("watch", "--test-alerts", code=1)
    assert site.run("watch", "--test-alerts") == "team: sent\n"
    assert (server.alerts(), server.pings) == ([[("test", "example", "offline")]], 0)


def test_mistakes_in_the_section_stop_only_the_watcher(site, server):
    configure(site, server, hours={"hall-c": {"timezone": "UTC", "open": []}})
    assert "unknown target or group 'hall-c'" in site.run("watch", code=2)
    assert "hall-c" in site.run("validate", "preflight.yml", code=2)
    site.apply()


def test_prometheus_reads_the_status(site, server):
    odd = 'say "hi" \\ ü'
    host = {"name": odd, "transport": "local"}
    configure(site, server, host, alert_after=1, hours={odd: {"timezone": "UTC", "open": []}})
    site.write("dark-a", "")
    server.failures = [500]
    site.run("watch", code=1)
    families = [*text_string_to_metric_families(site.run("status", "--output", "prometheus"))]
    assert {(family.type, bool(family.documentation)) for family in families} == {("gauge", True)}
    documented = re.findall(
        r"^\| `(preflight_\w+)`", (ROOT / "docs/guides/watch.md").read_text(), re.M
    )
    assert sorted(family.name for family in families) == sorted(documented)
    values = {
        (sample.name.removeprefix("preflight_"), *sample.labels.values()): sample.value
        for family in families
        for sample in family.samples
    }
    assert values.items() >= {
        (("target_up", "a"), 1),
        (("target_health", "a", "unhealthy"), 1),
        (("target_health", "a", "healthy"), 0),
        (("target_health", "b", "healthy"), 1),
        (("target_pending_tasks", "b"), 0),
        (("target_group", "b", "hall-b"), 1),
        (("target_open", odd), 0),
        (("watch_undelivered_messages", "team"), 1),
    }
    assert ("target_up", odd) not in values
    assert values["target_restart_due", "b"] == 0
    seen_at = values["target_seen_timestamp_seconds", "a"]
    assert 0 < seen_at < values["watch_pass_timestamp_seconds",] < datetime.now(UTC).timestamp()

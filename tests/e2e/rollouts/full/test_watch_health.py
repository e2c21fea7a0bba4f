"""The expensive tests of ``../test_watch_health.py``."""

import json
import signal
from contextlib import contextmanager

import psutil
import pytest

from tests.e2e.rollouts.test_watch_health import (
    BAD_TASKS,
    HANG,
    HANGING_CHECK,
    PLAYER,
    conditions,
    one_pass,
    playbook,
    statuses,
    touch,
)
from tests.e2e.rollouts.test_watch_health import server as server
from tests.e2e.rollouts.test_watch_health import site as site
from tests.support.command import RunningCommand
from tests.support.site import sh
from tests.support.waiting import wait_until

HANGING_TASK = {"name": "Share", **sh("true", unless=["sh", "-c", HANG])}


@contextmanager
def watching(site, *args, every="200ms"):
    """Yield a function that waits for the next polling cycle. No check may outlive the watcher."""
    command = ["watch", "--every", every, "--output", "json", *args]
    with RunningCommand(site.folder, command) as watcher:
        yield lambda: statuses(watcher.until('"targets"'))
        watcher.send(signal.SIGTERM)
        assert watcher.end().code == 130
    assert not psutil.pid_exists(int(site.read("starts-a").split()[-1]))


def test_health_is_judged_if_a_task_hangs(site):
    playbook(site, HANGING_TASK, {**sh("true"), "barrier": True})
    touch(site, "dark-a", "stuck-a", "stuck-b")
    assert one_pass(site, "--target-timeout", "4s") == ["unhealthy", "check_failed", "ok"]
    assert conditions(site) == ["unhealthy", "healthy", "healthy"]


@pytest.mark.parametrize("flags", [[], ["--concurrency", "1"]], ids=["default", "one_slot"])
def test_a_slow_machine_holds_back_no_alert_and_reports_later(site, server, flags):
    playbook(site, health=[HANGING_CHECK], name="base.yml")
    playbook(site)
    touch(site, "stuck-a", "dark-a")
    with watching(site, *flags) as next_pass:
        wait_until(lambda: next_pass() == ["checking", "ok", "ok"])
        touch(site, "dark-c")
        wait_until(lambda: next_pass() and server.alerts())
        assert len(site.read("starts-a").split()) == 1
        (site.folder / "stuck-a").unlink()
        wait_until(lambda: next_pass() and len(server.alerts()) > 1)
    assert server.alerts() == [[("alert", name, "unhealthy")] for name in "ca"]


def test_alerts_go_out_together_long_before_the_next_pass(site, server):
    site.edit("preflight.yml", '"alerts"', '"alert_after": 1, "alerts"')
    playbook(site, health=[HANGING_CHECK, PLAYER])
    touch(site, "stuck-a", "dark-b", "dark-c")
    with watching(site, "--target-timeout", "15s", every="20s") as next_pass:
        assert next_pass() == ["checking", "unhealthy", "unhealthy"]
    assert server.alerts() == [[("alert", name, "unhealthy") for name in "bc"]]


@pytest.mark.parametrize("hangs_in", ["site.yml", "base.yml"])
def test_a_player_is_watched_while_a_task_hangs(site, server, hangs_in):
    playbook(site)
    playbook(site, HANGING_TASK, health=[PLAYER] if hangs_in == "site.yml" else [], name=hangs_in)
    touch(site, "stuck-a")
    with watching(site, "-t", "a") as next_pass:
        assert next_pass() == ["checking"]
        touch(site, "dark-a")
        wait_until(lambda: next_pass() and server.alerts())
        assert conditions(site)[0] == "unhealthy"
        assert len(site.read("starts-a").split()) == 1
        (site.folder / "stuck-a").unlink()
        while len(site.read("starts-a").split()) < 3:
            assert next_pass() == ["unhealthy"]  # the slow visit's old verdict does not return
    assert server.alerts() == [[("alert", "a", "unhealthy")]]


def test_one_bad_look_of_a_slow_visit_counts_once(site, server):
    playbook(site, name="base.yml")
    playbook(site, health=[HANGING_CHECK])
    touch(site, "stuck-a", "dark-a")
    with watching(site, "-t", "a") as next_pass:
        for _ in range(3):
            wait_until(lambda: next_pass() == ["unhealthy"])
    assert server.alerts() == []


@pytest.mark.parametrize("fault", BAD_TASKS)
def test_health_is_judged_if_a_task_cannot_be_planned(site, fault):
    playbook(site, BAD_TASKS[fault])
    playbook(site, BAD_TASKS[fault], health=[], name="base.yml")
    touch(site, "dark-a")
    assert one_pass(site) == ["unhealthy", "check_failed", "check_failed"]
    assert conditions(site) == ["unhealthy", "healthy", "healthy"]


def test_an_ordinary_pass_logs_in_and_judges_once(site):
    playbook(site, sh("true"))
    one_pass(site, code=0)
    (record,) = site.folder.glob(".preflight/runs/*/events.ndjson")
    types = [json.loads(line)["type"] for line in record.read_text().splitlines()]
    assert types.count("target_ready") == types.count("health_checked") == 3

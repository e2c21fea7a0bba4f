"""The expensive tests of ``../test_health.py``."""

import json

import pytest

from preflight.engine.lifecycle import Engine
from preflight.engine.preparation import prepare
from preflight.engine.workers.remote_run import RemoteTargetRun
from preflight.request import Request
from preflight.run.target.target_run import TargetRun
from tests.e2e.rollouts.test_health import WRITE
from tests.e2e.rollouts.test_health import site as site
from tests.support.pages import ROOT
from tests.support.site import sh

ALIVE = {"name": "Alive", "shell": {"script": "grep -qx good conf"}}
UNDECIDED = {"name": "Undecided", "assert": {"that": "[1][5] == 1"}}


def events(site, *args, code=0):
    lines = site.run(*args, "--output", "json", code=code).splitlines()
    return [json.loads(line) for line in lines if line.startswith("{")]


def verdicts(site, *args, code=0):
    found = events(site, *args, code=code)
    return {e["target"]: e["verdict"] for e in found if e["type"] == "health_checked"}


def test_an_unhealthy_target_fails_and_a_retry_applies_the_fix(site):
    site.playbook(WRITE, health=[ALIVE], vars={"value": "bad"})
    assert "health:" not in site.run("check", "site.yml")
    output = site.apply(code=1)
    assert "here health: UNHEALTHY\n    Alive: the script ended with exit code 1" in output
    assert "targets 1 failed; tasks 1 changed; exit 1" in output
    assert verdicts(site, "retry", code=1) == {"here": "unhealthy"}
    site.edit("site.yml", "bad", "good")
    assert verdicts(site, "retry") == {"here": "healthy"}
    assert "nothing is left to retry" in site.run("retry")


def test_summary_leads_with_the_failure_that_left_a_check_without_its_command(site):
    missing = {"shell": {"cmd": "not-installed-yet"}}
    refusal = {"name": "Kiosk", "assert": {"that": False}}
    for task, check, first in [
        (refusal, missing, "Kiosk failed"),
        (refusal, ALIVE, "Unhealthy"),
        (sh("true"), missing, "Unhealthy"),
    ]:
        site.playbook(task, health=[check])
        assert site.apply(code=1).partition("\n! ")[2].startswith(first)


def test_unknown_fails_and_a_retry_repeats_only_the_checks(site):
    site.playbook(sh("echo ran >> log"), health=[UNDECIDED, sh("true")])
    finished = events(site, "apply", "site.yml", code=1)[-2]
    assert (finished["status"], finished["reason"]) == ("failed", "health_unknown")
    site.edit("site.yml", "[5]", "[0]")
    assert verdicts(site, "retry") == {"here": "healthy"}
    assert site.read("log") == "ran\n"


def test_workers_evaluate_health(site):
    site.targets("a", "b")
    site.playbook(health=[{"assert": {"that": "target.name == 'a'"}}])
    found = verdicts(site, "apply", "site.yml", "--processes", "2", code=1)
    assert found == {"a": "healthy", "b": "unhealthy"}


def test_a_loop_without_items_gives_no_verdict(site):
    site.playbook(health=[{"for_each": "{{ parts }}", **sh("false")}], vars={"parts": []})
    assert "here health: no health check passed or failed" in site.run("health", "site.yml")


def test_an_undecided_item_does_not_hide_an_unhealthy_one(site):
    site.playbook(health=[{"assert": {"that": "[0][item] == 1"}, "for_each": [5, 0]}])
    assert verdicts(site, "health", "site.yml", code=1) == {"here": "unhealthy"}


def status_of(site, code):
    (status,) = json.loads(site.run("status", "--exit-code", "--output", "json", code=code))
    return status


def test_the_status_keeps_the_verdict_apart_from_drift(site):
    site.playbook(WRITE, health=[{**ALIVE, "tags": "slow"}, sh("true")], vars={"value": "good"})
    site.apply()
    site.write("conf", "dead\n")
    site.run("health", "site.yml", code=1)
    assert site.read("conf") == "dead\n"
    site.run("health", "site.yml", "--skip-tags", "slow", "--keep-runs", "1")
    runs = json.loads(site.run("runs", "--output", "json"))
    assert [run["mode"] for run in runs] == ["health", "apply"]
    status = status_of(site, 1)
    assert (status["pending"], status["last_result"]["mode"]) == (0, "apply")
    assert status["health"]["verdict"] == "unhealthy"
    text = site.run("status")
    assert "here    unhealthy  up to date  now" in text
    assert '  the script ended with exit code 1, in "Alive"' in text
    site.playbook(WRITE, vars={"value": "good"})
    site.apply()
    assert status_of(site, 0)["health"] is None
    assert "has no health checks" in site.run("health", "site.yml", code=2)


def test_checks_work_like_tasks(site):
    site.targets("a", "b")
    site.write("only-b.yml", json.dumps({"targets": "b", "health": [sh("echo no >&2; exit 1")]}))
    site.playbook(
        {**sh("touch made"), "tags": "some"},
        health=[
            {**sh("exit 1"), "when": "target.name == 'b'"},
            {**sh("exit 1"), "ignore_errors": True},
            {"stat": {"path": "made"}, "register": "made"},
            {"assert": {"that": "made.exists and item"}, "for_each": [1, 2]},
            {"wait": {"condition": "file_exists", "target": "made"}},
        ],
        **{"import": ["only-b.yml"]},
    )
    found = events(site, "apply", "site.yml", "--tags", "some", code=1)
    health = {e["target"]: e for e in found if e["type"] == "health_checked"}
    assert [check["verdict"] for check in health["a"]["checks"]] == ["unhealthy", *["healthy"] * 3]
    assert (health["a"]["verdict"], health["b"]["reason"][:10]) == ("healthy", "shell: no ")
    assert sum(found[-1]["tasks"].values()) == 2
    assert "  health:\n    2  shell" in site.run("plan", "site.yml", "-t", "a")


@pytest.mark.parametrize(
    "check",
    [
        {"wait": {"condition": "file_exists", "target": "never", "timeout": "100ms"}},
        {**sh("sleep 60"), "timeout": "200ms"},
        {**sh("echo 7"), "failed_when": "result.stdout == '7'"},
        {**sh("exit {{ item }}"), "for_each": [0, 1]},
        {"module": "marker_file", "params": {"path": "{{ folder }}/marker", "content": "x"}},
    ],
)
def test_each_kind_of_check_can_be_unhealthy_and_never_applies(site, check):
    site.playbook(health=[check], vars={"folder": str(site.folder)})
    plugins = "--plugin-dir", str(ROOT / "plugins")
    assert verdicts(site, "apply", "site.yml", *plugins, code=1) == {"here": "unhealthy"}
    assert site.read("marker") is None


def test_status_says_that_a_review_was_refused_for_its_health_checks(site):
    site.playbook(sh("touch made", creates="made"), health=[sh("true")])
    site.run("check", "site.yml", "--save", "review.json")
    site.playbook(sh("touch made", creates="made"), health=[sh("test -e made")])
    site.run("apply", "--reviewed", "review.json", code=3)
    assert site.read("made") is None
    assert "site.yml was not as reviewed: check it again" in site.run("status")


def test_reviews_and_bundles_evaluate_health(site):
    site.playbook(WRITE, health=[sh("grep -qx {{ wanted }} conf")], vars={"value": 1, "wanted": 2})
    site.run("check", "site.yml", "--save", "review.json")
    assert verdicts(site, "apply", "--reviewed", "review.json", code=1) == {"here": "unhealthy"}
    site.run("stage", "site.yml")
    (bundle,) = site.folder.rglob("*.zip")
    assert verdicts(site, "apply", "-t", "here", "--bundle", str(bundle), code=1) == {
        "here": "unhealthy"
    }
    site.write("conf", "2\n")
    assert verdicts(site, "health", "-t", "here", "--bundle", str(bundle)) == {"here": "healthy"}


@pytest.mark.parametrize("processes", [1, 2])
async def test_health_can_be_evaluated_again(site, processes, monkeypatch):
    site.targets("a", "b")
    site.playbook(sh("echo good > conf"), health=[{**ALIVE, "timeout": "1m"}])
    monkeypatch.chdir(site.folder)
    settings = {"processes": processes, "concurrency": 1}
    prepared = prepare(Request(playbook=site.folder / "site.yml", settings=settings))
    seen = []

    kind = TargetRun if processes == 1 else RemoteTargetRun

    async def run_and_soak(run, slot, barriers, gate, original=kind.run):
        status = await original(run, slot, barriers, gate)
        if not seen:
            seen.append((await run.check_health()).verdict)
            site.write("conf", "dead\n")
            seen.append((await run.check_health()).verdict)
            seen.append(sorted(run.health))
        return status

    monkeypatch.setattr(kind, "run", run_and_soak)
    async with Engine(prepared) as engine:
        await engine.run()
    assert seen == ["healthy", "unhealthy", ["after", "soak"]]

"""The expensive tests of ``../test_default_soak.py``."""

import json
import signal

import pytest

from tests.e2e.rollouts.test_default_soak import PLAYS, WRITE
from tests.e2e.rollouts.test_default_soak import site as site
from tests.support.command import RunningCommand
from tests.support.site import sh


@pytest.mark.parametrize(
    ("rollout", "health", "soak_ms"),
    [
        ({"waves": [1, "rest"]}, [PLAYS], 30_000),
        ({"waves": "rest"}, [PLAYS], 30_000),
        ({"waves": [1, "rest"], "soak": 0}, [PLAYS], 0),
        ({"waves": [1, "rest"], "soak": "2s"}, [PLAYS], 2000),
        ({"waves": [1, "rest"]}, [], 0),
        ({"max_failed": 1}, [PLAYS], 0),
        ({}, [PLAYS], 0),
    ],
)
def test_only_waves_with_health_checks_soak_by_default(site, rollout, health, soak_ms):
    site.playbook(WRITE, health=health, rollout=rollout)
    started = json.loads(site.run("check", "site.yml", "--output", "json").splitlines()[0])
    assert (started.get("rollout_of_apply") or {}).get("soak_ms", 0) == soak_ms


def test_the_second_machine_waits_for_the_default_soak_also_in_a_retry(site):
    site.playbook(WRITE, health=[PLAYS])
    for arguments in (["apply", "site.yml", "--waves", "1,rest"], ["retry"]):
        with RunningCommand(site.folder, arguments, events=True) as command:
            command.wait_for("wave_changed", state="soaking", targets=["a"])
            command.send(signal.SIGINT)
            assert command.finish() == 130
        assert (site.read("a"), site.read("b")) == ("new", None)


def soaking(output):
    events = map(json.loads, output.splitlines())
    return [each["targets"] for each in events if each.get("state") == "soaking"]


def test_no_default_soak_follows_the_last_machine(site):
    site.playbook(WRITE, health=[PLAYS], rollout={"waves": [1, "rest"]})
    for name in "ab":  # nor does the first apply leave a soak for the second one to finish
        flags = ["-t", "a"] if name == "a" else []
        assert soaking(site.apply(*flags, "--output", "json")) == []
        assert site.read(name) == "new"
    assert "halt" not in site.run("status")


def test_a_soak_that_is_asked_for_follows_the_last_machine(site):
    site.playbook(WRITE, health=[PLAYS], rollout={"waves": [1, "rest"]})
    assert soaking(site.apply("--soak", "1ms", "--output", "json")) == [["a"], ["b"]]


def test_a_repaired_machine_soaks_while_its_halt_holds_others_back(site):
    site.playbook(sh("touch crashed", creates="crashed"), health=[PLAYS], rollout={"waves": 1})
    site.apply(code=1)
    site.playbook(sh("rm -f crashed"), health=[PLAYS], rollout={"waves": 1})
    with RunningCommand(site.folder, ["apply", "site.yml", "-t", "a"], events=True) as command:
        command.wait_for("wave_changed", state="soaking", targets=["a"])
        command.send(signal.SIGINT)
        assert command.finish() == 130

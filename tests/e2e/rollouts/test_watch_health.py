"""In ``watch``, health waits for no task and no other machine, and the status agrees with it."""

import json

import pytest

from tests.support.site import Site, sh
from tests.support.webhook import webhook

PLAYER = {"name": "Player", **sh("test ! -e dark-{{ target.name }}")}
HANG = (
    "echo $$ >> starts-{{ target.name }}; while [ -e stuck-{{ target.name }} ]; do sleep 0.1; done"
)
HANGING_CHECK = {"name": "Answers", **sh(HANG)}
BAD_TASKS = {
    "source": {"file": {"src": "missing", "dest": "film"}},
    "variable": sh("echo {{ missing }}"),
    "secret": sh("echo {{ secret('missing') }}"),
    "module": {"module": "missing"},
    "key": {"nme": "x"},
    "action": {"uses": "missing"},
}


@pytest.fixture
def server():
    with webhook() as server:
        yield server


@pytest.fixture
def site(tmp_path, server):
    site = Site(tmp_path)
    config = {
        "inventory": {"hosts": [{"name": name, "transport": "local"} for name in "abc"]},
        "watch": {"alerts": {"team": {"webhook": server.url}}},
        "warnings": {"missing_source": "error"},
    }
    site.write("preflight.yml", json.dumps(config))
    return site


def playbook(site, *tasks, health=(PLAYER,), name="site.yml"):
    site.write(name, json.dumps({"targets": "all", "tasks": tasks, "health": health}, indent=1))


def touch(site, *names):
    for name in names:
        site.write(name, "")


def statuses(line):
    return [target["status"] for target in json.loads(line)["targets"]]


def one_pass(site, *args, code=1):
    lines = site.run("watch", "--output", "json", *args, code=code).splitlines()
    return statuses(next(line for line in lines if line.startswith("{")))


def conditions(site):
    return [each["condition"] for each in json.loads(site.run("status", "--output", "json"))]


@pytest.mark.full_for("hangs")
@pytest.mark.parametrize("fault", ["invalid", "unplanned", "hangs"])
def test_health_that_a_pass_could_not_judge_is_unknown_everywhere(site, fault):
    good = [PLAYER, HANGING_CHECK]
    playbook(site, health=good)
    one_pass(site, code=0)
    if fault == "hangs":
        touch(site, "stuck-a")
    else:
        playbook(site, health=[*good, BAD_TASKS["key" if fault == "invalid" else "variable"]])
    limit = "1s" if fault == "hangs" else "1m"
    assert one_pass(site, "-t", "a", "--target-timeout", limit) == ["unknown"]

    playbook(site, health=good)
    (site.folder / "stuck-a").unlink(missing_ok=True)
    assert conditions(site) == ["unknown", "healthy", "healthy"]
    metrics = site.run("status", "--exit-code", "--output", "prometheus", code=1)
    assert 'preflight_target_health{target="a",verdict="unknown"} 1' in metrics
    site.run("health", "site.yml")
    site.run("status", "--exit-code")

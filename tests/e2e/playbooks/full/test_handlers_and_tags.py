"""The expensive tests of ``../test_handlers_and_tags.py``."""

import json

import pytest

from tests.e2e.playbooks.test_handlers_and_tags import HANDLERS, TASKS, log_command, take_log
from tests.e2e.playbooks.test_handlers_and_tags import site as site
from tests.support.roles import ansible
from tests.support.site import sh


@pytest.mark.parametrize("tags", ["config", "films", "restart,films"])
def test_handlers_are_those_of_ansible(site, tags):
    def step(name, own_tags, command):
        notify = [handler for handler, (triggers, _) in HANDLERS.items() if name in triggers]
        return {
            "name": name,
            "tags": own_tags,
            "raw": command,
            "changed_when": True,
            "notify": notify,
        }

    play = {
        "hosts": "all",
        "gather_facts": False,
        "tasks": [step(name, own, "true") for name, own in TASKS.items()],
        "handlers": [
            step(name, own, log_command(site, name)) for name, (_, own) in HANDLERS.items()
        ],
    }
    site.write("hosts.ini", "here ansible_connection=local\n")
    site.write("play.yml", json.dumps([play]))
    ansible(site, "play.yml", "--tags", tags)
    expected = take_log(site)
    assert expected

    assert "on_change_not_run" not in site.apply("--tags", tags)
    assert take_log(site) == expected


def test_handler_with_the_tag_never_runs_only_on_request(site):
    dump = {"on_change": "config", "tags": ["never", "dump"], **sh(log_command(site, "dump"))}
    site.playbook({"name": "config", "tags": "config", **sh("true")}, dump)
    site.apply("--tags", "config")
    assert take_log(site) == []
    site.apply("--tags", "config,dump")
    assert take_log(site) == ["dump"]


def test_action_as_a_handler_follows_a_selected_task(site):
    steps = [sh(log_command(site, name)) for name in ("stop", "start")]
    site.write("actions/again/action.yml", json.dumps({"tasks": steps}))
    again = {"on_change": "config", "uses": "again"}
    site.playbook({"name": "config", "tags": "config", **sh("true")}, again)
    site.apply("--tags", "config")
    assert take_log(site) == ["stop", "start"]


@pytest.mark.parametrize("selects", ["stage", "apply"])
def test_bundle_runs_the_handlers_of_the_selected_tasks(site, selects):
    flags = {"stage": [], "apply": [], selects: ["--tags", "config"]}
    site.run("stage", "site.yml", *flags["stage"])
    (bundle,) = site.folder.rglob("*.zip")
    site.run("apply", "--bundle", str(bundle), "-t", "here", *flags["apply"])
    assert take_log(site) == ["reload", "restart", "announce"]


def test_review_shows_the_handlers_that_its_apply_runs(site):
    assert "announce" in site.run("check", "site.yml", "--tags", "config", "--save", "review.json")
    site.run("apply", "--reviewed", "review.json")
    assert take_log(site) == ["reload", "restart", "announce"]

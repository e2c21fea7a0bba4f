"""The expensive tests of ``../test_never_and_always.py``."""

import json
from random import Random

import pytest

from preflight.engine.preparation import prepare
from preflight.request import Request
from tests.e2e.playbooks.test_never_and_always import site as site
from tests.support.roles import ansible
from tests.support.site import Site, sh

TAGS = ["never", "always", "a", "b"]


def test_selection_is_that_of_ansible(tmp_path):
    site, random = Site(tmp_path), Random(0)
    site.write("hosts.ini", "here ansible_connection=local\n")

    def some(names, most):
        return random.sample(names, random.randint(0, most))

    # Each group is a role in Ansible and an action here, and its tasks inherit its tags.
    groups = {f"g{number}": some(TAGS, 1) for number in range(8)}
    for group in groups:
        tasks = [
            {"name": f"{group}-{number}", "debug": {"msg": "a"}, "tags": some(TAGS, 3)}
            for number in range(6)
        ]
        site.write(f"roles/{group}/tasks/main.yml", json.dumps(tasks))
        site.write(f"actions/{group}/action.yml", json.dumps({"name": group, "tasks": tasks}))
    site.playbook(*({"uses": group, "tags": own} for group, own in groups.items()))
    roles = [{"role": group, "tags": own} for group, own in groups.items()]
    site.write("play.yml", json.dumps([{"hosts": "all", "gather_facts": False, "roles": roles}]))

    choices = [([], []), (["all", "a"], []), (["b"], ["always"]), (["never"], ["a"])]
    for tags, skip_tags in [*choices, *((some(TAGS, 2), some(TAGS, 1)) for _ in range(2))]:
        flags = [*(f"--tags={tag}" for tag in tags), *(f"--skip-tags={tag}" for tag in skip_tags)]
        listing = ansible(site, "play.yml", "--list-tasks", *flags)
        expected = [line.split()[2] for line in listing.splitlines() if " : " in line]
        request = Request(playbook=tmp_path / "site.yml", tags=tags, skip_tags=skip_tags)
        (plan,) = prepare(request).plans
        selected = [task.name for task in plan.tasks if task.key not in plan.skipped_by_tag]
        assert selected == expected, flags


def test_task_runs_only_on_request_and_is_no_drift(site):
    assert "skipped by tags" in site.run("plan", "site.yml")
    assert "on_change_not_run" not in site.apply()
    assert (site.read("motd"), site.read("reset"), site.read("dump")) == ("hello", None, None)
    status = site.run("status")
    assert "up to date" in status
    assert "healthy" in status
    assert site.state_diff() == {}
    site.run("watch", "site.yml")
    site.apply("--tags", "reset")
    assert site.read("reset") == ""
    assert "up to date" in site.run("status")
    assert "deep" in site.run("health", "site.yml", "--tags", "deep", code=1)


@pytest.mark.parametrize(("flags", "reset"), [([], None), (["--tags", "all,reset"], "")])
def test_retry_keeps_the_selection(site, flags, reset):
    gate = sh(f"test -e {site.folder}/open")
    site.playbook(gate, {**sh(f"touch {site.folder}/reset"), "tags": ["never", "reset"]})
    site.apply(*flags, code=1)
    site.write("open", "")
    site.run("retry")
    assert site.read("reset") == reset


@pytest.mark.parametrize(("flags", "reset"), [([], None), (["--tags", "reset"], "")])
def test_bundle_keeps_the_selection_of_its_stage(site, flags, reset):
    site.run("stage", "site.yml", *flags)
    (bundle,) = site.folder.rglob("*.zip")
    site.run("apply", "--bundle", str(bundle), "-t", "here")
    assert site.read("reset") == reset

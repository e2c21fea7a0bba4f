"""The expensive tests of ``../test_routes_agree.py``."""

from __future__ import annotations

import re

import yaml

from tests.e2e.routes.test_routes_agree import Site
from tests.e2e.routes.test_routes_agree import site as site
from tests.support.ordinary_playbooks import snapshot
from tests.support.ssh_fixtures import Servers
from tests.support.ssh_fixtures import servers as servers


def test_over_ssh(site: Site, servers: Servers) -> None:
    server = servers.get()
    site.use_machines(
        "remote",
        transport="ssh",
        address=server.address,
        port=server.port,
        username="root" if server.isolated else server.me,
        private_key=str(server.key_file),
        known_hosts_file=str(server.known_hosts()),
        ssh_config=False,
    )
    site.succeed("apply", "site.yml")
    site.assert_like_plain_apply()


def test_in_worker_processes(site: Site) -> None:
    site.use_machines("one", "two")
    site.succeed("apply", "site.yml", "--processes", "2")
    site.assert_like_plain_apply()


def test_in_waves(site: Site) -> None:
    site.use_machines("first", "second")
    site.succeed("apply", "site.yml", "--waves", "1,rest", "--soak", "0")
    site.assert_like_plain_apply()


def test_after_a_failure_and_retry(site: Site) -> None:
    site.use_machines("retried")
    site.closed.touch()
    assert site.run("apply", "site.yml").code == 1
    site.closed.unlink()
    done = site.run("retry")
    if done.code == 0:
        site.assert_like_plain_apply()
    else:  # allowed only if a task after the gate needs a reading from before it
        assert "changed since the earlier run read it" in done.out, site.playbook + done.out
        names = [task["name"] for task in site.tasks]
        before, after = site.tasks[: names.index("gate")], site.tasks[names.index("gate") :]
        readings = [task["register"] for task in before if "register" in task]
        assert any(f"{name}." in task.get("when", "") for name in readings for task in after)


def test_through_a_saved_review(site: Site) -> None:
    site.use_machines("one", "two")
    site.succeed("check", "site.yml", "--save", "seen.json")
    site.succeed("apply", "--reviewed", "seen.json", "--processes", "2")
    site.assert_like_plain_apply()


def test_through_a_saved_review_with_a_failure_and_retry(site: Site) -> None:
    site.use_machines("retried")
    site.succeed("check", "site.yml", "--save", "seen.json")
    site.closed.touch()
    assert site.run("apply", "--reviewed", "seen.json").code == 1
    site.closed.unlink()
    halfway = snapshot(site.root("retried"))
    done = site.run("retry")
    if done.code == 0:
        site.assert_like_plain_apply()
        return
    # A second review may be needed only for a remaining task that deletes, or has a condition.
    remaining = site.tasks[[task["name"] for task in site.tasks].index("gate") :]
    assert re.search("absent|delete|when", yaml.safe_dump(remaining)), site.playbook + done.out
    if done.code == 3:
        assert snapshot(site.root("retried")) == halfway
    else:
        assert "changed since the earlier run read it" in done.out, site.playbook + done.out

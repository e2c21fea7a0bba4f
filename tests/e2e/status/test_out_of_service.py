"""Hosts that are out of service, ``check --allow-offline``, and playbooks with ``one_off``."""

import json

import pytest

from tests.support.command import preflight
from tests.support.site import Site, sh

PAGE = {"name": "Page", "file": {"dest": "page-{{ target.name }}", "content": "one"}}
REASON = "at the workshop <ticket 12>"


def configure(site, *marked, more=(), **keys):
    hosts = [{"name": name, "transport": "local", "groups": ["hall"]} for name in "abc"]
    for host in hosts:
        if host["name"] in marked:
            host["out_of_service"] = REASON
    inventory = {"groups": {"hall": {}}, "hosts": [*hosts, *more]}
    site.write("preflight.yml", json.dumps({"inventory": inventory, **keys}))


def output_of(site, *args):
    return json.loads(preflight(site.folder, *args, "--output", "json").out)


def status_of(site, name):
    return next(each for each in output_of(site, "status") if each["name"] == name)


def pages(site):
    return sorted(path.name[-1] for path in site.folder.glob("page-*"))


@pytest.fixture
def site(tmp_path):
    site = Site(tmp_path)
    configure(site, "c")
    site.playbook(PAGE, targets=["all"])
    return site


def test_a_review_and_a_retry_leave_out_a_host_that_was_marked_since(site):
    configure(site)
    site.run("check", "site.yml", "--save", "review.json")
    configure(site, "c")
    assert "out of service" in site.run("apply", "--reviewed", "review.json")
    assert pages(site) == ["a", "b"]

    configure(site)
    site.playbook(sh("test {{ target.name }} != c || test -e repaired"), PAGE)
    site.apply(code=1)
    configure(site, "c")
    site.write("repaired", "")
    assert "out of service" in site.run("retry")
    site.run("retry", "-t", "hall")
    assert "pass -t c" in site.run("retry", "-t", "c*", code=2)
    assert pages(site) == ["a", "b"]
    site.run("retry", "-t", "c")
    assert pages(site) == ["a", "b", "c"]


def repair(site, *tasks, **keys):
    site.write("repair.yml", json.dumps({"one_off": True, "tasks": tasks, **keys}))


def test_what_a_repair_overwrites_shows(site):
    site.apply()
    repair(site, {"file": {"dest": "page-a", "content": "two"}})
    site.run("apply", "repair.yml", "-t", "a")
    assert [each["cause"] for each in status_of(site, "a")["reasons"]] == ["overwritten"]

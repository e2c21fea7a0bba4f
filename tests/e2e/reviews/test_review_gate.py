"""Whatever causes another inspection, only the changes that the review showed are made."""

import json

import pytest

from tests.support.site import Site, sh


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path)


def save(site):
    return site.run("check", "site.yml", "--save", "seen.json")


def apply(site, code=0):
    return site.run("apply", "--reviewed", "seen.json", code=code)


def test_condition_of_an_enclosing_action_is_bound(site):
    site.write("actions/wipe/action.yml", json.dumps({"tasks": [sh("touch wiped")]}))
    site.playbook({"register": "disk", **sh("true")}, {"uses": "wipe", "when": "disk.rc == 1"})
    save(site)
    site.edit("site.yml", "rc == 1", "rc == 0")
    apply(site, code=3)
    assert site.read("wiped") is None

"""A block is not erased by another task that has the same marker only by default."""

import json

import pytest

from tests.support.site import Site

NAME = "[shared_block_marker]"
COMMAND = {"shell": {"cmd": "true"}}


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path)


def block(site, text, **params):
    return {"file_line": {"path": str(site.folder / "hosts"), "block": text, **params}}


def blocks(site):
    return [line for line in site.read("hosts").splitlines() if not line.startswith("#")]


def apply(site, name, *tasks, code=0, flags=()):
    site.write(name, json.dumps({"tasks": tasks}))
    return " ".join(site.run("apply", name, *flags, code=code).split())


def test_validate_refuses_the_second_block_and_the_advice_works(site):
    site.playbook(block(site, "films"), block(site, "sounds"))
    assert NAME in site.run("validate", "site.yml", code=2)
    site.playbook(block(site, "films"), block(site, "sounds", marker="# {mark} sounds"))
    site.apply()
    assert blocks(site) == ["films", "sounds"]


def test_run_refuses_what_validation_cannot_see(site):
    site.playbook(block(site, "films"), COMMAND, block(site, "{{ facts.os.family }}"))
    assert NAME in site.run("check", "site.yml", code=1)
    assert NAME in site.apply(code=1)
    assert blocks(site) == ["films"]


def test_block_of_a_task_that_the_tags_leave_out_is_kept(site):
    site.playbook({**block(site, "films"), "tags": ["a"]}, {**block(site, "sounds"), "tags": ["b"]})
    site.apply("--tags", "b")
    assert NAME in site.apply("--tags", "a", code=1)
    assert blocks(site) == ["sounds"]


def test_tasks_without_names_are_not_the_same(site):
    apply(site, "films.yml", block(site, "films"))
    assert NAME in apply(site, "sounds.yml", block(site, "sounds"), code=1)

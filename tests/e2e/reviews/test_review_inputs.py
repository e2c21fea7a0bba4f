"""A review binds everything that decides a task's effect, until the moment it is used."""

import pytest

from tests.support.site import Site


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path)


def save(site, *flags):
    return site.run("check", "site.yml", "--save", "seen.json", *flags)


def apply(site, *flags, code=0):
    return site.run("apply", "--reviewed", "seen.json", *flags, code=code)


def test_loop_items_on_one_file_apply_as_reviewed(site):
    site.write("conf", "b\n")
    site.playbook({"for_each": list("abca"), "file_line": {"path": "conf", "line": "{{ item }}"}})
    save(site)
    apply(site)
    assert site.read("conf") == "b\na\nc\n"

"""A target on which a task is certain to fail in a template is not changed at all."""

import json

import pytest

from tests.support.site import Site

FIRST = {"name": "First", "file": {"dest": "{{ target.name }}", "content": "new"}}
USE = {"name": "Use", "file": {"dest": "{{ target.name }}.conf", "content": "{{ film }}"}}


@pytest.fixture
def site(tmp_path):
    site = Site(tmp_path)
    hosts = [
        {"name": "a", "transport": "local", "vars": {"flim": "day"}},
        {"name": "b", "transport": "local", "vars": {"film": "day"}},
    ]
    site.write("preflight.yml", json.dumps({"inventory": {"hosts": hosts}}))
    site.write("conf.j2", "{{ film }}")
    return site


def test_an_edit_after_a_review_is_still_refused(site):
    site.playbook(FIRST, USE)
    site.edit("preflight.yml", "flim", "film")
    site.run("check", "site.yml", "--save", "review.json")
    site.write("preflight.yml", site.read("preflight.yml").replace("film", "flim", 1))
    site.run("apply", "--reviewed", "review.json", code=3)
    assert site.read("a") is None


def test_an_assert_that_guards_the_variable_gives_its_advice(site):
    guard = {"assert": {"that": "film is defined", "fail_msg": "choose a film"}}
    site.playbook(FIRST, guard, USE)
    assert "film is defined is false: choose a film" in site.apply(code=1)
    assert (site.read("a"), site.read("b")) == (None, "new")


@pytest.mark.parametrize(
    ("keys", "verdict"),
    [
        ({"when": "vars.on"}, "error"),
        ({"when": "item == 1", "for_each": [1, 2]}, "error"),
        ({"when": "facts.hostname == 'x'"}, "warning"),
        ({"when": "vars.on", "ignore_errors": True}, "warning"),
        ({"when": "not vars.on"}, ""),
        ({"when": "facts.hostname == 'x' and vars.mode != 'rw'"}, ""),
    ],
)
def test_a_condition_hides_a_bad_value_only_if_it_may_exclude_it(site, keys, verdict):
    task = {"file": {"dest": "f", "mode": "{{ vars.mode }}"}, **keys}
    site.playbook(task, vars={"on": True, "mode": "rw"})
    output = site.run("validate", "site.yml", code=2 if verdict == "error" else 0)
    assert ("[invalid_param]" in output) == (verdict == "warning")

"""A target on which a task is certain to fail in a template is not changed at all."""

import json

import pytest

from tests.support.site import Site, sh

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


@pytest.mark.full_for("use1")
@pytest.mark.parametrize(
    "use",
    [
        USE,
        USE | {"when": "facts.hostname != ''"},
        USE | {"for_each": [1, 2], "when": "item == 2"},
        {"file": {"dest": "{{ target.name }}.conf", "content_template": "conf.j2"}},
    ],
)
def test_only_the_other_targets_are_changed(site, use):
    site.playbook(FIRST, use, {**sh("touch {{ target.name }}.always"), "always": True})
    assert "vars.film is not defined" in site.apply(code=1)
    assert [site.read(name) for name in ("a", "a.always", "b.conf")] == [None, None, "day"]
    site.edit("preflight.yml", "flim", "film")
    site.run("retry")
    assert [site.read(name) for name in ("a", "a.conf", "a.always")] == ["new", "day", ""]


@pytest.mark.parametrize("flags", [(), ("--processes", "2")], ids=len)
def test_a_rollout_leaves_the_target_out_before_its_first_wave(site, flags):
    site.playbook(FIRST, USE, rollout={"waves": 1})
    output = site.apply(*flags, code=1)
    assert "vars.film is not defined on a" in output.partition("checking")[2].splitlines()[1]
    assert "1 to change in 1 wave, 1 left out" in output
    assert (site.read("a"), site.read("b")) == (None, "new")


def test_an_edit_after_a_review_is_still_refused(site):
    site.playbook(FIRST, USE)
    site.edit("preflight.yml", "flim", "film")
    site.run("check", "site.yml", "--save", "review.json")
    site.write("preflight.yml", site.read("preflight.yml").replace("film", "flim", 1))
    site.run("apply", "--reviewed", "review.json", code=3)
    assert site.read("a") is None


@pytest.mark.parametrize(
    "keys",
    [
        {"when": "film is defined"},
        {"when": "probe.rc == 1"},
        {"for_each": []},
        {"ignore_errors": True},
        {"on_change": ["Probe"]},
        {"tags": ["films"]},
    ],
    ids=str,
)
def test_a_task_that_may_not_run_or_may_fail_stops_nothing(site, keys):
    probe = {"name": "Probe", **sh("true"), "register": "probe", "changed_when": False}
    site.playbook(FIRST | {"tags": ["other"]}, probe, USE | keys)
    site.apply(*(["--skip-tags", "films"] if "tags" in keys else []))
    assert site.read("a") == "new"


def test_a_template_that_an_earlier_task_writes_is_used_as_written(site):
    site.write("conf.j2", "old")
    build = sh("printf 'new %s%s target.name %s%s' '{' '{' '}' '}' > conf.j2")
    site.playbook(build, {"file": {"dest": "conf", "content_template": "conf.j2"}})
    site.apply("-t", "b")
    assert site.read("conf") == "new b"


def test_a_template_may_read_a_result(site):
    site.write("conf.j2", "{{ probe.stdout }}")
    probe = {**sh("printf found"), "register": "probe"}
    site.playbook(probe, {"file": {"dest": "conf", "content_template": "conf.j2"}})
    site.apply("-t", "b")
    assert site.read("conf") == "found"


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

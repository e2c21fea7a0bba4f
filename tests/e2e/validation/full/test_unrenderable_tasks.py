"""The expensive tests of ``../test_unrenderable_tasks.py``."""

import pytest

from tests.e2e.validation.test_unrenderable_tasks import FIRST, USE
from tests.e2e.validation.test_unrenderable_tasks import site as site
from tests.support.site import sh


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

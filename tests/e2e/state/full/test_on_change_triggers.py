"""The expensive tests of ``../test_on_change_triggers.py``."""

import json

import pytest

from tests.e2e.state.test_on_change_triggers import RESTART, loop_over_changed
from tests.e2e.state.test_on_change_triggers import site as site
from tests.support.site import sh


@pytest.mark.parametrize("processes", ["1", "2"])
def test_due_handler_sees_the_items_that_earlier_runs_changed(site, processes):
    site.targets("one", "two")
    site.write("b", "new")
    only_one = {"when": "target.name == 'one'"}
    for names, gate, code in (("ab", "false", 1), ("cba", "false", 1), ("abcd", "true", 0)):
        loop_over_changed(site, names, sh(gate))
        tasks = json.loads(site.read("site.yml"))["tasks"]
        site.playbook(*(task | only_one for task in tasks))
        site.apply("--processes", processes, code=code)
    assert site.read("log") == "acd"
    site.apply()
    assert site.read("log") == "acd"


@pytest.mark.parametrize("processes", ["1", "2"])
def test_skipped_item_is_pending_only_while_it_can_run_and_is_reviewed_alone(site, processes):
    site.targets("one", "two")
    conf = {"name": "conf", "file": {"dest": "{{ target.name }}", "content": "new"}}
    restart = {**RESTART, **sh("printf {{ item }} >>{{ target.name }}.log")}
    loop = {**restart, "for_each": [*"abc"], "when": "item not in [skip, 'c']"}
    site.playbook(conf, loop, vars={"skip": "none"})
    site.apply("-e", "skip=b", "--processes", processes)
    assert "to apply" in site.run("status")
    site.run("check", "site.yml", "--exit-code", "--save", "seen", code=4)
    site.run("apply", "--reviewed", "seen", "--processes", processes)
    assert "to apply" not in site.run("status")
    site.run("check", "site.yml", "--exit-code")
    site.apply()
    assert (site.read("one.log"), site.read("two.log")) == ("ab", "ab")

"""The expensive tests of ``../test_other_hosts.py``."""

import re

import pytest

from preflight_ansible import refusals
from tests.e2e.ansible.test_other_hosts import museum as museum
from tests.e2e.ansible.test_other_hosts import says


def test_a_group_of_an_ansible_inventory_keeps_its_order(site):
    site.ansible_inventory("[a]\ncafe\n[b]\nlobby\n[web:children]\na\nb")
    site.role(says("groups.web | join(',')"))
    site.results("apply", "-t", "lobby")
    assert site.made() == {"said": "cafe,lobby\n"}


@pytest.mark.parametrize("read", ["hostvars.cafe.colour | default(1)", "'colour' in hostvars.cafe"])
def test_a_variable_that_only_preflight_knows_is_refused_and_the_fix_works(museum, read):
    museum.role(says(read))
    (task,) = museum.results("apply", "-t", "lobby", code=1)
    assert task["error"].endswith(refusals.variable_of_other_host("colour", "cafe"))
    assert museum.made() == {}
    (fix,) = re.findall(r"`([^`]+)`", task["error"])
    museum.role(says("other"))
    museum.write("site.yml", f"tasks: [{{module: ansible, params: {{roles: [web], {fix}}}}}]")
    museum.results("apply", "-t", "lobby")
    assert museum.made() == {"said": "red\n"}


@pytest.mark.parametrize("read", ["ansible_facts.hostname", "token"])
def test_what_another_machine_learns_in_its_run_is_not_replaced_by_a_default(museum, read):
    museum.hidden_role(
        {"setup": {"gather_subset": "min"}},
        {"set_fact": {"token": "{{ inventory_hostname }}"}},
        says(f"hostvars.cafe.{read} | default('wrong')"),
    )
    (task,) = museum.results("apply", "-t", "lobby", code=1)
    assert task["error"].endswith(refusals.facts_of_other_host(read.partition(".")[0]))
    assert museum.made() == {}

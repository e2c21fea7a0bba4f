"""The expensive tests of ``../test_other_hosts.py``."""

import re

import pytest

from preflight_ansible import refusals
from tests.e2e.ansible.test_other_hosts import says


@pytest.fixture
def museum(site):
    """A site with preflight's own inventory, in which only ``cafe`` has a colour."""
    site.machines("cafe", "cms", "lobby")
    inventory = site.config["inventory"]
    cafe, _, lobby = inventory["hosts"]
    cafe.update(groups=["web"], vars={"colour": "red"})
    lobby.update(groups=["web"])
    inventory["hosts"].append({"name": "localhost", "transport": "local"})
    inventory["groups"] = {"web": {}, "empty": {}}
    site.write("preflight.yml", site.config)
    return site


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


def test_groups_has_every_machine_although_only_one_is_selected(museum):
    museum.role(
        says("groups.web | join(',')", "web"),
        says("(groups.all + groups.empty + groups.ungrouped) | join(',')", "all"),
        says("hostvars.cafe.ansible_host", "address"),
        says("hostvars.cms.colour | default('none')", "colour"),
        {"raw": "echo $OUTSIDE > THERE/local", "delegate_to": "localhost"},
    )
    museum.results("apply", "-t", "lobby")
    assert museum.made() == {
        "web": "cafe,lobby\n",
        "all": "cafe,cms,lobby,localhost,cms,localhost\n",
        "address": "127.0.0.1\n",
        "colour": "none\n",
        "local": f"{museum.outside}\n",
    }

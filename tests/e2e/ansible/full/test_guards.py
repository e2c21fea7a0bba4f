"""The expensive tests of ``../test_guards.py``."""

import pytest

from preflight_ansible import refusals
from tests.e2e.ansible.test_guards import ACT, AFTER, REFUSED


def test_what_is_near_to_a_refusal_still_runs(site):
    never = [
        {**task, "when": False} for case, (task, _) in REFUSED.items() if case != "synchronize"
    ]
    once = {"assert": {"that": "true"}, "run_once": True}
    site.hidden_role(*never, once, {"pause": {"seconds": 1}}, {**AFTER, "remote_user": "free"})
    site.results()
    assert site.made() == {"after": "\n"}


@pytest.mark.parametrize(
    ("play", "message"),
    [
        ({"hosts": "localhost"}, refusals.CONTROLLER_PLAY),
        ({"hosts": "all", "vars_prompt": [{"name": "pin"}]}, refusals.variable_prompt("pin")),
    ],
    ids=["localhost", "vars_prompt"],
)
def test_a_refused_play_runs_nothing(site, play, message):
    site.write("../hidden.yml", [{**play, "tasks": [ACT]}])
    site.write("old.yml", [{"import_playbook": "{{ lookup('env', 'OUTSIDE') }}/hidden.yml"}])
    site.task(playbook="old.yml")
    assert site.results(code=1)[0]["error"].endswith(message)
    assert site.made() == {}


def says(expression):
    return {"raw": f"echo {{{{ {expression} }}}} > THERE/said"}


def test_the_fact_of_another_machine_is_not_replaced_by_a_default(site):
    site.ansible_inventory("lobby\ncms")
    facts = {"setup": {"gather_subset": "min"}}
    address = says("hostvars.cms.ansible_nothing | default(hostvars.cms.ansible_host)")
    site.hidden_role(facts, address, says("hostvars.cms.ansible_hostname | default('wrong')"))
    (task,) = site.results("apply", "-t", "lobby", code=1)
    assert task["error"].endswith(refusals.facts_of_other_host("ansible_hostname"))
    assert site.made() == {"said": "127.0.0.1\n"}


def test_the_reference_to_a_secret_is_never_used_as_its_value(site):
    site.ansible_inventory("lobby")
    site.secrets(door="4711-door")
    site.write(
        "group_vars/all.yml", {"code": "secret:door", "ansible_become_password": "secret:door"}
    )
    site.hidden_role({**ACT, "become": True}, says("code | upper"))
    assert site.results(code=1)[0]["error"].endswith(refusals.literal_secret("code", "secret:door"))
    assert site.made() == {"acted": "\n"}
    site.hidden_role(says("code"), vars={"code": "{{ code }}"})
    site.results()
    assert site.made()["said"] == "4711-door\n"


@pytest.mark.parametrize("other", ["roles/web/defaults/main.yml", "host_vars/lobby.yml"])
def test_a_variable_of_preflight_is_never_replaced_by_another_value(site, other):
    site.ansible_inventory("lobby")
    site.write(other, {"colour": "wrong"})
    site.hidden_role(ACT, says("colour"))
    (task,) = site.results("apply", "-e", "colour=red", code=1)
    assert "Ansible would not get the value of colour" in task["error"]
    assert site.made() == {"acted": "\n"}
    site.hidden_role({"set_fact": {"colour": "its own"}}, says("colour"))
    site.results("apply", "-e", "colour=red")
    assert site.made()["said"] == "its own\n"

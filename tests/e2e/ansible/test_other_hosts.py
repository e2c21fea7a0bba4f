"""What Ansible knows about the machines other than its target."""

import re

import pytest

from preflight_ansible import refusals


def says(expression, file="said"):
    return {"raw": f"echo {{{{ {expression} }}}} > THERE/{file}"}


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


def test_the_reference_to_another_machines_secret_is_refused_and_the_fix_works(site):
    site.ansible_inventory("cafe\nlobby")
    site.secrets(door="4711-door")
    site.write("host_vars/cafe.yml", {"code": "secret:door", "colour": "red"})
    site.role(says("hostvars.cafe.colour", "colour"), says("hostvars.cafe.code"))
    (task,) = site.results("apply", "-t", "lobby", code=1)
    assert task["error"].endswith(refusals.secret_of_other_host("code", "cafe", "secret:door"))
    assert site.made() == {"colour": "red\n"}
    (fix,) = re.findall(r"`([^`]+)`", task["error"])
    site.role(says("other"))
    site.write("site.yml", f"tasks: [{{module: ansible, params: {{roles: [web], {fix}}}}}]")
    site.results("apply", "-t", "lobby")
    assert site.made()["said"] == "4711-door\n"

"""What Ansible knows about the machines other than its target."""

import re

from preflight_ansible import refusals


def says(expression, file="said"):
    return {"raw": f"echo {{{{ {expression} }}}} > THERE/{file}"}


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

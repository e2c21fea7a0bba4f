"""The settings and the version of the user's Ansible."""

import re

import pytest
import yaml

from preflight_ansible import refusals
from tests.e2e.ansible.test_guards import ACT


def test_remote_user_of_ansible_cfg_is_refused_like_that_of_a_play(site):
    site.write("ansible.cfg", "[defaults]\nremote_user = plain\n")
    message = refusals.remote_user("plain", "free")
    site.role(ACT)
    assert message in site.run("validate", "site.yml", code=2)
    site.hidden_role(ACT)
    site.write("roles/web/vars/main.yml", {"ansible_connection": "ssh"})  # so the scan cannot tell
    assert site.results(code=1)[0]["error"].endswith(message)
    assert site.made() == {}
    site.ansible_inventory("lobby")  # whose ansible_user outranks the setting
    site.results()


def test_other_machines_have_their_port_and_user_too(site):
    site.machines("lobby", "cafe")
    said = "{{ hostvars.cafe.ansible_port }} {{ hostvars.cafe.ansible_user }} {{ ansible_user }}"
    site.role({"raw": f"echo {said} > THERE/said"})
    site.results("apply", "-t", "lobby")
    assert site.made() == {"said": f"{site.server.port} free free\n"}


def test_a_forwarded_agent_is_reported_and_only_warns(site):
    site.ansible_inventory("lobby ansible_ssh_common_args='-o ForwardAgent=yes'")
    site.write("ansible.cfg", "[ssh_connection]\nssh_args = -A -o ControlMaster=auto\n")
    site.role(ACT)
    output = site.run("apply", "site.yml")
    assert "ForwardAgent in ansible_ssh_common_args has no effect" in output
    assert refusals.ssh_option_lost("-A") in output
    assert output.count("ansible_setting_lost") >= 2
    assert site.made() == {"acted": "\n"}


@pytest.mark.parametrize(
    ("change", "code", "message"),
    [
        ("release.__version__ = '2.13.13'", 2, "Ansible 2.13.13 is too old: install ansible-core"),
        ("del vault.VaultLib.decrypt_and_get_vault_id", 2, "does not have ansible.parsing.vault"),
        ("release.__version__ = '2.99.0'; del errors.AnsibleActionSkip", 0, ""),
    ],
    ids=["older", "without an internal", "newer"],
)
def test_a_version_is_refused_before_any_change_unless_it_has_all(site, change, code, message):
    imports = "from ansible import errors, release\nfrom ansible.parsing import vault\n"
    imports += "import ansible.executor.playbook_executor, ansible.plugins.action\n"
    is_ansible = "import sys\nif 'ansible-' in ' '.join(sys.orig_argv[:2]):\n"
    site.write("../patch/sitecustomize.py", f"{is_ansible}    exec({imports + change!r})\n")
    site.env["PYTHONPATH"] = str(site.outside / "patch")
    site.write("roles/web/tasks/main.yml", [ACT])
    first = {"file": {"dest": "THERE/first", "content": ""}}
    site.write("site.yml", {"tasks": [first, {"module": "ansible", "params": {"roles": ["web"]}}]})
    assert message in site.run("apply", "site.yml", code=code)
    assert len(site.made()) == (0 if code else 2)


def test_advice_for_a_variable_from_the_command_line_keeps_the_default_in_other_runs(site):
    site.write("roles/web/defaults/main.yml", {"volume": 5})
    task = {"raw": "echo {{ volume }} > THERE/volume"}
    site.role(task)
    refusal = site.run("apply", "site.yml", "-e", "volume=9", code=2)
    site.role(task, **yaml.safe_load(re.search("add `(vars: .*)`", refusal)[1]))

    site.run("apply", "site.yml", "-e", "volume=9")
    assert site.made() == {"volume": "9\n"}
    site.run("apply", "site.yml")
    assert site.made() == {"volume": "5\n"}

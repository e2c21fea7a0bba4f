"""Ansible's settings, logins and tags have the same effect under preflight, on a twin machine."""

import re

import pytest

from tests.e2e.ansible.test_twins import apply_to_both
from tests.e2e.ansible.test_twins import twins as twins
from tests.support.ansible_twins import SUDO_PASSWORD, TOKEN
from tests.support.example import store_secrets

PLAYBOOK = {"playbook": "museum.yml"}
INVENTORY = {"hosts_file": "hosts.ini", "vars_dir": "."}


def play(twins, *plays, params=PLAYBOOK, **keys):
    """Write the plays. preflight has no password of its own for sudo."""
    for twin in twins:
        common = {"hosts": "all", "gather_facts": False, "become": True}
        twin.write("museum.yml", [{**common, **each} for each in plays])
    twins[1].write("preflight.yml", {"inventory": INVENTORY})
    twins[1].write("site.yml", {"tasks": [{"module": "ansible", "params": params, **keys}]})


def configure(twins, setting):
    for twin in twins:
        text = (twin.project / "ansible.cfg").read_text()
        twin.write("ansible.cfg", text.replace("[defaults]\n", f"[defaults]\n{setting}\n"))


def write(name, content="$(id -un)", **keys):
    return {"name": name, "shell": f'echo "{content}" > /opt/{name}', **keys}


def test_a_failed_configuration_test_before_a_handler(twins):
    tasks = [write("config", "broken", notify="restarted"), {"command": "grep valid /opt/config"}]
    play(twins, {"tasks": tasks, "handlers": [write("restarted")]})
    assert "handlers did not run: restarted" in apply_to_both(twins, fails=True).output
    assert twins[1].machine.run("ls /opt") == "config"

    configure(twins, "force_handlers = true")
    assert "did not run" not in apply_to_both(twins, fails=True).output
    assert twins[1].machine.run("ls /opt").split() == ["config", "restarted"]


def test_sudo_from_vault_names_of_ssh_and_the_keywords_of_a_single_machine(twins):
    connections = ("ansible.builtin.ssh", "ansible.legacy.ssh")
    keywords = {"serial": 1, "throttle": 1, "any_errors_fatal": True, "max_fail_percentage": 0}
    tasks = [
        *(write(name, vars={"ansible_connection": name}) for name in connections),
        write("first", "{{ ansible_play_hosts[0] }}", run_once=True),
        write("{{ item }}", loop=["one", "two"]) | {"name": "Loop"},
    ]
    play(twins, {**keywords, "tasks": tasks}, become=True)
    apply_to_both(twins)
    assert twins[1].machine.run("cat /opt/first /opt/two") == "pc\nroot"


def test_su_with_a_password_on_a_machine_without_sudo(twins):
    for twin in twins:
        twin.machine.run(
            'usermod --password "$(getent shadow admin | cut -d: -f2)" root; rm /usr/bin/sudo'
        )
    tasks = [write("account"), {"copy": {"dest": "/opt/token", "content": "{{ vault_token }}"}}]
    play(twins, {"become_method": "su", "tasks": tasks}, become=True)
    apply_to_both(twins)
    assert twins[1].machine.run("cat /opt/account /opt/token") == f"root\n{TOKEN}"


@pytest.mark.parametrize("setting", ["", "remote_tmp = /run/shared/$USER"])
def test_a_script_where_var_tmp_is_noexec(twins, setting):
    configure(twins, setting)
    for twin in twins:
        twin.machine.run("mount -t tmpfs -o noexec none /var/tmp; mkdir -m 1777 /run/shared")
        twin.machine.run("mount -t tmpfs none /run/shared")
        twin.write("setup.sh", '#!/bin/sh\ndirname "$(dirname "$0")" > /opt/folder\n')
    play(twins, {"tasks": [{"script": {"cmd": "setup.sh", "creates": "/opt/folder"}}]})
    assert "would change" in twins[1].preflight("check", "site.yml").stdout
    apply_to_both(twins)
    folder = "/run/shared/admin" if setting else "/home/admin/.ansible/tmp"
    assert twins[1].machine.run(f"cat /opt/folder; ls {folder}") == folder

    assert re.search(r"changed=0 .* skipped=1", twins[0].run_plain_ansible("--check").output)
    assert twins[1].preflight("check", "site.yml", "--exit-code").returncode == 0


def test_the_connection_variables_of_preflights_own_inventory(twins):
    plain, ours = twins
    configure(twins, "remote_user = admin")
    for twin in twins:
        twin.write("host_vars/pc/port.yml", {"real_port": twin.machine.port})
    said = "{{ ansible_user }} {{ ansible_host }} {{ ansible_port | int == real_port }}"
    play(twins, {"tasks": [write("login", f"$SUDO_USER {said}")]})
    host = {"name": "pc", "address": "127.0.0.1", "port": ours.machine.port, "username": "admin"}
    host |= {"private_key": str(ours.machine.key), "groups": ["exhibits"]}
    inventory = {"hosts": [host], "groups": {"exhibits": {}}, "vars_dir": "."}
    ours.write("preflight.yml", {"inventory": inventory})
    apply_to_both(twins)
    assert plain.machine.run("cat /opt/login") == "admin admin 127.0.0.1 True"


def test_tags_and_the_vault_password_as_params(twins):
    ours = twins[1]
    tasks = [write(tags.replace(",", ""), tags=tags) for tags in ("a", "b", "a,c", "d", "always")]
    params = {"tags": "a,b", "skip_tags": ["c"], "vault_password": "secret:vault"}
    play(twins, {"tasks": tasks}, params=PLAYBOOK | params)
    secrets = store_secrets(ours.project, {"vault": "open sesame"})
    ours.write("preflight.yml", {"inventory": INVENTORY, "secrets": secrets})
    ours.write("ansible.cfg", "[defaults]\ninterpreter_python = /usr/bin/python3\n")
    assert apply_to_both(twins, "--tags=a,b", "--skip-tags=c").changed == ["a", "b", "always"]


def test_a_registered_result_has_the_real_vault_value(twins):
    plain, ours = twins
    for twin in twins:
        twin.machine.run(f"mkdir -p /opt/found/{TOKEN}")
    find = {"paths": "/opt/found", "file_type": "directory"}
    file = {"dest": "/home/admin/path", "mode": "0644"}
    copy = {"copy": {**file, "content": "{{ found.files[0].path }}"}}
    play(twins, {"tasks": [{"find": find, "register": "found"}, copy], "become": False})
    tasks = [
        {"module": "ansible", "params": {"module": "find", "args": find}, "register": "found"},
        {"file": {**file, "content": "{{ found.data.files[0].path }}"}},
    ]
    ours.write("site.yml", {"tasks": tasks})
    assert not plain.run_plain_ansible().has_failed
    done = ours.preflight("apply", "site.yml")
    assert done.returncode == 0, done.stdout
    assert ours.effects() == plain.effects()
    assert TOKEN not in done.stdout
    assert SUDO_PASSWORD not in done.stdout

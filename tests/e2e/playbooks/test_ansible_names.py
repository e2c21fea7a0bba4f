"""Ansible's everyday names work in templates, variables and conditions, with Ansible's values."""

import getpass
import json
import os
import socket

import pytest

from tests.support.command import environment, preflight
from tests.support.site import Site

SAY = {"debug": {"msg": "a"}}


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path)


def with_program(site, name, script):
    """Return an environment in which a program of the target is replaced."""
    site.write(f"bin/{name}", f"#!/bin/sh\n{script}\n").chmod(0o755)
    env = environment(site.folder)
    return {**env, "PATH": f"{site.folder}/bin:{env['PATH']}"}


def inventory(site, *hosts, **keys):
    site.write("preflight.yml", json.dumps({"inventory": {"hosts": hosts, **keys}}))


def write_template(site, text, **keys):
    site.write("a.j2", text)
    site.playbook({"file": {"dest": str(site.folder / "out"), "content_template": "a.j2"}}, **keys)


def test_names_work_in_variables_conditions_and_actions(site):
    site.write(
        "actions/greet/action.yml",
        "tasks: [{debug: {msg: '{{ title }}'}, when: \"ansible_facts['os_family'] != 'Windows'\"}]",
    )
    site.playbook(
        {"uses": "greet"},
        {"debug": {"var": "ansible_architecture"}},
        {"assert": {"that": ["ansible_system == 'Linux'", "group_names == ['ungrouped']"]}},
        vars={"title": "{{ inventory_hostname }} is {{ ansible_nodename }}"},
    )
    site.run("validate", "site.yml", "--strict")
    output = site.apply()
    assert f"here is {socket.gethostname()}" in output
    assert os.uname().machine in output


def test_own_variable_wins(site):
    own = {"ansible_managed": "ours", "ansible_hostname": "pc", "ansible_facts": {"fqdn": "x"}}
    write_template(
        site, "{{ ansible_managed }} {{ ansible_hostname }} {{ ansible_facts.fqdn }}", vars=own
    )
    site.apply()
    assert site.read("out") == "ours pc x"


def test_variables_of_a_role_win_and_may_read_the_names(site):
    platform = {"os": "linux", "arch": os.uname().machine}
    inventory(site, {"name": "pc", "transport": "local", "username": "pi", "platform": platform})
    defaults = {"ansible_user": "kiosk", "title": "{{ inventory_hostname }} {{ ansible_system }}"}
    site.write("actions/kiosk/defaults/main.yml", json.dumps(defaults))
    site.write(
        "actions/kiosk/templates/a.j2", "{{ ansible_user }} {{ title }} {{ ansible_nodename }}"
    )
    task = {"file": {"dest": str(site.folder / "out"), "content_template": "a.j2"}}
    site.write("actions/kiosk/action.yml", json.dumps({"tasks": [task]}))
    site.playbook({"uses": "kiosk"})
    site.run("validate", "site.yml", "--strict")
    site.apply()
    assert site.read("out") == f"kiosk pc Linux {socket.gethostname()}"
    site.run("stage", "site.yml")
    site.run("apply", "--bundle", str(next(site.folder.rglob("*pc*.zip"))), "-t", "pc")
    assert site.read("out") == f"kiosk pc Linux {socket.gethostname()}"


def test_whole_maps_do_not_list_the_names(site):
    write_template(
        site,
        "{{ ansible_system }} {{ vars | sort | join(' ') }} {{ target | length }}",
        vars={"a": 1},
    )
    site.apply()
    assert site.read("out") == "Linux a preflight 6"


def test_slow_lookup_runs_only_for_the_fact_that_needs_it(site):
    env = with_program(site, "getent", f"touch {site.folder}/asked; echo 127.0.0.1 pc.example.org")
    for name, asked in (("ansible_os_family", None), ("ansible_fqdn", "")):
        write_template(site, f"{{{{ {name} }}}}")
        assert preflight(site.folder, "apply", "site.yml", env=env).code == 0
        assert site.read("asked") == asked
    assert site.read("out") == "pc.example.org"


def test_template_that_a_fact_chooses_gets_its_facts(site):
    site.write("Linux.j2", "{{ ansible_nodename }}")
    params = {"dest": str(site.folder / "out"), "content_template": "{{ ansible_system }}.j2"}
    site.playbook({"file": params})
    site.run("validate", "site.yml", "--strict")
    site.apply()
    assert site.read("out") == socket.gethostname()


def test_guarded_name_without_a_value_is_undefined(site):
    reads = [
        *("ansible_default_ipv4.address", "ansible_facts.os_family", "vars['ansible_os_family']"),
        *("ansible_selinux.status", "ansible_env.HOME", "ansible_facts.mounts", "indirect"),
    ]
    text = "".join(f"{{{{ {read} | default('-') }}}}{{{{ {read} is defined }}}}" for read in reads)
    text += "{{ ansible_facts.get('os_family', '-') }}{{ 'os_family' in ansible_facts | list }}"
    write_template(site, text, vars={"indirect": "{{ ansible_distribution }}"})
    env = with_program(site, "uname", "echo BSD")
    outcome = preflight(site.folder, "apply", "site.yml", env=env)
    assert outcome.code == 0, outcome.out + outcome.err
    assert site.read("out") == "-false" * (len(reads) + 1)


def test_account_is_withheld_only_if_the_whole_playbook_has_become(site):
    params = {"dest": str(site.folder / "out"), "content": "{{ ansible_user_id | default('-') }}"}
    tasks = {"file": params, "become": False}, {**SAY, "become": True, "when": "false"}
    for become, expected in ((False, getpass.getuser()), (True, "-")):
        site.playbook(*tasks, become=become)
        site.apply()
        assert site.read("out") == expected
        assert site.state_diff() == {}


@pytest.mark.parametrize(
    ("read", "hint"),
    [
        ("play_hosts", "write `groups['all']` or another group"),
        ("ansible_facts.memfree_mb", "write `facts.memory.available_gb`"),
    ],
)
def test_known_name_gets_its_own_hint(site, read, hint):
    text = f"{{{{ {read} if ansible_memtotal_mb else 0 }}}}"
    write_template(site, text, vars={"dramble_hostname": "a"})
    assert hint in " ".join(site.apply(code=1).split())


def test_unguarded_unknown_value_is_explained(site):
    write_template(site, "{{ ansible_default_ipv4.address }}")
    outcome = preflight(
        site.folder, "apply", "site.yml", env=with_program(site, "uname", "echo BSD")
    )
    assert outcome.code == 1
    output = " ".join((outcome.out + outcome.err).split())
    assert "ansible_default_ipv4 is not known" in output
    assert "the routes of BSD: write `target.address`" in output


@pytest.mark.parametrize(
    ("when", "message"),
    [
        ("ansible_env.HOME", "write `env`"),
        ("ansible_facts.memfree_mb > 1", "write `facts.memory.available_gb`"),
        ("ansible_facts['os_famly']", "did you mean 'os_family'?"),
        ("ansible_distributon == 'Debian'", "did you mean 'ansible_distribution'?"),
        ("ansible_selinux.status != 'enabled'", "define a custom fact"),
        ("ansible_user == 'pi'", "set the target's 'username'"),
        ("board.id != 'Raspbian'", "add it to vars"),
        ("'Raspbian' == board", "add it to vars"),
        ("ansible_distribution == Debian", "write 'Debian' in quotes"),
    ],
)
def test_error_says_what_to_write(site, when, message):
    inventory(site, {"name": "pc", "address": "127.0.0.1"})
    site.playbook({**SAY, "when": when})
    assert message in site.run("validate", "site.yml", code=2)


def test_error_in_a_run_says_what_to_write(site):
    site.playbook({"debug": {"msg": "{{ ansible_date_time.date if facts.cpus else 0 }}"}})
    assert "a change in every run" in " ".join(site.apply(code=1).split())


def test_misspelt_group_is_refused(site):
    inventory(site, {"name": "pc", "transport": "local"}, groups={"lobby": {}})
    site.playbook({**SAY, "when": "'lobbby' in group_names or 'ungrouped' in group_names"})
    output = site.run("validate", "site.yml", code=2)
    assert "no group 'lobbby'" in output
    assert "ungrouped" not in output


def test_status_and_state_diff_follow_the_names(site):
    host, groups = {"name": "pc", "transport": "local"}, {"lobby": {}}
    inventory(site, host, groups=groups)
    write_template(site, "{{ group_names }} {{ ansible_os_family }}")
    site.apply()
    assert site.state_diff() == {}
    assert "1 up to date" in site.run("status")
    inventory(site, {**host, "groups": ["lobby"]}, groups=groups)
    assert site.state_diff() != {}
    assert "ran with other variables" in site.run("status")


def test_bundle_keeps_the_login_and_gathers_where_it_is_applied(site):
    platform = {"os": "linux", "arch": os.uname().machine}
    host = {"name": "pc", "address": "127.0.0.1", "username": "pi", "port": 2201}
    inventory(site, {**host, "platform": platform, "groups": ["lobby"]}, groups={"lobby": {}})
    names = "inventory_hostname group_names[0] ansible_host ansible_user ansible_port"
    text = " ".join(f"{{{{ {name} }}}}" for name in (*names.split(), "ansible_nodename"))
    write_template(site, text)
    site.run("stage", "site.yml")
    (bundle,) = site.folder.rglob("*pc*.zip")
    site.run("apply", "--bundle", str(bundle), "-t", "pc")
    assert site.read("out") == f"pc lobby 127.0.0.1 pi 2201 {socket.gethostname()}"

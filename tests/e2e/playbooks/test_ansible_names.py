"""Ansible's everyday names work in templates, variables and conditions, with Ansible's values."""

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


def test_unguarded_unknown_value_is_explained(site):
    write_template(site, "{{ ansible_default_ipv4.address }}")
    outcome = preflight(
        site.folder, "apply", "site.yml", env=with_program(site, "uname", "echo BSD")
    )
    assert outcome.code == 1
    output = " ".join((outcome.out + outcome.err).split())
    assert "ansible_default_ipv4 is not known" in output
    assert "the routes of BSD: write `target.address`" in output


def test_misspelt_group_is_refused(site):
    inventory(site, {"name": "pc", "transport": "local"}, groups={"lobby": {}})
    site.playbook({**SAY, "when": "'lobbby' in group_names or 'ungrouped' in group_names"})
    output = site.run("validate", "site.yml", code=2)
    assert "no group 'lobbby'" in output
    assert "ungrouped" not in output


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

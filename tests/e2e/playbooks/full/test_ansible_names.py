"""The expensive tests of ``../test_ansible_names.py``."""

import json
import os
import subprocess
import sys

import pytest

from preflight.templating.ansible_names import FACTS, NAMES
from tests.e2e.playbooks.test_ansible_names import site as site


def test_each_name_has_the_value_that_ansible_gives_it(site):
    pytest.importorskip("ansible")
    hosts = ["pc.example.org", "127.0.0.1", "set"]
    site.write(
        "hosts.ini",
        "127.0.0.1\n[lobby]\npc.example.org\n[cafe]\npc.example.org\n"
        "set ansible_host=localhost ansible_user=kiosk ansible_port=2201\n"
        "[site:children]\nlobby\n[all:vars]\nansible_connection=local\n"
        f"ansible_python_interpreter={sys.executable}\n",
    )
    reads = [*NAMES, *(f"ansible_facts.{fact}" for fact in FACTS), "ansible_facts['lsb']"]
    fields = (f'"{read}": {{{{ {read} | default("undefined") | tojson }}}}' for read in reads)
    site.write("a.j2", "{ " + ",\n".join(fields) + " }\n")
    dest = f"{site.folder}/%s-{{{{ inventory_hostname }}}}"
    task = {"template": {"src": "a.j2", "dest": dest % "ansible"}}
    play = {"hosts": "all", "gather_subset": ["!all", "network", "hardware"], "tasks": [task]}
    site.write("play.yml", json.dumps([play]))
    temporary = dict.fromkeys(("ANSIBLE_HOME", "ANSIBLE_REMOTE_TMP"), str(site.folder / "tmp"))
    run = subprocess.run(
        [sys.executable, "-m", "ansible.cli.playbook", "-i", "hosts.ini", "play.yml"],
        cwd=site.folder,
        env={**os.environ, **temporary, "LC_ALL": "C.UTF-8"},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=False,
    )
    assert run.returncode == 0, run.stdout + run.stderr
    site.write("preflight.yml", "inventory: {hosts_file: hosts.ini}")
    site.playbook({"file": {"content_template": "a.j2", "dest": dest % "ours"}})
    site.run("validate", "site.yml", "--strict")
    site.apply()
    for host in hosts:
        assert json.loads(site.read(f"ours-{host}")) == json.loads(site.read(f"ansible-{host}"))

"""The expensive tests of ``../test_ansible_names.py``."""

import getpass
import json
import os
import socket
import subprocess
import sys

import pytest

from preflight.templating.ansible_names import FACTS, NAMES
from tests.e2e.playbooks.test_ansible_names import SAY, inventory, with_program, write_template
from tests.e2e.playbooks.test_ansible_names import site as site
from tests.support.command import preflight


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

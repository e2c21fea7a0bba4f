"""The scan refuses what is certain not to work, and nothing that may be correct."""

import os
import shutil
import sys
from pathlib import Path

import pytest

from preflight_ansible.plugin import Ansible
from preflight_sdk import Inventory
from preflight_sdk.testing import Harness

pytest.importorskip("ansible")

MAIN = "roles/web/tasks/main.yml"
ONCE = "- {ping: , run_once: true}"
TEMPLATE = {MAIN: "- template: {src: a.j2, dest: /a}"}


class Project:
    def __init__(self, folder, cache):
        self.folder, self.cache = folder, cache
        self.plugin = Ansible()

    def write(self, files):
        for name, text in files.items():
            (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / name).write_text(text)

    def validate(self, args=None, unknown=(), **machine):
        has_inventory = (self.folder / "hosts").exists()
        inventory = Inventory(
            **{"name": "lobby", "groups": ["web"], "login": "deploy", "variables": ["port"]}
            | {"selection": ["lobby", "cafe", "store", "depot"]}
            | {"members": {"web": ["lobby", "cafe"], "db": ["store", "depot"]}}
            | {"ansible_paths": [str(self.folder / "hosts")] if has_inventory else []}
            | machine,
            playbook_folder=str(self.folder),
        )
        if args is None:
            play = self.folder / "play.yml"
            args = {"playbook": str(play)} if play.exists() else {"roles": ["web"]}
        harness = Harness(self.plugin, cache_dir=self.cache, inventory=inventory)
        return harness.validate(args, unknown_params=unknown)

    def errors(self, *args, **machine):
        return [
            f"{os.path.relpath(error.file)}:{error.line}: {error.message}"
            if error.file
            else error.message
            for error in self.validate(*args, **machine).errors
        ]

    def sources(self, *args):
        paths = map(Path, self.validate(*args).sources)
        return {os.path.relpath(path) for path in paths if path.is_relative_to(self.folder.parent)}


@pytest.fixture(scope="module")
def root(tmp_path_factory):
    """One folder for all tests, so that Ansible is asked for its paths only once."""
    return tmp_path_factory.mktemp("scan")


@pytest.fixture
def project(root, monkeypatch):
    shutil.rmtree(root / "work", ignore_errors=True)
    (root / "work/project").mkdir(parents=True)
    monkeypatch.chdir(root / "work/project")
    monkeypatch.setenv("PATH", os.path.dirname(sys.executable), prepend=os.pathsep)
    monkeypatch.setenv("HOME", str(root / "work/home"))
    return Project(root / "work/project", root / "cache")


REFUSED = {
    "run_once": ({MAIN: "- ping:\n  run_once: yes"}, f"{MAIN}:2: run_once"),
    "shared result": ({MAIN: "- {debug: , run_once: true, register: a}"}, f"{MAIN}:1: run_once"),
    "from a block": ({MAIN: "- run_once: true\n  block: [ping: , ping: ]"}, f"{MAIN}:1: run_once"),
    "always": ({MAIN: f"- block: []\n  always:\n  {ONCE}"}, f"{MAIN}:3: run_once"),
    "delegation": ({MAIN: "- {ping: , delegate_to: db}"}, f"{MAIN}:1: delegate_to db"),
    "merge key": ({MAIN: "- {ping: , <<: {delegate_to: db}}"}, f"{MAIN}:1: delegate_to db"),
    "remote_user": ({MAIN: "- {ping: , remote_user: root}"}, f"{MAIN}:1: remote_user is root"),
    "synchronize": ({MAIN: "- ansible.posix.synchronize: src=a"}, f"{MAIN}:1: synchronize"),
    "add_host": ({MAIN: "- add_host: name=db"}, f"{MAIN}:1: no play would run"),
    "prompt": ({MAIN: "- pause: {prompt: Ready}"}, f"{MAIN}:1: nobody can answer"),
    "literal loop": ({MAIN: "- {pause: , loop: [a]}"}, f"{MAIN}:1: nobody can answer"),
    "serial": (
        {"play.yml": "- hosts: db:w*\n  serial: 1\n  tasks: [ping: ]"},
        "play.yml:2: serial",
    ),
    "localhost": (
        {"play.yml": "- hosts: localhost\n  tasks: [ping: ]"},
        "play.yml:1: a play for localhost",
    ),
    "vars_prompt": (
        {"play.yml": "- {hosts: all, vars_prompt: [name: pin]}"},
        "play.yml:1: nobody can answer the prompt for pin",
    ),
    "imported playbook": (
        {"play.yml": "- import_playbook: a/b.yml", "a/b.yml": "- {hosts: web, roles: [role: x]}"}
        | {"a/roles/x/tasks/main.yaml": ONCE},
        "a/roles/x/tasks/main.yaml:1: run_once",
    ),
    "dependency": (
        {"roles/web/meta/main.yml": "dependencies: [base]", "roles/base/tasks/main.yml": ONCE},
        "roles/base/tasks/main.yml:1: run_once",
    ),
    "missing dependency": (
        {"roles/web/meta/main.yml": "\ndependencies: [base]"},
        "roles/web/meta/main.yml:2: there is no role base",
    ),
    "missing role": ({}, "there is no role web"),
    "handler": (
        {MAIN: "- {ping: , notify: up}"}
        | {"roles/web/handlers/main.yml": "- {ping: , listen: [up], run_once: true}"},
        "roles/web/handlers/main.yml:1: run_once",
    ),
    "includes": (
        {MAIN: "- import_tasks: a.yml", "roles/web/tasks/a.yml": "- include_tasks: {file: b.yml}"}
        | {"roles/web/tasks/b.yml": ONCE},
        "roles/web/tasks/b.yml:1: run_once",
    ),
    "included conditionally, and then always": (
        {MAIN: "- {include_tasks: a.yml, when: b}\n- include_tasks: a.yml"}
        | {"roles/web/tasks/a.yml": ONCE},
        "roles/web/tasks/a.yml:1: run_once",
    ),
    "collection": (
        {MAIN: "- include_role: {name: acme.site.a, tasks_from: x.yml}"}
        | {"collections/ansible_collections/acme/site/roles/a/tasks/x.yml": "- import_role: name=b"}
        | {"collections/ansible_collections/acme/site/roles/b/tasks/main.yml": ONCE},
        "collections/ansible_collections/acme/site/roles/b/tasks/main.yml:1: run_once",
    ),
    "variable": ({MAIN: "- debug:\n    msg: '{{ port }}'"}, f"{MAIN}:2: Ansible would not get"),
    "in a condition": ({MAIN: "- {ping: , when: port > 1}"}, f"{MAIN}:1: Ansible would not get"),
    "in a loop": ({MAIN: "- {ping: , loop: '{{ port }}'}"}, f"{MAIN}:1: Ansible would not get"),
    "in a template": (
        TEMPLATE | {"roles/web/templates/a.j2": "\n{{ port | default(80) }}"},
        "roles/web/templates/a.j2:2: Ansible would not get the value of port",
    ),
    "through a default": (
        {
            MAIN: "- debug: msg={{ url }}",
            "roles/web/defaults/main.yml": "port: 1\nurl: a{{ port }}",
        },
        "roles/web/defaults/main.yml:2: Ansible would not get the value of port",
    ),
    "secret": (
        {MAIN: "- debug: msg={{ pin }}", "group_vars/web/a.yml": "pin: secret:door"},
        "group_vars/web/a.yml:1: Ansible would use the text secret:door",
    ),
    "fact": (
        TEMPLATE | {"roles/web/templates/a.j2": "{{ hostvars['db'].ansible_eth0.ipv4 }}"},
        "roles/web/templates/a.j2:1: the fact ansible_eth0",
    ),
}


@pytest.mark.full_for(
    "run_once",
    "shared result",
    "synchronize",
    "prompt",
    "dependency",
    "handler",
    "includes",
    "included conditionally, and then always",
    "variable",
    "in a condition",
    "in a loop",
    "in a template",
    "delegation",
    "from a block",
)
@pytest.mark.parametrize("case", REFUSED)
def test_refusal_has_its_file_and_line(project, case):
    files, expected = REFUSED[case]
    project.write(files)
    (error,) = project.errors()
    assert error.startswith(expected)


ALLOWED = {
    "when": {MAIN: "- {ping: , run_once: true, when: clustered}"},
    "when of a block": {MAIN: f"- when: a\n  block:\n  {ONCE}"},
    "when of a role": {"play.yml": "- {hosts: all, roles: [{role: web, when: a}]}", MAIN: ONCE},
    "when of an include": {MAIN: "- {import_tasks: a.yml, when: a}", "roles/web/tasks/a.yml": ONCE},
    "never included": {MAIN: "[]", "roles/web/tasks/a.yml": ONCE},
    "chosen file": {MAIN: "- include_tasks: '{{ a }}.yml'", "roles/web/tasks/a.yml": ONCE},
    "tag never": {MAIN: "- {pause: , tags: [never, debug]}"},
    "loop that may be empty": {MAIN: "- {synchronize: , with_items: ['{{ folders }}']}"},
    "rescue": {MAIN: f"- block: []\n  rescue:\n  {ONCE}"},
    "after the end": {MAIN: f"- {{meta: end_host, when: a}}\n{ONCE}"},
    "unused handler": {"roles/web/handlers/main.yml": "- {name: a, ping: , run_once: true}"},
    "run_once for a test": {MAIN: "- {ansible.builtin.assert: {that: a}, run_once: true}"},
    "run_once overridden": {MAIN: "- {run_once: true, block: [{ping: , run_once: false}]}"},
    "localhost": {MAIN: "- {ping: , delegate_to: localhost, remote_user: me}"},
    "the machine itself": {MAIN: "- {ping: , delegate_to: lobby}"},
    "chosen delegate": {MAIN: "- {ping: , delegate_to: '{{ inventory_hostname }}'}"},
    "local delegate": {MAIN: "- {ping: , delegate_to: me}", "hosts": "me ansible_connection=local"},
    "timed pause": {MAIN: "- pause: seconds=1 prompt=Wait"},
    "the login": {MAIN: "- {ping: , remote_user: deploy}"},
    "ansible_user": {MAIN: "- {ping: , remote_user: root}", "hosts": "lobby ansible_user=deploy"},
    "play for others": {"play.yml": "- {hosts: 'all,!web', serial: 1, roles: [web]}", MAIN: ONCE},
    "play for some": {"play.yml": "- {hosts: 'web[0]', roles: [web]}", MAIN: ONCE},
    "role in Ansible's Python": {"play.yml": "- {hosts: all, roles: [acme.site.web]}"},
    "recursion": {MAIN: "- include_tasks: main.yml\n- include_role: {name: web}"},
    "invalid": {MAIN: "- {", "roles/web/defaults/main.yml": "a: &a [*a]"},
    "variable in a branch": TEMPLATE | {"roles/web/templates/a.j2": "{{ port if a else 1 }}"},
    "variable of a template": TEMPLATE
    | {"roles/web/templates/a.j2": "{% set port = 1 %}{{ port }}"},
    "variable of a loop": {
        MAIN: "- {debug: 'msg={{ port }}', loop: [1], loop_control: {loop_var: port}}"
    },
    "variable of the role": {MAIN: "- debug: msg={{ port }}", "roles/web/vars/main.yml": "port: 1"},
    "fact that is set": {MAIN: "- set_fact: port=1\n- debug: msg={{ port }}"},
    "unknown file": {MAIN: "- include_vars: '{{ item }}'\n- debug: msg={{ port }}"},
    "unsafe": {MAIN: "- debug: {msg: !unsafe '{{ port }}'}"},
    "unread secret": {MAIN: "- ping:", "group_vars/all.yml": "pin: secret:door"},
    "overridden secret": {MAIN: "- debug: msg={{ pin }}", "group_vars/all.yml": "pin: secret:door"}
    | {"host_vars/lobby.yml": "pin: 1"},
    "secret below Vault": {MAIN: "- debug: msg={{ pin }}", "group_vars/all.yml": "pin: secret:door"}
    | {"group_vars/web.yml": "$ANSIBLE_VAULT;1.1;AES256\n00"},
    "own fact": {MAIN: "- debug: msg={{ hostvars[inventory_hostname].ansible_eth0 }}"},
    "inventory variable": {MAIN: "- debug: msg={{ hostvars.db.ansible_host }}"},
}


@pytest.mark.parametrize("case", ALLOWED)
def test_what_may_be_correct_is_left_to_the_run(project, case):
    project.write(ALLOWED[case])
    assert project.errors() == []


def test_passed_variables_are_not_refused(project):
    project.write({MAIN: "- debug: msg={{ port ~ pin }}", "group_vars/all": "pin: secret:door"})
    assert len(project.errors()) == 2
    passed = {"roles": ["web"], "vars": {"port": 1, "pin": "{{ pin }}"}}
    assert project.errors(passed, ["vars"]) == []
    assert project.errors({"roles": ["web"], "vars": "{{ all }}"}, ["vars"]) == []
    assert project.errors({"roles": "{{ chosen }}"}, ["roles"]) == []


@pytest.mark.parametrize(
    "template",
    [
        "{% for h in groups['web'] %}{{ hostvars[h]['ansible_facts'].fqdn }}{% endfor %}",
        "{{ groups.web | map('extract', hostvars, ['ansible_default_ipv4', 'address']) }}",
        "{{ hostvars[groups.web[0]].ansible_hostname | default('') }}",
    ],
)
def test_facts_of_a_group_are_refused_once_it_has_another_member(project, template):
    project.write(TEMPLATE | {"roles/web/templates/a.j2": template, "hosts": ""})
    assert project.errors() == []
    (error,) = project.errors(name="cafe")
    assert "of another machine is unknown" in error


def test_each_machine_is_judged_by_its_own_plays(project):
    project.write({"play.yml": "- {hosts: db, roles: [web]}", MAIN: ONCE})
    assert project.errors() == []
    assert len(project.errors(name="store", groups=["db"])) == 1
    assert project.errors(name="cafe") == []


def test_task_file_and_single_module(project):
    project.write({"a=b.yml": ONCE})
    (error,) = project.errors({"tasks": str(project.folder / "a=b.yml")})
    assert error.startswith("a=b.yml:1: run_once")
    assert "there is no file" in project.errors({"tasks": str(project.folder / "b.yml")})[0]
    assert project.errors({"module": "synchronize"})[0].startswith("synchronize needs")
    assert project.errors({"module": "debug", "args": {"msg": "{{ port }}"}}) == []


def test_async_is_a_warning(project):
    project.write({MAIN: "- {command: a, async: 0}\n- {command: a, async: 60}"})
    result = project.validate()
    assert result.errors == ()
    assert [warning.line for warning in result.warnings] == [2]


def test_broken_ansible_cfg_is_one_error(project):
    project.write({"ansible.cfg": "roles_path"})
    (error,) = project.errors()
    assert "ansible.cfg" in error

"""Validation names our equivalent of an Ansible module or keyword."""

import re
from pathlib import Path

import pytest
import yaml

from preflight.project.playbook.ansible import KEYWORD_HINTS, MODULE_HINTS, VARIABLE_HINTS
from tests.support.site import Site, sh


@pytest.mark.parametrize("head", ["tasks:", "- hosts: all\n  tasks:"])
def test_each_module_gets_one_hint(tmp_path, head):
    expected = {
        "ansible.builtin.apt": "use 'system_package'",
        "template": "use 'file', as in {content_template: ",
        "win_shell": "use 'powershell'",
        "ansible.windows.win_service": "use 'service'",
        "community.windows.win_nssm": "has no equivalent",
    }
    site = Site(tmp_path)
    site.write("site.yml", head + "".join(f"\n  - {name}: {{}}" for name in expected))
    lines = site.run("validate", "site.yml", code=2).splitlines()
    for index, hint in enumerate(expected.values()):
        (line,) = (line for line in lines if f"/tasks/{index}" in line)
        assert hint in line


def test_manual_lists_every_name():
    page = (Path(__file__).parents[5] / "docs/start/ansible.md").read_text(encoding="utf-8")
    assert [name for name in MODULE_HINTS | KEYWORD_HINTS if f"`{name}`" not in page] == []


def snippets(hints):
    return re.findall(r"`([^`]+)`", " ".join(dict.fromkeys(hints.values())))


def test_hints_for_modules_and_keywords_give_valid_tasks(tmp_path):
    tasks = [yaml.safe_load(text) for text in snippets(MODULE_HINTS)]
    tasks += [sh("true") | yaml.safe_load(text) for text in snippets(KEYWORD_HINTS)]
    assert len(tasks) > 10
    site = Site(tmp_path)
    for source in ("player.asc", "player.list"):
        site.write(source, "")
    site.playbook(*tasks, vars={"films": {"day": 1}})
    site.run("validate", "site.yml", "--strict")


def test_hint_for_with_dict_gives_keys_and_values(tmp_path):
    (loop,) = snippets({"": KEYWORD_HINTS["with_dict"]})
    task = {"debug": {"msg": "{{ item[0] }} is {{ item[1] }}"}, **yaml.safe_load(loop)}
    site = Site(tmp_path)
    site.playbook(task, vars={"films": {"day": 1}})
    assert "day is 1" in site.apply()


def test_hints_for_variables_have_values(tmp_path):
    site = Site(tmp_path)
    site.playbook({"assert": {"that": [f"({it}) is defined" for it in snippets(VARIABLE_HINTS)]}})
    site.apply()


@pytest.mark.parametrize(
    ("task", "hint"),
    [
        ("system_package: {name: mpv}", "packages: [mpv"),
        ("file: {dest: a, content: b, validate: visudo -cf %s}", 'write [visudo, -cf, "%s"]'),
        ("shell: {cmd: a, unless: a | b}", "write each argument as an entry"),
        ("user: {name: a, groups: 'video, Power Users'}", "write [video, Power Users]"),
        ("user: {name: a, group: b}", "the primary group cannot be set"),
        ("user: {name: a, password_lock: true}", 'password_hash: "!"'),
        ("directory: {name: /a}", "did you mean 'path'"),
        ("shell: echo hi", "write {script: …}"),
        ("debug: msg=hi", "instead of key=value"),
        ("shell: {cmd: a}, args: {creates: /a}", "the module's own map"),
        ("pause: {seconds: 1}", "cmd: sleep"),
        ("meta: end_host", "give the remaining tasks a 'when'"),
        ("apt_repository: {repo: a}", "/etc/apt/sources.list.d"),
        ("ufw: {state: enabled}", "args: [--force, enable]"),
        ("shell: {cmd: reboot}, async: 1", "use the module 'reboot'"),
        ("debug: {msg: \"{{ lookup('file', 'a') }}\"}", "send a file with 'src'"),
        ("debug: {msg: '{{ 60 | random }}'}", "a change in every run"),
        ("debug: {msg: '{{ 1 | password_hash }}'}", "password: secret:NAME"),
        ("debug: {msg: '{{ 1 | version(2) }}'}", "write A is version"),
        ("mount: {path: a}", "has no equivalent"),
        ("shell: {cmd: a}, environment: {A: b}", "the param 'env'"),
        ("debug: {var: inventory_hostname}", "write `target.name`"),
    ],
)
def test_hint_keeps_the_meaning(tmp_path, task, hint):
    site = Site(tmp_path)
    site.write("site.yml", f"tasks: [{{{task}}}]")
    assert hint in site.run("validate", "site.yml", code=2)


def test_omit_is_reported_before_the_run(tmp_path):
    site = Site(tmp_path)
    site.playbook(sh("true", creates="{{ marker | default(omit) }}"))
    assert "omit is only defined in Ansible: write `''`" in site.run(
        "validate", "site.yml", "--strict", code=2
    )
    site.playbook(sh("true", creates="{{ marker | default('') }}"))
    site.apply()

"""A template outside a playbook names a secret, or gets a warning."""

import json

import pytest

from preflight.project.inventory.loader import find_project

CALL = "{{ secret('login') }}"


def load(folder, **config):
    (folder / "preflight.yml").write_text(json.dumps(config))
    return find_project(folder)


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("hosts.csv", f"name,password\nb,{CALL}\n"),
        ("hosts.ini", f'b ansible_password="{CALL}"\n'),
    ],
)
def test_a_secret_works_in_every_login(tmp_path, name, text):
    (tmp_path / name).write_text(text)
    host = {"name": "a", "private_key": CALL, "jump": {"address": "j", "password": CALL}}
    project = load(tmp_path, inventory={"hosts": [host], "hosts_file": name})
    a, b = project.hosts
    assert a.jump
    assert {a.private_key, a.jump[0].password, b.password} == {"secret:login"}
    assert project.warnings == []


@pytest.mark.parametrize(
    ("field", "text", "warnings"),
    [("password", "x{{y}}7", 0), ("password", "{{ login }}", 1), ("username", CALL, 1)],
)
def test_other_braces_stay_text(tmp_path, field, text, warnings):
    project = load(tmp_path, inventory={"hosts": [{"name": "a", field: text}]})
    assert getattr(project.hosts[0], field) == text
    assert [text in str(warning) for warning in project.warnings] == [False] * warnings


def test_a_command_may_have_templates_of_its_own(tmp_path):
    facts = {"a": "docker ps --format '{{ json . }}'", "b": "cat {{ vars.file }}"}
    project = load(tmp_path, facts=facts, watch={"heartbeat": "http://127.0.0.1/{{id}}"})
    assert [warning.pointer for warning in project.warnings] == ["/facts/b", "/watch/heartbeat"]

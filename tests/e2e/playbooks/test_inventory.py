"""The ``inventory`` commands: targets, their variables and the origin of each value."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.support.command import preflight

CONFIG = """\
inventory:
  vars: {color: green, size: 1}
  groups: {web: {vars: {color: red}}, db: {vars: {color: blue}}, none: {}}
  hosts:
    - {name: one, address: 10.0.0.1, groups: [web, db], username: me, jump: "gate,you@[::1]:24"}
    - {name: two, groups: [db, web], vars: {size: "{{ 1 }}", long: "%s"}}
"""


@pytest.fixture
def project(tmp_path: Path) -> Path:
    (tmp_path / "home" / ".ssh").mkdir(parents=True)
    (tmp_path / "home" / ".ssh" / "config").write_text(
        "Host gate\n  HostName 10.9.9.9\n  User jumper\nHost 10.0.0.1\n  Port 2200\n"
    )
    (tmp_path / "preflight.yml").write_text(CONFIG % ("x" * 100), encoding="utf-8")
    return tmp_path


def test_list_does_not_guess_a_port_set_in_ssh_config(project: Path) -> None:
    listed = json.loads(preflight(project, "inventory", "list", "--output", "json").out)
    assert [entry["port"] for entry in listed] == [None, None]
    assert [entry["groups"] for entry in listed] == [["web", "db"], ["db", "web"]]


def test_empty_inventory_is_an_error(project: Path) -> None:
    (project / "preflight.yml").write_text("inventory:\n", encoding="utf-8")
    result = preflight(project, "inventory", "list")
    assert (result.code, result.err) == (2, "the inventory in preflight.yml has no hosts\n")


def test_long_values_are_not_truncated_in_a_pipe(project: Path) -> None:
    assert "x" * 100 in preflight(project, "inventory", "show", "two").out


def test_show_includes_the_proxy_command(project: Path) -> None:
    (project / "home" / ".ssh" / "config").write_text("User x\nProxyCommand nc -w 1 %h %p\n")
    result = preflight(project, "inventory", "show", "two")
    assert result.out.startswith("two (ssh: ProxyCommand > x@two:22)\n")


def test_show_continues_after_an_invalid_route(project: Path) -> None:
    (project / "home" / ".ssh" / "config").write_text("AddressFamily inet5\n")
    result = preflight(project, "inventory", "show", "two")
    assert result.code == 0
    assert "is not a valid addressfamily" in result.err
    assert result.out.startswith("two (ssh)\n")
    assert "color" in result.out


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("three", "unknown target or group 'three'"),
        ("db", "'db' matches 2 targets: specify exactly one"),
    ],
)
def test_unknown_target_is_an_error(project: Path, name: str, expected: str) -> None:
    result = preflight(project, "inventory", "show", name)
    assert result.code == 2
    assert expected in result.err


@pytest.fixture
def grown(tmp_path: Path) -> Path:
    """A project with an Ansible inventory, whose variable files refer to a secret."""
    files = {
        "preflight.yml": "inventory: {hosts_file: hosts.ini, vars_dir: .}\n",
        "hosts.ini": "[lobby]\npc[1:2] ansible_connection=local platform=linux/amd64\n",
        "group_vars/lobby.yml": "page: map\ndoor: secret:door\n",
        "host_vars/pc2.yml": "page: film\n",
        "site.yml": "tasks:\n  - file: {dest: '{{ target.name }}.txt', content: '{{ page }}'}\n"
        "  - shell: {cmd: echo, args: ['{{ door }}'], creates: '{{ target.name }}.txt'}\n"
        "  - file: {dest: '{{ target.name }}.pin', content: '{{ door }}', mode: '0600'}\n",
    }
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
    assert preflight(tmp_path, "secret", "identity", "generate", "--out", "key.txt").code == 0
    encrypt = "secret", "encrypt", "door", "--from-stdin", "--identity", "key.txt"
    assert preflight(tmp_path, *encrypt, stdin="open-sesame").code == 0
    return tmp_path


def test_variable_files_reach_worker_processes_with_their_secrets(grown: Path) -> None:
    result = preflight(grown, "apply", "site.yml", "--processes", "2", "-v")
    assert result.code == 0, result.out + result.err
    names = "pc1.txt", "pc2.txt", "pc2.pin"
    assert [(grown / name).read_text() for name in names] == ["map", "film", "open-sesame"]
    assert "open-sesame" not in result.out + result.err


def test_validate_checks_the_secrets_of_variable_files(grown: Path) -> None:
    (grown / "host_vars/pc2.yml").write_text("db_password: hunter2-long\n")
    assert (
        "pc2.yml:1:14: at /db_password: looks like" in preflight(grown, "validate", "site.yml").err
    )
    (grown / "host_vars/pc2.yml").write_text("door: secret:missing\n")
    result = preflight(grown, "validate", "site.yml")
    assert (result.code, "missing" in result.err) == (2, True)


def test_show_never_prints_a_login_password(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").write_text("inventory: {hosts_file: hosts}")
    (tmp_path / "hosts").write_text("127.0.0.1 ansible_password=hunter2 page=map")
    result = preflight(tmp_path, "inventory", "show", "127.0.0.1")
    assert ("map" in result.out, "hunter2" in result.out + result.err) == (True, False)

"""Ansible inventories: connections, errors, and what is not carried over."""

from __future__ import annotations

from pathlib import Path

import pytest

from preflight.errors import ConfigError
from preflight.project.inventory.hosts import Jump, Platform
from preflight.project.inventory.loader import Project, find_project, merge_vars, select


def load(folder: Path, text: str, name: str = "hosts", extra: str = "") -> Project:
    (folder / name).write_text(text, encoding="utf-8")
    (folder / "preflight.yml").write_text(f"inventory:\n  hosts_file: {name}\n{extra}")
    return find_project(folder)


def warnings(project: Project) -> list[str]:
    return [f"{problem.line}: {problem.message}" for problem in project.warnings]


WINRM = "ansible_connection=winrm"


@pytest.mark.parametrize(
    ("variables", "expected"),
    [
        ("", {"transport": "ssh", "address": "pc", "port": 0}),
        ("ansible_connection=ansible.builtin.local", {"transport": "local"}),
        ("ansible_ssh_user=b ansible_user=a ansible_timeout=30", {"username": "b", "timeout": 30}),
        ("ansible_ssh_pass=1234", {"password": "1234"}),
        ("ansible_ssh_private_key_file=~/.ssh/k", {"private_key": "~/.ssh/k"}),
        ("ansible_host={{inventory_hostname}}.{{d}} d=invalid", {"address": "pc.invalid"}),
        ("ansible_password='{{ pw }}' pw=secret:door", {"password": "secret:door"}),
        ("ansible_host_key_checking=False", {"host_key_policy": "insecure"}),
        (
            "ansible_ssh_common_args='-J me@gate -oStrictHostKeyChecking=accept-new'",
            {"jump": (Jump(address="gate", username="me"),), "host_key_policy": "accept-new"},
        ),
        (
            """ansible_ssh_common_args='-o ProxyCommand="ssh -p 24 -W %h:%p -q gate"'""",
            {"jump": (Jump(address="gate", port=24),)},
        ),
        (WINRM, {"transport": "winrm", "https": True, "effective_port": 5986, "auth": "ntlm"}),
        (f"{WINRM} ansible_port=5985", {"https": False, "port": 5985}),
        (f"{WINRM} ansible_winrm_transport=CredSSP,ntlm", {"auth": "credssp"}),
        (f"{WINRM} ansible_winrm_server_cert_validation=ignore", {"host_key_policy": "insecure"}),
        ("ansible_connection=psrp ansible_psrp_protocol=http", {"effective_port": 5985}),
        (
            "platform=windows/amd64 mac_address=0a:00:00:00:00:01",
            {"platform": Platform(os="windows", arch="amd64"), "mac": "0a:00:00:00:00:01"},
        ),
    ],
)
def test_connection_variables(tmp_path: Path, variables: str, expected: dict[str, object]) -> None:
    project = load(tmp_path, f"pc {variables}\n")
    assert {name: getattr(project.hosts[0], name) for name in expected} == expected
    assert project.warnings == []


@pytest.mark.parametrize(
    ("line", "username"),
    [
        ("pi@127.0.0.1", "pi"),
        ("pi@127.0.0.1:2222", "pi"),
        ("pi@127.0.0.1 ansible_user=admin", "admin"),
        ("pi@old ansible_host=127.0.0.1", ""),
        ("pc ansible_host=anna@museum.test@127.0.0.1", "anna@museum.test"),
        ("pc ansible_host=pi@127.0.0.1 ansible_ssh_extra_args='-l admin'", "admin"),
    ],
)
def test_user_at_address_logs_in_as_ssh_would(tmp_path: Path, line: str, username: str) -> None:
    (host,) = load(tmp_path, f"{line}\n").hosts
    assert (host.address, host.username) == ("127.0.0.1", username)


def test_what_is_not_carried_over_is_named_once(tmp_path: Path) -> None:
    project = load(
        tmp_path,
        "pc[1:2] ansible_python_interpreter=python3 ansible_ssh_extra_args='-C'\n"
        "box[1:2] ansible_connection=docker\n"
        "far ansible_ssh_common_args='-o ProxyCommand=tunnel'\n"
        "[all:vars]\n"
        "ansible_become=true\n"
        "ansible_password={{ lookup('env', 'PW') }}\n"
        "title={% if a %}b{% endif %}\n"
        "page=map # for now\n"
        "colour='dark #2' # fine\n"
        "fine={{ target.groups }}\n",
    )
    assert [host.name for host in project.hosts] == ["pc1", "pc2"]
    expected = [
        "2: ansible_connection=docker is not supported, only ssh, winrm and local; left out: box1",
        "3: ProxyCommand in ansible_ssh_common_args is not supported: use ProxyJump; left out: far",
        "6: ansible_password is not carried over: a template here can only name another",
        "8: the value of page has a comment: move the comment to its own line",
    ]
    pairs = zip(warnings(project), expected, strict=True)
    assert [found[: len(start)] for found, start in pairs] == expected


def test_an_encrypted_value_never_falls_back_to_another(tmp_path: Path) -> None:
    project = load(
        tmp_path,
        "all:\n  vars: {pin: 1, mode: 0644, raw: !unsafe '{{ x }}'}\n  hosts:\n"
        "    pc:\n      pin: !vault |\n        $ANSIBLE_VAULT;1.1;AES256\n        3031\n",
    )
    variables = merge_vars(project, project.hosts[0], {}, ())
    del variables["preflight"]
    assert variables == {"mode": "0644", "raw": "{{ '{{' }} x }}"}


def test_preflight_yml_adds_hosts_groups_and_credentials(tmp_path: Path) -> None:
    extra = (
        "  groups: {site: {children: [lobby]}, lobby: {vars: {ansible_password: 'secret:pw'}}}\n"
        "  hosts: [{name: here, transport: local, groups: [lobby]}]\n"
    )
    project = load(tmp_path, "[lobby]\npc\n[lobby:vars]\npage=map\n", extra=extra)
    here, pc = select(project, ["site"])
    assert (pc.password, pc.groups, here.groups) == ("secret:pw", *[["site", "lobby"]] * 2)
    for host in (here, pc):
        assert merge_vars(project, host, {}, ()).keys() == {"page", "preflight"}


def test_variable_folders_are_read_only_on_request(tmp_path: Path) -> None:
    (tmp_path / "inventory/group_vars").mkdir(parents=True)
    (tmp_path / "inventory/group_vars/all.yml").write_text("page: map")
    project = load(tmp_path, "pc", "inventory/hosts")
    assert "page" not in merge_vars(project, project.hosts[0], {}, ())
    assert warnings(project) == [
        "2: group_vars and host_vars in 'inventory' are not read: add it to vars_dir"
    ]


def test_a_spreadsheet_can_have_any_other_extension(tmp_path: Path) -> None:
    assert load(tmp_path, "Name;floor\npc;1\n", "machines.txt").hosts[0].vars == {"floor": 1}
    assert load(tmp_path, "pc columns=id,name\n").hosts[0].vars == {"columns": "id,name"}


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("pc[3:1]", "hosts:1: 'pc[3:1]' has an empty range"),
        ("pc[01:100]", "ends differ in length"),
        ("pc[1:9:0]", "has an invalid range"),
        ("pc[a:9]", "has an invalid range"),
        ("pc[1-3]", "is not a host name"),
        ("host;address", "is not a host name"),
        ("pc[1:999999999][1:999999999]", "exceeds the limit of 100,000 hosts"),
        ("\npc note=two words", "hosts:2: expected name=value"),
        ("pc note='open", "a quote is not closed"),
        ("[my group]", "invalid section"),
        ("[a:var]", "unknown section type 'var'"),
        ("[lobby]\n[loby:vars]", "hosts:2: the group 'loby' is not defined"),
        ("[a:children]\npc1", "hosts:2: the group 'pc1' is not defined"),
        ("[a:children]\nb\n[b:children]\na", "a group contains itself: "),
        ("[a:children]\nall", "'all' contains every group"),
        ("pc[1:3]\n[all:vars]\nansible_port=ssh", "hosts:3: port: must be a port"),
        ("pc ansible_host='{{ ip }}'", "ansible_host is not carried over: ip is not defined"),
        ("pc ansible_host='{{ansible_host}}'", "ansible_host is not carried over"),
        ("pc ansible_host=127.0.0.1:22", "is not a plain address"),
        ("<<<<<<< a\npc\n=======\n>>>>>>> b\n", "unresolved Git merge conflict"),
        ("#!/bin/sh\ntouch ran", "a dynamic inventory is not run"),
        ("plugin: aws_ec2", "a dynamic inventory is not run"),
        ("all:\n  hosts:\n    - pc", "hosts:3:5: at /all/hosts: must be a map"),
        ("all:\n  host:\n    pc:", "unknown key 'host'"),
        ("$ANSIBLE_VAULT;1.1;AES256\n30", "is encrypted with Ansible Vault"),
    ],
)
def test_one_clear_error(tmp_path: Path, text: str, expected: str) -> None:
    with pytest.raises(ConfigError) as caught:
        load(tmp_path, text)
    assert [expected in str(problem) for problem in caught.value.problems] == [True]


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
@pytest.mark.parametrize("text", ["[a]\npc x=é\n", "a:\n  hosts:\n    pc: {x: é}\n"])
def test_files_saved_on_windows(tmp_path: Path, text: str, encoding: str) -> None:
    expected = load(tmp_path, text).hosts
    (tmp_path / "hosts").write_text(text, encoding=encoding, newline="\r\n")
    assert find_project(tmp_path).hosts == expected
    assert (expected[0].groups, expected[0].vars) == (["a"], {"x": "é"})


def test_unquoted_time_draws_a_warning(tmp_path: Path) -> None:
    (tmp_path / "group_vars").mkdir()
    (tmp_path / "group_vars/all.yml").write_text("a: '22:30'\nb: 08:30\nc: [12:34:56:12:34:56]\n")
    text = "all:\n  hosts:\n    pc: {closes: 22:30}\n"
    found = warnings(load(tmp_path, text, extra="  vars_dir: .\n"))
    assert [warning.partition(" are")[0] for warning in found] == ["3: digits with colons"] * 2


def test_a_value_that_is_cut_off_at_a_hash_causes_a_warning(tmp_path: Path) -> None:
    project = load(tmp_path, "a url=http://x/#/home n=1\nb url='http://x/#/home' n=1 # fine\n")
    assert warnings(project) == [
        "1: the # in the value of url starts a comment: put the value in quotes"
    ]

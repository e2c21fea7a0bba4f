from __future__ import annotations

from pathlib import Path
from textwrap import dedent
from typing import cast

import pytest

from preflight.errors import ConfigError
from preflight.project.inventory.hosts import LOCALHOST, Host, Jump
from preflight.project.inventory.loader import (
    Project,
    find_project,
    host_selector,
    merge_vars,
    select,
)
from preflight.project.settings import SecretFile, SecretsConfig

CONFIG = """\
project: signs
environment: prod
vars: {a: {x: 1, y: 2}}
inventory:
  vars: {a: {y: 3, z: 4}}
  groups: {web: {vars: {a: {z: 5}, g: web}}, db: {}, none: }
  hosts:
    - {name: h1, transport: local, groups: [web, db], vars: {a: {w: 9}}}
    - {name: h2, address: 10.0.0.2, groups: [web], username: op, timeout: 5s, jump: {address: j}}
    - {name: h3, transport: winrm, https: true}
"""


def project(tmp_path: Path, text: str) -> Project:
    (tmp_path / "preflight.yml").write_text(dedent(text), encoding="utf-8")
    return find_project(tmp_path)


def problems(tmp_path: Path, text: str) -> str:
    with pytest.raises(ConfigError) as caught:
        project(tmp_path, text)
    return str(caught.value).replace(f"{tmp_path}/", "")


def names(hosts: list[Host]) -> list[str]:
    return [host.name for host in hosts]


def test_omitted_host_fields_differ_from_explicit_ones(tmp_path: Path) -> None:
    first, second, third = project(tmp_path, CONFIG).hosts
    assert (first.transport, first.address, first.port, first.effective_port) == (
        "local",
        "localhost",
        0,
        0,
    )
    assert (second.transport, second.address, second.timeout) == ("ssh", "10.0.0.2", 5)
    assert (second.port, second.effective_port, second.names()["port"]) == (0, 22, 22)
    assert second.jump == (Jump(address="j"),)
    assert not second.host_key_policy
    assert (third.address, third.effective_port, third.timeout) == ("h3", 5986, 0)
    assert first.names()["name"] == "h1"


def test_secrets_section_may_be_empty(tmp_path: Path) -> None:
    text = "secrets: {identity: key.txt, entries: {db: {file: secrets/db.age, type: text}}}\n"
    actual = project(tmp_path, text).secrets
    assert (actual.identity, actual.recipients) == ("key.txt", None)
    assert actual.entries == {"db": SecretFile(file="secrets/db.age", type="text")}
    assert project(tmp_path, "secrets: {identity: key.txt, entries: }\n").secrets.entries is None
    assert project(tmp_path, "secrets:\n").secrets == SecretsConfig()
    assert "did you mean 'entries'" in problems(tmp_path, "secrets: {entrys: {}}")


HOPS = """\
inventory:
  hosts:
    - {{name: gate, address: 10.0.0.1, username: g, port: 2200, jump: outer.example}}
    - {{name: inner, address: 10.0.0.2}}
    - {{name: there, transport: local}}
    - {{name: x, jump: {route}}}
"""


@pytest.mark.parametrize(
    ("route", "hops"),
    [
        ("a.example", [("a.example", 0, "")]),
        ("me@a.example:2222", [("a.example", 2222, "me")]),
        ("'ssh://me@a.example:2222, ssh://b'", [("a.example", 2222, "me"), ("b", 0, "")]),
        ("'a, b:23,c@[fe80::1%eth0]:24'", [("a", 0, ""), ("b", 23, ""), ("fe80::1%eth0", 24, "c")]),
        ("[a, 'b,c']", [("a", 0, ""), ("b", 0, ""), ("c", 0, "")]),
        ("[{address: a, port: 22}, b]", [("a", 22, ""), ("b", 0, "")]),
        ("{address: gate}", [("gate", 0, "")]),  # a map never refers to another target
        ("'[::1]'", [("::1", 0, "")]),
        ("none", []),
        ("[]", []),
    ],
)
def test_jump_accepts_proxyjump_syntax(
    tmp_path: Path, route: str, hops: list[tuple[str, int, str]]
) -> None:
    jump = project(tmp_path, HOPS.format(route=route)).hosts[-1].jump
    assert jump is not None
    assert [(entry.address, entry.port, entry.username) for entry in jump] == hops
    assert all(isinstance(entry, Jump) for entry in jump)


def test_jump_host_inherits_the_named_targets_settings(tmp_path: Path) -> None:
    actual = project(tmp_path, HOPS.format(route="'root@gate:23, inner'")).hosts
    gate, inner, x = actual[0], actual[1], actual[3]
    assert gate.jump == (Jump(address="outer.example"),)
    assert x.jump is not None
    first, second = x.jump
    assert isinstance(first, Host)
    assert (first.name, first.username, first.port, first.jump) == ("gate", "root", 23, gate.jump)
    assert second is inner


def test_shared_jump_host_is_resolved_once(tmp_path: Path) -> None:
    hosts = "\n".join(f"    - {{name: h{n}, jump: gate}}" for n in range(50))
    text = f"inventory:\n  hosts:\n    - {{name: gate, jump: outer}}\n{hosts}\n"
    gate, *others = project(tmp_path, text).hosts
    assert all(entry.jump is not None and entry.jump[0] is gate for entry in others)


@pytest.mark.parametrize(
    ("route", "expected"),
    [
        (
            "'a b'",
            "at /inventory/hosts/3/jump: 'a b' is not a valid jump host: write [user@]host[:port]",
        ),
        ("[a, 'b:99999']", "at /inventory/hosts/3/jump/1: 'b:99999' is not a valid jump host"),
        (
            "'fe80::1'",
            "'fe80::1' is not a valid jump host: write "
            "[user@]host[:port], an IPv6 address in brackets",
        ),
        ("'a,,b'", "'' is not a valid jump host"),
        (
            "[{adress: a}]",
            "at /inventory/hosts/3/jump/0/adress: unknown key 'adress'; did you mean",
        ),
        ("{address: a, port: 0}", "at /inventory/hosts/3/jump/port: must be a port"),
        ("5", "at /inventory/hosts/3/jump: must be [user@]host[:port]"),
        ("there", "'there' cannot be a jump host: it uses local, not ssh"),
        ("x", "the jump route to 'x' forms a cycle"),
        ("'gate,x'", "the jump route to 'x' forms a cycle"),
    ],
)
def test_invalid_jump_is_reported_with_its_location(
    tmp_path: Path, route: str, expected: str
) -> None:
    actual = problems(tmp_path, HOPS.format(route=route))
    assert actual.startswith("preflight.yml:6:")
    assert expected in actual


def test_jump_cycle_is_reported_for_each_member(tmp_path: Path) -> None:
    text = """\
        inventory:
          hosts:
            - {name: a, jump: b}
            - {name: b, jump: c}
            - {name: c, jump: b}
            - {name: d, transport: winrm, jump: a}
        """
    message = problems(tmp_path, text)
    assert message.count("forms a cycle") == 2
    assert "'b' forms a cycle" in message
    assert "'c' forms a cycle" in message
    assert "'jump' needs the ssh transport, not winrm" in message


def test_empty_inventory_does_not_select_localhost(tmp_path: Path) -> None:
    with pytest.raises(ConfigError, match="has no hosts"):
        select(project(tmp_path, "inventory:\n  # hosts: []\n"), [])


@pytest.mark.parametrize("name", ["preflight.yaml", "Preflight.yml", "preflight.yml.txt"])
def test_misnamed_config_file_is_reported(tmp_path: Path, name: str) -> None:
    (tmp_path / "playbooks").mkdir()
    (tmp_path / name).touch()
    if not (tmp_path / "preflight.yml").exists():  # a Mac's disk takes Preflight.yml for that name
        message = f"{name}: this file name is not recognized: rename it"
        with pytest.raises(ConfigError, match=message):
            find_project(tmp_path / "playbooks")
    (tmp_path / "preflight.yml").touch()
    assert find_project(tmp_path / "playbooks").folder == tmp_path


def test_nearest_enclosing_project_is_found(tmp_path: Path) -> None:
    deep = tmp_path / "playbooks" / "web"
    deep.mkdir(parents=True)
    (tmp_path / "preflight.yml").write_text("project: outer\n", encoding="utf-8")
    playbook = deep / "site.yml"
    playbook.touch()
    assert find_project(playbook).folder == tmp_path.resolve()
    (tmp_path / "playbooks" / ".git").mkdir()
    (deep / "preflight.lock").touch()
    assert find_project(playbook).project == "outer"
    (tmp_path / "playbooks" / "preflight.yml").touch()
    actual = find_project(playbook)
    assert (actual.folder, actual.project) == ((tmp_path / "playbooks").resolve(), "")


def test_data_directory_belongs_to_the_enclosing_project(tmp_path: Path) -> None:
    run = tmp_path / ".preflight" / "runs" / "7f3a"
    run.mkdir(parents=True)
    (tmp_path / ".preflight" / "actions").mkdir()  # like the action cache in a home
    (tmp_path / "preflight.yml").touch()
    assert find_project(run / "command.yml").folder == tmp_path.resolve()


@pytest.mark.parametrize("text", ["", "# empty\n", "vars:\n"])
def test_empty_config_is_accepted(tmp_path: Path, text: str) -> None:
    actual = project(tmp_path, text)
    assert (actual.hosts, actual.vars) == ([], {})


def test_variables_are_merged_from_low_to_high(tmp_path: Path) -> None:
    actual = project(tmp_path, CONFIG)
    merged = merge_vars(
        actual, actual.hosts[0], {"a": {"q": 0}, "list": [1]}, ["b.c=v=w", "a.x=7", "list=t"]
    )
    assert merged == {
        "a": {"q": 0, "w": 9, "x": 7, "y": 3, "z": 5},
        "g": "web",
        "b": {"c": "v=w"},
        "list": "t",
        "preflight": {"project": "signs", "environment": "prod"},
    }
    assert actual.vars == {"a": {"x": 1, "y": 2}}


@pytest.mark.parametrize(
    ("old", "text", "new"),
    [
        (30, "40", 40),
        (30, "0.5", 0.5),
        (0.5, "2", 2),
        (30, "040", "040"),
        (1.9, "1.10", "1.10"),
        (30, "all", "all"),
        (30, "", ""),
        (False, "true", True),
        (True, "false", False),
        (True, "1", 1),
        (True, "maybe", "maybe"),
        ("30", "40", "40"),
        (None, "40", "40"),
        ({"w": 1}, "40", "40"),
    ],
)
def test_override_takes_the_type_of_the_replaced_value(old: object, text: str, new: object) -> None:
    playbook: dict[str, object] = {"a": {"w": old}}
    merged = merge_vars(Project(folder=Path()), LOCALHOST, playbook, [f"a.w={text}", "b.w=40"])
    assert (merged["a"], merged["b"]) == ({"w": new}, {"w": "40"})
    assert type(cast("dict[str, object]", merged["a"])["w"]) is type(new)


@pytest.mark.parametrize("text", ["key", "=v", "a..b=c", ".a=b"])
def test_malformed_override_gets_a_hint(text: str) -> None:
    with pytest.raises(ConfigError, match="write -e name=value"):
        merge_vars(Project(folder=Path()), LOCALHOST, {}, [text])


@pytest.mark.parametrize(
    ("selectors", "chosen"),
    [
        ([], ["h1", "h2", "h3"]),
        (["all"], ["h1", "h2", "h3"]),
        (["h2", "web"], ["h2", "h1"]),
        (["h2,h1", "h2"], ["h2", "h1"]),
        (["local"], ["localhost"]),
        (["LOCALHOST"], ["localhost"]),
    ],
)
def test_selection_keeps_order_and_drops_duplicates(
    tmp_path: Path, selectors: list[str], chosen: list[str]
) -> None:
    assert names(select(project(tmp_path, CONFIG), selectors)) == chosen


@pytest.mark.parametrize(
    ("selector", "expected"),
    [
        ("h9", "unknown target or group 'h9'"),
        ("wb", "did you mean 'web'"),
        ("none", "the group 'none' has no targets"),
        ("local,h1", "unknown target or group 'local'"),
    ],
)
def test_selector_without_matches_is_an_error(tmp_path: Path, selector: str, expected: str) -> None:
    with pytest.raises(ConfigError, match=expected):
        select(project(tmp_path, CONFIG), [selector])


@pytest.mark.parametrize("selectors", [[""], [" , "], ["", ""]])
def test_an_empty_selector_is_not_every_target(tmp_path: Path, selectors: list[str]) -> None:
    with pytest.raises(ConfigError, match="-t is empty"):
        select(project(tmp_path, CONFIG), selectors)


def test_localhost_is_the_only_target_without_an_inventory(tmp_path: Path) -> None:
    actual = find_project(tmp_path)
    assert select(actual, []) == [LOCALHOST]
    with pytest.raises(ConfigError, match=r"preflight\.yml was not found"):
        select(actual, ["h1"])


def test_all_config_problems_are_reported_together(tmp_path: Path) -> None:
    message = problems(
        tmp_path,
        """\
        proyect: x
        inventory:
          hosts:
            - {name: a, transport: telnet}
            - {port: 99999, timeout: soon}
        """,
    )
    assert message.splitlines() == [
        "preflight.yml:1:1: at /proyect: unknown key 'proyect'; did you mean 'project'?",
        "preflight.yml:4:28: at /inventory/hosts/0/transport: "
        "must be one of local, none, ssh, winrm, got 'telnet'",
        "preflight.yml:5:7: at /inventory/hosts/1: the key 'name' is missing",
        "preflight.yml:5:14: at /inventory/hosts/1/port: must be a port from 1 to 65535, got 99999",
        "preflight.yml:5:30: at /inventory/hosts/1/timeout: "
        "must be a duration such as 90s, 5m or 1h30m, got 'soon'",
    ]


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("hosts: [{name: a}]", "at /hosts: unknown key 'hosts': it belongs under 'inventory'"),
        ("hosts_file: a.csv", "unknown key 'hosts_file': it belongs under 'inventory'"),
        (
            "inventory: {groups: {web: {hosts: [a]}}}",
            "unknown key 'hosts': list the group under each host's 'groups' instead",
        ),
        ("inventory: {groups: {web: {floor: 1}}}", "unknown key 'floor': variables go under"),
        ("warnings: {ignore: [never_tag]}", "write a line 'NAME: ignore'"),
        ("warnings: [never_tag]", "write a line 'NAME: ignore'"),
        ("inventory: {hosts: [{name: a, host: b}]}", "did you mean 'address'?"),
        ("inventory: {hosts: [{name: a, timeout: 0s}]}", "must be a duration such as 90s"),
        ("inventory: {hosts: [{name: a, address: 'b:22'}]}", "'username' and 'port' separately"),
        ("inventory: {hosts: [{name: a, address: me@b}]}", "'username' and 'port' separately"),
        ("inventory: {hosts: [{name: a, address: 'http://b'}]}", "only the host name or IP"),
        ("inventory: {hosts: [{name: a, address: '{{ vars.b }}'}]}", "templates are not allowed"),
        ("inventory: {hosts: [{name: a, username: 'secret:db'}]}", "only 'password', 'private_"),
    ],
)
def test_common_mistakes_get_hints(tmp_path: Path, line: str, expected: str) -> None:
    assert expected in problems(tmp_path, line)


def test_a_password_that_is_a_number_is_not_shown(tmp_path: Path) -> None:
    message = problems(tmp_path, "inventory: {hosts: [{name: a, password: 1234}]}")
    assert message.endswith("must be a string, got a number; put it in quotes")


def test_kernel_architecture_names_are_accepted(tmp_path: Path) -> None:
    lines = [
        f"  - {{name: {arch}, platform: {{os: linux, arch: {arch}}}}}\n"
        for arch in ("amd64", "x86_64", "arm64", "aarch64")
    ]
    actual = project(tmp_path, "inventory:\n  hosts:\n" + "".join(lines)).hosts
    assert [host.platform and host.platform.arch for host in actual] == ["amd64"] * 2 + [
        "arm64"
    ] * 2


def test_ipv6_address_is_accepted(tmp_path: Path) -> None:
    actual = project(tmp_path, "inventory: {hosts: [{name: a, address: 'fe80::1%eth0'}]}")
    assert actual.hosts[0].address == "fe80::1%eth0"


def test_conflicting_names_and_groups_are_reported(tmp_path: Path) -> None:
    message = problems(
        tmp_path,
        """\
        inventory:
          groups: {web: {}}
          hosts:
            - {name: a/b}
            - {name: a, groups: [wbe]}
            - {name: a}
        """,
    )
    assert "4:14: at /inventory/hosts/0/name: 'a/b' must be a name without '/'" in message
    assert "group 'wbe' of 'a' is not defined; did you mean 'web'?" in message
    assert "target 'a' is already defined at line 5" in message


def test_a_group_wins_over_a_host_of_its_name(tmp_path: Path) -> None:
    hosts = "[{name: lobby, groups: [lobby]}, {name: b, groups: [%s]}]"
    text = f"inventory: {{groups: {{lobby: , other: }}, hosts: {hosts}}}"
    assert project(tmp_path, text % "other").warnings == []
    loaded = project(tmp_path, text % "lobby")
    assert names(select(loaded, ["lobby"])) == ["lobby", "b"]
    assert names(select(loaded, [host_selector(loaded, "lobby")])) == ["lobby"]
    assert "select the host with -t host:lobby" in str(loaded.warnings[0])


def test_a_file_name_as_the_inventory_is_pointed_to_hosts_file(tmp_path):
    with pytest.raises(ConfigError, match=r"must be a map: .*\{hosts_file: hosts\}"):
        project(tmp_path, "inventory: hosts\n")

"""Resolving routes and credentials without contacting anything."""

from __future__ import annotations

import asyncio
import getpass
import os
import socket
from pathlib import Path

import asyncssh
import pytest

from preflight.errors import TargetUnreachable
from preflight.project.inventory.hosts import Host, Jump
from preflight.targets.ssh.auth import DEFAULT_KEYS, Credentials, load_credentials
from preflight.targets.ssh.config_commands import ProxyCommand, renew_match_results
from preflight.targets.ssh.route import AuthConfig, find_route, route_to
from tests.support.processes import alive
from tests.support.waiting import eventually


@pytest.fixture(autouse=True)
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.delenv("SSH_AUTH_SOCK", raising=False)
    (tmp_path / ".ssh").mkdir()
    return tmp_path


def credentials_for(**fields: object) -> Credentials:
    return load_credentials(AuthConfig(**fields))  # pyright: ignore[reportArgumentType]  # its own fields


def write_key(path: Path, *, mode: int = 0o600) -> str:
    key = asyncssh.generate_private_key("ssh-ed25519")  # pyright: ignore[reportUnknownMemberType]  # asyncssh
    path.write_bytes(key.export_private_key())
    path.chmod(mode)
    return key.get_fingerprint()


def config(home: Path, text: str) -> None:
    (home / ".ssh" / "config").write_text(text, encoding="utf-8")


def test_defaults(home: Path) -> None:
    (endpoint,) = route_to(Host(name="web"))
    assert str(endpoint) == ":22"
    (endpoint,) = route_to(Host(name="web", address="web.example"))
    assert (endpoint.address, endpoint.port, endpoint.username) == (
        "web.example",
        22,
        getpass.getuser(),
    )
    assert (endpoint.policy, endpoint.timeout) == ("accept-new", 30.0)
    assert endpoint.known_hosts.path == home / ".ssh" / "known_hosts"
    credentials = load_credentials(endpoint.auth)
    assert (credentials.identities, credentials.agent, credentials.password) == ([], "", "")


def test_an_ipv6_address_is_written_in_brackets() -> None:
    assert str(route_to(Host(name="x", address="fe80::1", port=2200))[0]) == "[fe80::1]:2200"


def test_default_keys_are_offered_in_openssh_order_and_unusable_ones_are_not(home: Path) -> None:
    fingerprints = [write_key(home / ".ssh" / name) for name in ("id_ecdsa", "id_ed25519")]
    (home / ".ssh" / "id_rsa").write_text("no key", encoding="ascii")
    assert [key.get_fingerprint() for key in credentials_for().keys] == fingerprints
    assert DEFAULT_KEYS[0] == "id_rsa"


def test_default_keys_are_not_offered_beside_a_password_or_a_named_key(home: Path) -> None:
    write_key(home / ".ssh" / "id_ed25519")
    named = write_key(home / "named")
    assert credentials_for(password="p").keys == []
    assert [key.get_fingerprint() for key in credentials_for(private_key="~/named").keys] == [named]


def test_configured_key_disables_the_agent(home: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    write_key(home / "named")
    with socket.socket(socket.AF_UNIX) as agent:
        agent.bind(str(home / "agent"))
        monkeypatch.setenv("SSH_AUTH_SOCK", str(home / "agent"))
        assert credentials_for().agent == str(home / "agent")
        assert credentials_for(private_key=str(home / "named")).agent == ""
        assert credentials_for(agent="").agent == ""
    monkeypatch.setenv("SSH_AUTH_SOCK", str(home / "gone"))
    assert credentials_for().agent == ""


@pytest.mark.parametrize("problem", ["missing", "no key", "wrong mode"])
def test_unusable_key_is_named_in_the_error(home: Path, problem: str) -> None:
    path = home / "key"
    if problem == "no key":
        path.write_text("no key", encoding="ascii")
        path.chmod(0o600)
    elif problem == "wrong mode":
        write_key(path, mode=0o640)
    with pytest.raises(TargetUnreachable, match=str(path)):
        credentials_for(private_key=str(path))


def test_a_key_written_into_the_inventory_may_be_indented(home: Path) -> None:
    fingerprint = write_key(home / "key")
    text = "\n  " + (home / "key").read_text(encoding="ascii")
    assert credentials_for(private_key=text).keys[0].get_fingerprint() == fingerprint
    with pytest.raises(TargetUnreachable, match="private_key in the inventory"):
        credentials_for(private_key="-----BEGIN OPENSSH PRIVATE KEY-----\nnonsense\n")


def test_a_jump_host_is_first_and_inherits_nothing() -> None:
    jump = Jump(address="gate.example", username="j", password="jp", host_key_policy="strict")
    host = Host(name="x", address="in.example", port=2222, username="u", password="p", jump=(jump,))
    gate, endpoint = route_to(host)
    assert (str(gate), gate.username, gate.policy) == ("gate.example:22", "j", "strict")
    assert (str(endpoint), endpoint.username, endpoint.policy) == (
        "in.example:2222",
        "u",
        "accept-new",
    )
    assert (gate.auth.password, endpoint.auth.password) == ("jp", "p")


def test_ssh_config_fills_only_missing_fields(home: Path) -> None:
    fingerprint = write_key(home / "key")
    config(
        home,
        f"Host web\n  HostName 10.0.0.5\n  Port 2200\n  User conf\n  IdentityFile {home}/key\n"
        f"  UserKnownHostsFile {home}/kh\n  HostKeyAlias web-alias\n",
    )
    (endpoint,) = route_to(Host(name="web", address="web"))
    assert (str(endpoint), endpoint.username, endpoint.host_key_alias) == (
        "10.0.0.5:2200",
        "conf",
        "web-alias",
    )
    assert [key.get_fingerprint() for key in load_credentials(endpoint.auth).keys] == [fingerprint]
    assert endpoint.known_hosts.path == home / "kh"
    other = write_key(home / "other")
    host = Host(
        name="web",
        address="web",
        port=2300,
        username="inv",
        private_key=f"{home}/other",
        known_hosts_file=f"{home}/mine",
    )
    (endpoint,) = route_to(host)
    assert (str(endpoint), endpoint.username, endpoint.known_hosts.path) == (
        "10.0.0.5:2300",
        "inv",
        home / "mine",
    )
    assert [key.get_fingerprint() for key in load_credentials(endpoint.auth).keys] == [other]
    (endpoint,) = route_to(Host(name="web", address="web", ssh_config=False))
    assert (str(endpoint), endpoint.username) == ("web:22", getpass.getuser())


def test_only_the_first_hop_has_hops_of_its_own(home: Path) -> None:
    """As with ssh, later hops are reached from the previous one."""
    config(
        home,
        "Host in\n  ProxyJump a@one:2201,two\nHost one\n  ProxyJump zero\n"
        "Host two\n  HostName two.example\n  User b\n  ProxyJump never\n",
    )
    route = route_to(Host(name="in", address="in"))
    assert [str(endpoint) for endpoint in route] == [
        "zero:22",
        "one:2201",
        "two.example:22",
        "in:22",
    ]
    assert [endpoint.username for endpoint in route][:3] == [getpass.getuser(), "a", "b"]


def test_proxy_command_applies_without_jumps(home: Path) -> None:
    config(home, "Host in gate\n  ProxyCommand nc %h %p  # and on\n")
    (endpoint,) = route_to(Host(name="in", address="in"))
    assert endpoint.command == ProxyCommand("nc in 22  # and on", f"{home}/.ssh/config:2")
    gate, endpoint = route_to(Host(name="x", address="x", jump=(Jump(address="gate"),)))
    assert (gate.command is None, endpoint.command is None) == (False, True)
    for jump in ((), (Jump(address="other"), Jump(address="gate"))):
        route = route_to(Host(name="in", address="in", jump=jump))  # like ssh -J
        assert [endpoint.command for endpoint in route] == [None] * (1 + len(jump))


def test_no_command_is_run_for_a_file_that_others_can_write(home: Path) -> None:
    config(home, "ProxyCommand nc %h %p\n")
    (home / ".ssh" / "config").chmod(0o666)
    with pytest.raises(TargetUnreachable, match=r"other users can write to .*: chmod go-w "):
        route_to(Host(name="x", address="x"))


def test_inventory_jumps_override_ssh_config(home: Path) -> None:
    config(home, "Host in gate\n  ProxyJump conf\nHost gate\n  HostName gate.example\n")
    jump = Jump(address="gate")
    hop = Host(name="inv", address="inv.example", port=2200, username="i", ssh_config=False)
    addresses = [
        str(endpoint) for endpoint in route_to(Host(name="in", address="in", jump=(hop, jump)))
    ]
    assert addresses == ["inv.example:2200", "gate.example:22", "in:22"]
    addresses = [
        str(endpoint) for endpoint in route_to(Host(name="in", address="in", jump=(jump,)))
    ]
    assert addresses == ["conf:22", "gate.example:22", "in:22"]
    assert [str(endpoint) for endpoint in route_to(Host(name="in", address="in", jump=()))] == [
        "in:22"
    ]


def test_jump_naming_a_target_uses_its_fields(home: Path) -> None:
    gate = Host(
        name="gate",
        address="10.0.0.1",
        username="g",
        password="gp",
        host_key_policy="strict",
        known_hosts_file=f"{home}/gk",
        timeout=3.0,
        jump=(Jump(address="outer"),),
    )
    outer, endpoint, _ = route_to(Host(name="x", address="x", jump=(gate,)))
    assert (str(outer), outer.timeout) == ("outer:22", 30.0)
    assert (str(endpoint), endpoint.username, endpoint.policy, endpoint.timeout) == (
        "10.0.0.1:22",
        "g",
        "strict",
        3.0,
    )
    assert (endpoint.auth.password, endpoint.known_hosts.path) == ("gp", home / "gk")


def test_proxy_jump_cycle_is_an_error(home: Path) -> None:
    config(home, "Host a\n  ProxyJump b\nHost b\n  ProxyJump a\n")
    with pytest.raises(TargetUnreachable, match="cycle"):
        route_to(Host(name="a", address="a"))


async def test_match_exec_runs_once_for_all_targets(home: Path) -> None:
    config(home, f'Match exec "echo x >>{home}/asked"\n  User found\n')
    routes = await asyncio.gather(*(find_route(Host(name=item, address=item)) for item in "abc"))
    assert [endpoint.username for (endpoint,) in routes] == ["found"] * 3
    assert (home / "asked").read_text(encoding="ascii") == "x\n"


async def test_match_exec_runs_again_once_it_is_renewed(home: Path) -> None:
    config(home, f'Match exec "test -e {home}/vpn"\n  Port 2222\n')
    host = Host(name="a", address="a")
    assert (await find_route(host))[0].port == 22
    (home / "vpn").touch()
    renew_match_results()
    assert (await find_route(host))[0].port == 2222


async def test_cancel_kills_match_exec(home: Path) -> None:
    config(home, f'Match exec "echo $$ >{home}/pid; sleep 60"\n  User found\n')
    task = asyncio.create_task(find_route(Host(name="a", address="a")))
    await eventually(lambda: (home / "pid").exists() and (home / "pid").read_text())
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task
    assert not alive(int((home / "pid").read_text()))


def test_an_ssh_config_with_errors_is_an_error_and_can_be_switched_off(home: Path) -> None:
    config(home, "Host x\n  Port many\n")
    with pytest.raises(TargetUnreachable, match=r"can't be used: .*/\.ssh/config:2"):
        route_to(Host(name="x", address="x"))
    assert route_to(Host(name="x", address="x", ssh_config=False))
    assert os.environ["HOME"] == str(home)

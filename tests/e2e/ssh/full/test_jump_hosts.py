"""The expensive tests of ``../test_jump_hosts.py``."""

from __future__ import annotations

import json
import socket
from pathlib import Path

import msgspec
import pytest

from preflight.project.inventory.hosts import Host, Jump
from preflight.project.inventory.loader import find_project
from preflight.targets.ssh.route import route_to
from preflight.targets.ssh.target import SshTarget
from tests.e2e.ssh.test_jump_hosts import chain as chain
from tests.e2e.ssh.test_jump_hosts import config_of
from tests.e2e.ssh.test_jump_hosts import home as home
from tests.e2e.ssh.test_jump_hosts import pytestmark as pytestmark
from tests.support.ssh_fixtures import Servers, ssh_target
from tests.support.sshd import Sshd
from tests.support.tcp_proxy import proxy
from tests.support.unreachable import connect_error
from tests.support.waiting import eventually


@pytest.fixture
def known_hosts(chain: list[Sshd], folder: Path) -> Path:
    """Return a ``known_hosts`` file for all three servers."""
    path = folder / "known_hosts"
    path.write_text("".join(server.known_hosts().read_text() for server in chain), "ascii")
    return path


def logins(server: Sshd) -> int:
    return (server.folder / "sshd.log").read_bytes().count(b"Accepted publickey for")


def jump_to(server: Sshd, known_hosts: Path) -> Jump:
    return Jump(
        address=server.address,
        port=server.port,
        username=server.me,
        private_key=str(server.key_file),
        known_hosts_file=str(known_hosts),
        host_key_policy="strict",
    )


async def test_target_is_reached_through_several_jump_hosts(
    chain: list[Sshd], known_hosts: Path
) -> None:
    *hops, inner = chain
    jump = tuple(jump_to(server, known_hosts) for server in hops)
    before = [logins(server) for server in chain]
    async with ssh_target(inner, known_hosts_file=str(known_hosts), jump=jump) as target:
        assert (await target.exec("echo through")).text == "through\n"
    assert [logins(server) - count for server, count in zip(chain, before, strict=True)] == [1] * 3


async def test_jump_host_that_forbids_forwarding_says_so(servers: Servers) -> None:
    closed = servers.get("AllowTcpForwarding no")
    jump = (jump_to(closed, closed.known_hosts()),)
    message = await connect_error(ssh_target(servers.get(), jump=jump))
    assert "forbids forwarding" in message
    assert "AllowTcpForwarding" in message


async def test_error_names_the_host_behind_the_jump(
    request, chain: list[Sshd], known_hosts: Path
) -> None:
    first, second, inner = chain
    holder = socket.socket()  # reserves a port that refuses connections
    request.addfinalizer(holder.close)
    holder.bind(("127.0.0.1", 0))
    port = holder.getsockname()[1]
    jump = (jump_to(first, known_hosts),)
    message = await connect_error(
        ssh_target(inner, port=port, known_hosts_file=str(known_hosts), jump=jump)
    )
    assert message.startswith(f"connection to 127.0.0.1:{port} through the jump host")
    closed = msgspec.structs.replace(jump_to(second, known_hosts), port=port)
    message = await connect_error(
        ssh_target(inner, known_hosts_file=str(known_hosts), jump=(*jump, closed))
    )
    assert message.startswith(f"connection to 127.0.0.1:{port} through the jump host")


async def test_reconnects_after_a_jump_host_disconnects(
    chain: list[Sshd], known_hosts: Path
) -> None:
    first, _, inner = chain
    async with proxy(first.port) as line:
        hop = msgspec.structs.replace(
            jump_to(first, known_hosts), port=line.port, host_key_policy="insecure"
        )
        async with ssh_target(inner, known_hosts_file=str(known_hosts), jump=(hop,)) as target:
            for connections in (1, 2):
                assert (await target.exec("echo on")).text == "on\n"
                assert line.connections == connections
                line.cut()
                await eventually(lambda: not target._connections.is_open)


async def test_hops_may_be_targets_of_the_inventory(
    chain: list[Sshd], known_hosts: Path, folder: Path
) -> None:
    common = {
        "username": chain[0].me,
        "known_hosts_file": str(known_hosts),
        "host_key_policy": "strict",
        "address": "127.0.0.1",
        "ssh_config": False,
    }
    hosts = [
        {**common, "name": name, "port": server.port, "private_key": str(server.key_file)}
        for name, server in zip(("gate", "inner", "end"), chain, strict=True)
    ]
    hosts[1]["jump"] = "gate"
    hosts[2]["jump"] = "inner"
    (folder / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    before = [logins(server) for server in chain]
    async with SshTarget(find_project(folder).hosts[2]) as target:
        assert (await target.exec("echo through")).text == "through\n"
    assert [logins(server) - count for server, count in zip(chain, before, strict=True)] == [1] * 3


async def test_ssh_config_fills_in_missing_inventory_fields(chain: list[Sshd], home: Path) -> None:
    """Covers ``Host``, ``Match``, ``Include`` and a chain of jumps."""
    gate, middle, inner = chain
    (home / ".ssh" / "more").write_text(config_of(middle, "middle.example"), encoding="utf-8")
    (home / ".ssh" / "config").write_text(
        "Include more\n"
        + config_of(inner, "inner.example", "ProxyJump gate,middle.example")
        + config_of(gate, "gate")
        + f"Match host 127.0.0.1 user nobody\n  User wrong\nMatch all\n  User {inner.me}\n",
        encoding="utf-8",
    )
    before = [logins(server) for server in chain]
    host = Host(name="inner", address="inner.example", host_key_policy="strict")
    async with SshTarget(host) as target:
        assert (await target.exec("id -un")).text.strip() == inner.me
    assert [logins(server) - count for server, count in zip(chain, before, strict=True)] == [1] * 3
    without_config = msgspec.structs.replace(host, ssh_config=False)
    assert [str(endpoint) for endpoint in route_to(without_config)] == ["inner.example:22"]

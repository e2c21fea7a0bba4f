"""The expensive tests of ``../test_handshake.py``."""

from __future__ import annotations

import asyncio
import json
import re
import socket
import subprocess
import sys
import threading
from collections.abc import Generator
from contextlib import suppress
from pathlib import Path

import pytest

from preflight.project.inventory.loader import find_project
from preflight.system.asyncssh_adapter import asyncssh, ping
from preflight.targets import make_target
from preflight.targets.ssh import tcp as ssh_tcp
from preflight.targets.ssh.connection import Channel, ConnectionPool
from preflight.targets.ssh.route import route_to
from preflight.targets.ssh.target import SshTarget
from tests.e2e.ssh.test_handshake import pytestmark as pytestmark
from tests.e2e.ssh.test_handshake import slow_login as slow_login
from tests.e2e.ssh.test_handshake import unknown
from tests.support.ssh_fixtures import Servers, host_of, ssh_over, ssh_target
from tests.support.sshd import Sshd, accounts_skip_reason, sshd
from tests.support.tcp_proxy import proxy
from tests.support.unreachable import black_hole, connect_error, unreachable_target
from tests.support.waiting import TIMEOUT_S, default_timeout, eventually, yield_to_loop

needs_accounts = pytest.mark.skipif(
    bool(accounts_skip_reason()), reason=accounts_skip_reason() or "-"
)


@needs_accounts
async def test_dropped_connections_are_retried(servers: Servers, monkeypatch) -> None:
    """The server drops every third unauthenticated connection."""
    # The delays are random, so an unlucky target could use up the usual attempts.
    monkeypatch.setattr("preflight.targets.ssh.handshake._DROPPED_TRIES", 10)
    server = servers.isolated("MaxStartups 2:100:2")
    notices: list[str] = []
    async with default_timeout(), asyncio.TaskGroup() as group:

        async def connect() -> str:
            async with ssh_target(server) as target:
                notices.extend(target.notices)
                return (await target.exec("echo in")).text

        tasks = [group.create_task(connect()) for _ in range(20)]
    assert [task.result() for task in tasks] == ["in\n"] * 20
    assert set(notices) == {
        f"127.0.0.1:{server.port} dropped connections before the login, probably because of "
        "MaxStartups: retried with fewer at a time"
    }


async def test_slow_login_outlasts_keepalives(slow_login, monkeypatch):
    monkeypatch.setattr("preflight.targets.ssh.handshake.KEEPALIVE_S", 0.5)
    pool = ConnectionPool(route_to(host_of(slow_login, timeout=60.0)))
    async with default_timeout():
        connection = await pool.main()
        await Channel(print).open(connection, "true")
        assert connection.is_open
        await pool.close()


async def test_hanging_lookups_do_not_delay_others(
    servers: Servers, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """There are more lookups than a thread pool has threads."""
    server, getaddrinfo, end = servers.get(), socket.getaddrinfo, threading.Event()
    started = threading.Barrier(41)
    monkeypatch.setattr("preflight.targets.ssh.route.CONNECT_S", 300.0)

    def slow(address: str, *args: int, flags: int = 0, **rest: int) -> object:
        if address.endswith(".slow") and not flags:
            with suppress(threading.BrokenBarrierError):
                started.wait()
            end.wait()
            unknown()
        known = "127.0.0.1" if address == "known.name" and not flags else address
        return getaddrinfo(known, *args, flags=flags, **rest)

    monkeypatch.setattr(socket, "getaddrinfo", slow)
    try:
        async with default_timeout(), asyncio.TaskGroup() as group:
            lost = [
                group.create_task(
                    connect_error(
                        unreachable_target(folder, 22, address=f"{task}.slow", timeout=300.0)
                    )
                )
                for task in range(40)
            ]
            await asyncio.to_thread(started.wait, TIMEOUT_S)
            target = ssh_target(server, address="known.name", host_key_policy="insecure")
            async with target:
                await target.exec("true")
            for task in lost:
                assert task.cancel(), "it finished before the reachable target"
        message = await connect_error(unreachable_target(folder, 22, address="a.slow", timeout=1.0))
        assert message == "the name a.slow was not resolved within 1 s"
    finally:
        end.set()
        started.abort()


async def test_unresponsive_address_falls_back_to_the_next(
    servers: Servers, monkeypatch: pytest.MonkeyPatch
) -> None:
    """This happens when a name has an IPv6 address but only IPv4 works."""
    server, getaddrinfo = servers.get(), socket.getaddrinfo
    with black_hole() as hole:

        def both(address: str, port: int, *args: int, flags: int = 0, **rest: int) -> object:
            if address != "two.ways":
                return getaddrinfo(address, port, *args, flags=flags, **rest)
            if flags:
                raise socket.gaierror
            return [
                info
                for candidate in (hole, server.port)
                for info in getaddrinfo("127.0.0.1", candidate, *args, **rest)
            ]

        monkeypatch.setattr(socket, "getaddrinfo", both)
        target = ssh_target(server, address="two.ways", host_key_policy="insecure")
        async with target:
            assert (await target.exec("echo in")).text == "in\n"


async def test_machines_that_do_not_answer_delay_no_others(
    servers: Servers, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """They start first and outnumber the handshake slots."""
    monkeypatch.setattr("preflight.targets.ssh.route.CONNECT_S", 300.0)
    server = servers.get()
    with black_hole() as port:
        async with default_timeout(), asyncio.TaskGroup() as group:
            holes = [
                group.create_task(connect_error(unreachable_target(folder, port, timeout=300.0)))
                for _ in range(2 * ssh_tcp.MAX_HANDSHAKES)
            ]
            await yield_to_loop()
            async with ssh_target(server) as target:
                await target.exec("true")
            for hole in holes:
                assert hole.cancel(), "it finished before the reachable target"


@pytest.fixture
def ipv6() -> Generator[Sshd]:
    try:
        with socket.socket(socket.AF_INET6) as probe:
            probe.bind(("::1", 0))
    except OSError:
        pytest.skip("no IPv6 on loopback here")
    with sshd("ListenAddress ::1") as server:
        yield server


async def test_connects_over_ipv6(ipv6: Sshd) -> None:
    ipv6.address = "::1"
    async with ssh_target(ipv6) as target:
        assert (await target.exec("echo $SSH_CONNECTION")).text.startswith("::1 ")


async def test_a_hop_may_have_an_ipv6_address(
    servers: Servers, ipv6: Sshd, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The jump host is a string in the inventory, completed by ssh_config."""
    server = servers.get()
    monkeypatch.setenv("HOME", str(folder))
    (folder / ".ssh").mkdir()
    (folder / ".ssh" / "config").write_text(f"IdentityFile {ipv6.key_file}\n", encoding="utf-8")
    transport = f"{ipv6.me}@[::1]:{ipv6.port}"
    hosts = [{"name": "inner", "jump": transport}]
    (folder / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    jump = find_project(folder).hosts[0].jump
    async with ssh_target(server, ssh_config=True, jump=jump) as target:
        assert (await target.exec("echo through")).text == "through\n"


async def test_make_target_returns_an_ssh_target(servers: Servers) -> None:
    target = make_target(host_of(servers.get()))
    assert isinstance(target, SshTarget)
    async with target:
        assert target.info.runtime_kind == "posix-shell"


async def test_login_output_is_ignored(servers: Servers) -> None:
    server = servers.isolated("ClientAliveInterval 98")
    noise = "echo hello; echo hello >&2; printf 'uid=1\\nname=evil\\n'\n"
    (server.home("free") / ".bashrc").write_text(noise, encoding="ascii")
    try:
        async with ssh_target(server, "free") as target:
            assert target.info.name not in ("", "evil")
            result = await target.exec("echo out; echo err >&2")
            assert (result.stdout, result.stderr) == (b"out\n", b"err\n")
            await target.put_file(str(server.home("free") / "big"), b"x" * 300_000)
            assert await target.get_file(str(server.home("free") / "big")) == b"x" * 300_000
    finally:
        (server.home("free") / ".bashrc").unlink()


async def test_asyncssh_runs_unpatched_with_its_default_algorithms_and_gcm_first(servers):
    server = servers.get("LogLevel DEBUG3")
    log = server.folder / "sshd.log"
    async with ssh_target(server) as target:
        connection = (await target._connections.main()).ssh
        assert not [
            name for name in vars(connection) if callable(getattr(type(connection), name, None))
        ]
    await eventually(
        lambda: "SSH2_MSG_IGNORE" in log.read_text()
    )  # the countermeasure for CBC ciphers
    options = {"username": server.me, "client_keys": [server.key_file], "config": None}
    async with asyncssh.connect(server.address, server.port, known_hosts=None, **options):
        pass
    proposals = log.read_text().split("peer client KEXINIT proposal")[-2:]
    for field in ("KEX algorithms", "ciphers ctos", "MACs ctos"):
        ours, plain = (re.search(rf"{field}: (\S*)", text)[1].split(",") for text in proposals)
        assert ours == sorted(plain, key=lambda name: "-gcm@" not in name)


async def test_ping_waits_for_the_server(servers):
    server = servers.get()
    async with default_timeout(), proxy(server.port) as line, ssh_over(line, server) as target:
        line.freeze()
        pinging = asyncio.create_task(ping((await target._connections.main()).ssh))
        await yield_to_loop(100)
        assert not pinging.done()
        line.thaw()
        await pinging


def test_importing_targets_does_not_load_asyncssh() -> None:
    code = "import sys, preflight.targets; sys.exit('asyncssh' in sys.modules)"
    assert subprocess.run([sys.executable, "-c", code], check=False).returncode == 0

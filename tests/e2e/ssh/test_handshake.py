"""Connecting to a server, and the error for each step that can fail."""

from __future__ import annotations

import asyncio
import json
import re
import socket
from pathlib import Path

import msgspec
import pytest

from preflight.errors import TargetOfflineError, TargetUnreachable
from preflight.project.inventory.hosts import Host
from preflight.system.asyncssh_adapter import asyncssh
from preflight.targets import make_target
from preflight.targets.ssh import tcp as ssh_tcp
from preflight.targets.ssh.connection import Channel, ConnectionPool
from preflight.targets.ssh.route import route_to
from tests.support.command import preflight
from tests.support.ssh_fixtures import Servers, host_of, ssh_target
from tests.support.sshd import new_key, sshd_skip_reason
from tests.support.tcp_proxy import proxy
from tests.support.unreachable import (
    black_hole,
    connect_error,
    fake_server,
    stalled_server,
    unreachable_target,
)
from tests.support.waiting import TIMEOUT_S, default_timeout, yield_to_loop

pytestmark = pytest.mark.skipif(bool(sshd_skip_reason()), reason=sshd_skip_reason() or "-")


async def test_refused_port_is_reported(folder: Path) -> None:
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        port = closed.getsockname()[1]
        message = await connect_error(unreachable_target(folder, port))
    assert message == (
        f"connection refused by 127.0.0.1:{port}: check the port, and that sshd is running"
    )


async def test_unanswered_syn_times_out(folder: Path) -> None:
    with black_hole() as port:
        message = await connect_error(unreachable_target(folder, port, timeout=0.5))
    assert message == f"connection to 127.0.0.1:{port} timed out after 0.5 s"
    assert ssh_tcp.CONNECT_S == 10


async def test_missing_banner_is_reported(folder: Path) -> None:
    async with stalled_server(301) as port:
        message = await connect_error(unreachable_target(folder, port, timeout=300.0))
    assert message == f"no SSH banner from 127.0.0.1:{port} within 300 s"


@pytest.mark.parametrize(
    ("timeout", "late_banner", "expected"),
    [
        (30.0, b"", "within 10 s"),
        (300.0, b"SSH-1.5-slow\r\n", "Unsupported SSH version"),  # fails as soon as it is read
    ],
)
async def test_long_timeout_extends_the_wait_for_the_banner(folder, timeout, late_banner, expected):
    async with stalled_server(11, late_banner=late_banner) as port:
        message = await connect_error(unreachable_target(folder, port, timeout=timeout))
    assert message.endswith(expected)


async def test_stalled_key_exchange_is_reported(folder: Path) -> None:
    async with stalled_server(31, banner=b"SSH-2.0-OpenSSH_9.2\r\n") as port:
        message = await connect_error(unreachable_target(folder, port))
    assert message == f"key exchange with 127.0.0.1:{port} did not finish within 30 s"


@pytest.mark.parametrize(
    ("greeting", "message"),
    [
        ("HTTP/1.1 400 Bad Request\r\n\r\n", "; it sent 'HTTP/1.1 400 Bad Request'"),
        (
            "Not allowed at this time\r\n",
            r"; it sent 'Not .* time': it is busy, or is blocking .*\)",
        ),
        ("\x16\x03\x01", ""),
        ("", ""),
    ],
)
async def test_greeting_of_a_server_that_hangs_up_is_quoted(
    folder: Path, monkeypatch: pytest.MonkeyPatch, greeting: str, message: str
) -> None:
    monkeypatch.setattr("preflight.targets.ssh.handshake._DROPPED_WAIT_S", (0.0, 0.01))

    def hang_up(_reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(greeting.encode("ascii"))
        writer.close()

    async with fake_server(hang_up) as port:
        error = await connect_error(unreachable_target(folder, port, timeout=TIMEOUT_S))
    dropped = rf"127.0.0.1:{port}: the server closed the connection \(banner\), 4 times{message}"
    assert re.fullmatch(dropped, error)


def unknown(*_: object, **__: object) -> object:
    """Fail like a lookup of an unknown name, without asking a name server."""
    raise socket.gaierror(socket.EAI_NONAME, "Name or service not known")


async def test_unknown_name_is_reported(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(socket, "getaddrinfo", unknown)
    target = unreachable_target(folder, 22, address="no-such-name.invalid")
    assert "no-such-name.invalid can't be resolved" in await connect_error(target)


async def test_invalid_name_is_reported(folder: Path) -> None:
    message = await connect_error(unreachable_target(folder, 22, address="kiosk..local"))
    assert message == "'kiosk..local' is not a valid host name: a label is empty or too long"


async def test_concurrent_handshakes_are_limited(
    folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(ssh_tcp, "_SLOT_S", 30.0)  # stalled handshakes keep their slots
    connected: list[asyncio.StreamWriter] = []
    full = asyncio.Event()

    def count(_reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        connected.append(writer)
        if len(connected) == ssh_tcp.MAX_HANDSHAKES:
            full.set()

    async with (
        fake_server(count) as port,
        default_timeout(),
        asyncio.TaskGroup() as group,
    ):
        started = [
            group.create_task(connect_error(unreachable_target(folder, port, timeout=300.0)))
            for _ in range(3 * ssh_tcp.MAX_HANDSHAKES)
        ]
        await full.wait()
        await yield_to_loop(1000)  # time for the others to connect
        assert len(connected) == ssh_tcp.MAX_HANDSHAKES
        for task in started:
            task.cancel()


async def test_strict_policy_refuses_an_unknown_host_before_authentication(
    servers: Servers, folder: Path
) -> None:
    server = servers.get("ClientAliveInterval 82")  # a dedicated server, with its own log
    log = server.folder / "sshd.log"
    before = len(log.read_bytes())
    empty = folder / "known_hosts"
    message = await connect_error(ssh_target(server, known_hosts_file=str(empty)))
    assert f"the host key of [127.0.0.1]:{server.port} is unknown" in message
    assert server.host_key.get_fingerprint() in message
    assert not empty.exists()
    assert b"user" not in log.read_bytes()[before:].lower()


async def test_a_changed_key_is_refused_even_when_new_ones_are_not(
    servers: Servers, folder: Path
) -> None:
    server = servers.get()
    known = folder / "known_hosts"
    other = new_key(folder / "other").export_public_key().decode().split()
    lines = ["# mine", f"other.example {' '.join(other[:2])}"]
    lines.append(f"[127.0.0.1]:{server.port} {' '.join(other[:2])}")
    known.write_text("\n".join(lines) + "\n", encoding="ascii")
    for policy in ("accept-new", "strict"):
        target = ssh_target(server, known_hosts_file=str(known), host_key_policy=policy)
        message = await connect_error(target)
        assert f"the host key of [127.0.0.1]:{server.port} has changed" in message
        assert f"{known}:3" in message
        assert server.host_key.get_fingerprint() in message
    async with ssh_target(
        server, known_hosts_file=str(known), host_key_policy="insecure"
    ) as target:
        assert [notice for notice in target.notices if "insecure" in str(notice)]


def test_new_key_is_reported_although_the_login_fails(servers: Servers, folder: Path) -> None:
    server = servers.get()
    host = {"name": "there", "address": server.address, "port": server.port, "username": "typo"}
    host |= {"private_key": str(server.key_file), "known_hosts_file": str(folder / "known_hosts")}
    (folder / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": [host]}}))
    done = preflight(folder, "exec", "-v", "-t", "there", "--", "true")
    assert done.code == 1
    assert "is new, and was saved" in done.out + done.err


async def test_new_key_is_saved_once(servers: Servers, folder: Path) -> None:
    server = servers.get()
    known = folder / "new" / "known_hosts"
    for notices in (1, 0):
        target = ssh_target(server, known_hosts_file=str(known), host_key_policy="accept-new")
        async with target:
            assert len(target.notices) == notices
    assert known.read_text(encoding="ascii").startswith(f"[127.0.0.1]:{server.port} ssh-ed25519 ")
    assert len(known.read_text(encoding="ascii").splitlines()) == 1
    assert known.stat().st_mode & 0o777 == 0o600
    assert known.parent.stat().st_mode & 0o777 == 0o700


async def test_host_key_algorithms_can_be_chosen(servers: Servers, folder: Path) -> None:
    server = servers.get()
    async with ssh_target(server, host_key_algorithms=["ssh-ed25519"]) as target:
        assert (await target.exec("echo in")).text == "in\n"
    message = await connect_error(ssh_target(server, host_key_algorithms=["rsa-sha2-512"]))
    assert "key exchange" in message
    assert "algorithm" in message  # from asyncssh, or inferred if the server hangs up first
    message = await connect_error(
        unreachable_target(folder, 1, host_key_algorithms=["ssh-nonsense"])
    )
    assert message.startswith("127.0.0.1:1: host_key_algorithms: ")
    assert "ssh-nonsense" in message


@pytest.fixture
def slow_login(servers, monkeypatch):
    """Return a server that stalls for two seconds after authentication, as pam_systemd can."""
    server = servers.isolated("UsePAM yes", "ClientAliveInterval 81")
    (server.folder / "etc/pam.d/sshd").write_text(
        "auth required pam_permit.so\naccount required pam_permit.so\n"
        "session required pam_exec.so type=open_session /bin/sleep 2\n"
    )
    monkeypatch.setattr("preflight.targets.ssh.connection._MIN_OPEN_S", 0.1)
    return server


@pytest.mark.parametrize(
    ("fault", "expected"),
    [
        ("freeze", r"started no session within 0.1 s: .* raise the host's timeout"),
        ("cut", r"the connection was lost: \S+"),
    ],
)
async def test_failure_to_start_a_session_has_a_reason(slow_login, fault, expected):
    async with default_timeout(), proxy(slow_login.port) as line:
        pool = ConnectionPool(
            route_to(host_of(slow_login, port=line.port, host_key_policy="insecure"))
        )
        connection = await pool.main()
        if fault == "freeze":
            connection.endpoint = msgspec.structs.replace(connection.endpoint, timeout=0.1)
        getattr(line, fault)()
        with pytest.raises(TargetUnreachable, match=expected):
            await Channel(print).open(connection, "true")
        await pool.close()


async def test_account_without_a_shell_is_a_target_error(servers: Servers) -> None:
    server = servers.get("ForceCommand echo go away")
    with pytest.raises(Exception, match=r"did not start /bin/sh: go away") as caught:
        await ssh_target(server).__aenter__()
    assert caught.typename == "TargetError"


async def test_server_that_greets_and_hangs_up_counts_as_offline(folder, monkeypatch) -> None:
    """A machine that is starting does this, and --wait-for-targets must keep trying."""
    monkeypatch.setattr("preflight.targets.ssh.handshake._DROPPED_WAIT_S", (0.0, 0.01))

    def greet(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(b"SSH-2.0-OpenSSH_9.2\r\n")
        key_exchange = asyncio.ensure_future(reader.readuntil(b"ssh-ed25519"))
        key_exchange.add_done_callback(lambda _: writer.close())

    async with fake_server(greet) as port:
        with pytest.raises(TargetOfflineError, match=r"\(key exchange\); it may be starting"):
            await unreachable_target(folder, port).__aenter__()


@pytest.mark.parametrize("drops_at", ["key", "password"])
async def test_a_dropped_login_is_offline_unless_it_may_have_been_refused(tmp_path, drops_at):
    class Dropping(asyncssh.SSHServer):
        def connection_made(self, conn):
            self.connection = conn

        def public_key_auth_supported(self):
            return drops_at == "key"

        def password_auth_supported(self):
            return True

        def validate_public_key(self, *_):
            self.connection.abort()
            return False

        validate_password = validate_public_key

    key = new_key(tmp_path / "key")
    async with asyncssh.listen(
        "127.0.0.1", 0, server_factory=Dropping, server_host_keys=[key]
    ) as server:
        port, known = server.get_port(), tmp_path / "known"
        known.write_text(f"[127.0.0.1]:{port} {key.export_public_key().decode()}")
        host = Host(
            name="a",
            address="127.0.0.1",
            port=port,
            password="stored",
            private_key=str(tmp_path / "key"),
            known_hosts_file=str(known),
            ssh_config=False,
        )
        with pytest.raises(TargetUnreachable, match="during authentication") as raised:
            await make_target(host).__aenter__()
    assert isinstance(raised.value, TargetOfflineError) == (drops_at == "key")

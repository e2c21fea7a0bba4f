"""Each use of asyncssh's undocumented API works against OpenSSH."""

import asyncio
import subprocess

import pytest

from preflight.system.asyncssh_adapter import (
    asyncssh,
    authority_of,
    inspect_host_key,
    ping,
    send_window,
)
from tests.support.ssh_fixtures import servers as servers
from tests.support.ssh_fixtures import ssh_target
from tests.support.sshd import new_key, sshd
from tests.support.tcp_proxy import proxy
from tests.support.waiting import default_timeout


def connect(server, **options):
    defaults = {"port": server.port, "client_keys": [server.key_file], "known_hosts": None}
    return asyncssh.connect(
        server.address, username=server.me, config=None, agent_path=None, **(defaults | options)
    )


def inspecting_client(inspect):
    class Client(asyncssh.SSHClient):
        def connection_made(self, conn):
            inspect_host_key(conn, inspect)

    return Client


async def test_host_key_is_inspected_and_still_validated(servers):
    server, seen = servers.get(), []
    client = inspecting_client(seen.append)
    async with connect(server, client_factory=client, known_hosts=str(server.known_hosts())):
        assert seen == [server.host_key.public_data]
    other_key = asyncssh.generate_private_key("ssh-ed25519").convert_to_public()
    with pytest.raises(asyncssh.HostKeyNotVerifiable):
        await connect(server, client_factory=client, known_hosts=([other_key], [], []))


async def test_inspection_can_refuse_a_host_key(servers):
    def refuse(_key):
        raise asyncssh.HostKeyNotVerifiable("it is revoked")

    with pytest.raises(asyncssh.HostKeyNotVerifiable, match="it is revoked"):
        await connect(servers.get(), client_factory=inspecting_client(refuse))


def test_authority_is_the_key_that_ssh_keygen_signed_with(tmp_path):
    authority = new_key(tmp_path / "authority")
    new_key(tmp_path / "host").write_public_key(tmp_path / "host.pub")
    sign = ["ssh-keygen", "-q", "-s", "authority", "-h", "-I", "lobby", "host.pub"]
    subprocess.run(sign, cwd=tmp_path, check=True)
    certificate = asyncssh.read_certificate(tmp_path / "host-cert.pub")
    assert authority_of(certificate).public_data == authority.public_data


async def test_ping_waits_for_the_reply_of_the_server(servers):
    server = servers.get()
    async with proxy(server.port) as line, connect(server, port=line.port) as connection:
        line.hold_replies()
        pinging = asyncio.create_task(ping(connection))
        finished, _ = await asyncio.wait([pinging], timeout=0.05)
        assert not finished
        line.thaw()
        async with default_timeout():
            await pinging


async def test_send_window_shrinks_by_the_bytes_that_are_sent(servers):
    server = servers.get()
    async with connect(server) as connection:
        channel, _ = await connection.create_connection(
            asyncssh.SSHTCPSession, server.address, server.port
        )
        whole_window = send_window(channel)
        channel.write(b"x" * 1000)
        assert send_window(channel) == whole_window - 1000


@pytest.mark.parametrize("algorithm", ["rsa-sha2-512", "ssh-rsa"])
async def test_rsa_key_signs_with_sha512_unless_the_server_is_old(algorithm, tmp_path, monkeypatch):
    key = asyncssh.generate_private_key("ssh-rsa", key_size=2048)
    (tmp_path / "rsa").write_bytes(key.export_private_key())
    (tmp_path / "rsa").chmod(0o600)
    if algorithm == "ssh-rsa":  # OpenSSH then lists no algorithms, like an old server
        monkeypatch.setattr(asyncssh.SSHClientConnection, "_get_extra_kex_algs", lambda _: [])
    with sshd(f"PubkeyAcceptedAlgorithms {algorithm}") as server:
        (server.folder / "authorized_keys").write_bytes(key.export_public_key())
        async with ssh_target(server, private_key=str(tmp_path / "rsa")) as target:
            assert (await target.exec("echo in")).text == "in\n"

"""Authentication of accounts and hosts: keys, agents, passwords and certificates."""

from __future__ import annotations

import asyncio
import base64
import socket
import subprocess
import time
from collections.abc import Generator
from pathlib import Path

import asyncssh
import pytest

from preflight.project.inventory.hosts import Host
from preflight.targets.ssh import auth
from preflight.targets.ssh.route import AuthConfig
from preflight.targets.ssh.target import SshTarget
from tests.support.ssh_fixtures import Servers, ssh_target
from tests.support.ssh_keys import add_key, encrypt, running_agent, sign
from tests.support.sshd import PASSWORD, Sshd, accounts_skip_reason, new_key, sshd, sshd_skip_reason
from tests.support.tools import needs_program
from tests.support.unreachable import connect_error, unreachable_target

pytestmark = pytest.mark.skipif(bool(sshd_skip_reason()), reason=sshd_skip_reason() or "-")
needs_accounts = pytest.mark.skipif(
    bool(accounts_skip_reason()), reason=accounts_skip_reason() or "-"
)


async def test_a_key_that_others_can_read_is_refused_before_any_connection(folder: Path) -> None:
    key = folder / "id"
    new_key(key)
    key.chmod(0o644)
    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))
        server.listen(1)
        server.setblocking(False)
        target = unreachable_target(folder, server.getsockname()[1], private_key=str(key))
        message = await connect_error(target)
        assert message == f"private key {key} is readable by others (mode 0644): chmod 600 {key}"
        with pytest.raises(BlockingIOError):
            server.accept()


async def test_public_key_or_directory_as_private_key_is_explained(folder: Path) -> None:
    """The error must not suggest chmod for them."""
    public = folder / "id.pub"
    public.write_text("ssh-ed25519 AAAA me\n")
    public.chmod(0o644)
    message = await connect_error(unreachable_target(folder, 1, private_key=str(public)))
    assert message == f"private key {public} is a public key: use {folder / 'id'}"
    message = await connect_error(unreachable_target(folder, 1, private_key=str(folder)))
    assert message == f"private key {folder} is a directory: specify the key file"


async def test_an_encrypted_key_without_a_passphrase_or_an_agent_is_named(
    folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("SSH_AUTH_SOCK", raising=False)
    key = asyncssh.generate_private_key("ssh-rsa", key_size=2048)  # pyright: ignore[reportUnknownMemberType]  # asyncssh
    path = folder / "id"
    path.write_bytes(key.export_private_key("pkcs8-pem", passphrase="right"))
    path.chmod(0o600)
    message = await connect_error(unreachable_target(folder, 1, private_key=str(path)))
    assert message.startswith(f"private key {path} is encrypted: set private_key_passphrase")
    wrong = unreachable_target(folder, 1, private_key=str(path), private_key_passphrase="wrong")
    assert str(path) in await connect_error(wrong)
    right = unreachable_target(folder, 1, private_key=str(path), private_key_passphrase="right")
    assert "connection refused" in await connect_error(right)


@needs_accounts
async def test_password_authentication(servers: Servers) -> None:
    server = servers.isolated()
    async with ssh_target(server, "plain", private_key="", password=PASSWORD) as target:
        assert (await target.exec("id -un")).text == "plain\n"
    message = await connect_error(ssh_target(server, "plain", private_key="", password="{{ a }}"))
    assert "the password is a template" in message
    message = await connect_error(ssh_target(server, "plain", private_key="", password="wrong"))
    assert message == (
        f"authentication as plain refused by 127.0.0.1:{server.port}; offered: the password"
        "; check username and password"
    )


async def test_refused_key_is_reported(servers: Servers, folder: Path) -> None:
    new_key(folder / "id")
    message = await connect_error(ssh_target(servers.get(), private_key=str(folder / "id")))
    assert "offered: 1 key; check username, and add your public key to " in message
    assert "authorized_keys; to store a password, run " in message


@pytest.fixture
def agent(folder: Path, monkeypatch: pytest.MonkeyPatch) -> Generator[Path]:
    """Start an ssh-agent and point ``SSH_AUTH_SOCK`` at it."""
    with running_agent(folder / "agent") as path:
        monkeypatch.setenv("SSH_AUTH_SOCK", str(path))
        yield path


@pytest.mark.parametrize("is_in_inventory", [True, False])
async def test_fido_key_is_used_through_the_agent(folder, agent, is_in_inventory) -> None:
    key = folder / "id_ed25519_sk"
    key.touch(mode=0o600)
    key.write_bytes(fido_key_file())
    subprocess.run(["ssh-add", "-q", "-S", "internal", key], check=True)
    files = {"private_key": str(key)} if is_in_inventory else {"identity_files": (str(key),)}
    credentials = auth.load_credentials(AuthConfig(**files))
    async with auth.ordered_keys(credentials, agent_first=False) as (offered,):
        assert offered.get_key_type() == "agent"
        assert offered.public_data == asyncssh.read_private_key(key).public_data


def fido_key_file() -> bytes:
    """Return a key file as ``ssh-keygen -t ed25519-sk`` writes it (OpenSSH's PROTOCOL.u2f)."""

    def strings(*values: bytes) -> bytes:
        return b"".join(len(value).to_bytes(4) + value for value in values)

    point = asyncssh.generate_private_key("ssh-ed25519").public_data[-32:]
    public = strings(b"sk-ssh-ed25519@openssh.com", point, b"ssh:")
    private = bytes(8) + public + b"\1" + strings(b"handle", b"", b"")
    private += bytes(range(1, 1 + -len(private) % 8))
    header = b"openssh-key-v1\0" + strings(b"none", b"none", b"") + (1).to_bytes(4)
    body = base64.encodebytes(header + strings(public, private))
    label = b"OPENSSH PRIVATE KEY-----\n"
    return b"-----BEGIN " + label + body + b"-----END " + label


@pytest.mark.parametrize("listens", [False, True])
async def test_dead_agent_does_not_block_a_key_file(
    servers: Servers, folder: Path, monkeypatch: pytest.MonkeyPatch, listens: bool
) -> None:
    monkeypatch.setattr(auth, "_AGENT_S", 0.2)
    with socket.socket(socket.AF_UNIX) as dead:
        dead.bind(str(folder / "dead"))
        if listens:
            dead.listen(9)  # never answers, like an agent forwarded over a dead connection
        monkeypatch.setenv("SSH_AUTH_SOCK", str(folder / "dead"))
        async with ssh_target(servers.get()) as target:
            assert (await target.exec("echo in")).text == "in\n"
        message = await connect_error(ssh_target(servers.get(), private_key=""))
        assert "authentication as" in message
        key = encrypt(servers.get().key_file, folder / "id")
        message = await connect_error(ssh_target(servers.get(), private_key=str(key)))
        assert f"the agent at {folder}/dead does not answer" in message


async def test_blocked_controller_does_not_give_up_on_the_agent(folder, agent, monkeypatch):
    new_key(folder / "id")
    add_key(agent, folder / "id")
    monkeypatch.setattr(auth, "_AGENT_S", 1.5)
    asyncio.get_running_loop().call_soon(time.sleep, 1.6)  # like decrypting another target's key
    async with auth.ordered_keys(auth.Credentials(agent=str(agent)), agent_first=False) as keys:
        assert len(keys) == 1


@pytest.fixture(scope="module")
def certified(tmp_path_factory: pytest.TempPathFactory) -> Generator[tuple[Sshd, str]]:
    """A server with a certificate for ``web.example``, and the key of the authority."""
    folder = tmp_path_factory.mktemp("authority")
    authority = new_key(folder / "authority")
    host_key = new_key(folder / "host_key")
    (folder / "host_key.pub").write_bytes(host_key.export_public_key())
    sign(folder / "host_key", folder / "authority", "-n", "web.example")
    lines = [f"HostKey {folder}/host_key", f"HostCertificate {folder}/host_key-cert.pub"]
    with sshd(*lines) as server:
        server.host_key = host_key
        yield server, " ".join(authority.export_public_key().decode().split()[:2])


def known_as(server: Sshd, folder: Path, name: str, *lines: str) -> SshTarget:
    """Return a target with the alias ``name`` and these ``known_hosts`` lines."""
    (folder / ".ssh").mkdir(exist_ok=True)
    text = (
        f"Host there\n  HostName 127.0.0.1\n  HostKeyAlias {name}\n  UserKnownHostsFile ~/known\n"
    )
    (folder / ".ssh" / "config").write_text(text, encoding="utf-8")
    (folder / "known").write_text("\n".join(lines) + "\n", encoding="ascii")
    return SshTarget(
        Host(
            name="there",
            address="there",
            port=server.port,
            username=server.me,
            private_key=str(server.key_file),
            host_key_policy="strict",
        )
    )


@needs_program("ssh-keygen")
async def test_unknown_or_revoked_authority_is_refused(
    certified: tuple[Sshd, str], folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    server, authority = certified
    monkeypatch.setenv("HOME", str(folder))
    other = " ".join(new_key(folder / "other").export_public_key().decode().split()[:2])
    message = await connect_error(
        known_as(server, folder, "web.example", f"@cert-authority * {other}")
    )
    assert message.startswith("the host certificate of web.example is signed by SHA256:")
    trusted = f"@cert-authority * {authority}"
    message = await connect_error(
        known_as(server, folder, "web.example", trusted, f"@revoked * {authority}")
    )
    assert "revoked" in message
    own = " ".join(server.host_key.export_public_key().decode().split()[:2])
    message = await connect_error(
        known_as(server, folder, "web.example", trusted, f"@revoked * {own}")
    )
    assert "revoked" in message
    message = await connect_error(known_as(server, folder, "web.example", f"@revoked * {own}"))
    assert f"is revoked in {folder}/known:1" in message


@needs_program("ssh-agent", "ssh-add", "ssh-keygen")
async def test_a_refusal_names_the_keys_that_could_not_be_used(servers, folder, agent, monkeypatch):
    server = servers.get()
    monkeypatch.setenv("HOME", str(folder))
    (folder / ".ssh").mkdir()
    (folder / ".ssh/id_rsa").touch(mode=0o600)
    (folder / ".ssh/id_rsa").write_text("PuTTY-User-Key-File-3: ssh-rsa\n")
    new_key(folder / "unknown")
    key = encrypt(folder / "unknown", folder / ".ssh/id_ed25519")
    message = await connect_error(ssh_target(server, private_key=""))
    assert "id_ed25519 is encrypted: load it with ssh-add" in message
    assert "id_rsa can't be read" in message
    assert "id_ecdsa" not in message
    add_key(agent, key, "right")
    assert "encrypted" not in await connect_error(ssh_target(server, private_key=""))
    assert "PuTTYgen" in await connect_error(ssh_target(server, private_key="~/.ssh/id_rsa"))

"""The expensive tests of ``../test_auth.py``."""

from __future__ import annotations

import subprocess
from pathlib import Path

import asyncssh
import pytest

from preflight.targets.ssh.target import SshTarget
from tests.e2e.ssh.test_auth import agent as agent
from tests.e2e.ssh.test_auth import certified as certified
from tests.e2e.ssh.test_auth import known_as, needs_accounts
from tests.e2e.ssh.test_auth import pytestmark as pytestmark
from tests.support.ssh_fixtures import Servers, host_of, ssh_target
from tests.support.ssh_keys import add_key, encrypt
from tests.support.sshd import PASSWORD, Sshd, new_key, sshd
from tests.support.tcp_proxy import proxy
from tests.support.tools import needs_program
from tests.support.unreachable import connect_error


async def test_inline_key_is_accepted(servers: Servers) -> None:
    server = servers.get()
    text = server.key_file.read_text(encoding="ascii")
    async with ssh_target(server, private_key=text) as target:
        assert (await target.exec("echo in")).text == "in\n"


@needs_accounts
async def test_keyboard_interactive_authentication(servers: Servers) -> None:
    asks = ("UsePAM yes", "PasswordAuthentication no", "KbdInteractiveAuthentication yes")
    server = servers.isolated(*asks)
    async with ssh_target(server, "plain", private_key="", password=PASSWORD) as target:
        assert (await target.exec("id -un")).text == "plain\n"


@needs_accounts
@pytest.mark.parametrize(
    "methods",
    ["publickey,password", "password,publickey", "publickey,keyboard-interactive"],
)
async def test_two_authentication_methods(servers: Servers, methods: str) -> None:
    server = servers.isolated("UsePAM yes", f"AuthenticationMethods {methods}")
    async with ssh_target(server, "plain", password=PASSWORD) as target:
        assert (await target.exec("id -un")).text == "plain\n"


@needs_program("ssh-agent", "ssh-add", "ssh-keygen")
async def test_encrypted_key_is_used_through_the_agent(
    servers: Servers, folder: Path, agent: Path
) -> None:
    server = servers.get()
    key = encrypt(server.key_file, folder / "id")
    async with proxy(server.port) as line:
        message = await connect_error(ssh_target(server, private_key=str(key), port=line.port))
    assert line.connections == 0
    assert message == (
        f"private key {key} is encrypted, and the agent does not have it: ssh-add {key}, or set "
        "private_key_passphrase"
    )
    add_key(agent, key, "right")
    for private_key in (str(key), ""):
        async with ssh_target(server, private_key=private_key) as target:
            assert (await target.exec("echo in")).text == "in\n"


@needs_program("ssh-agent", "ssh-add", "ssh-keygen")
async def test_only_the_configured_agent_key_is_offered(
    servers: Servers, folder: Path, agent: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Offering the others first would exceed MaxAuthTries."""
    server = servers.get("MaxAuthTries 3")
    for number in range(6):
        new_key(folder / f"other{number}")
        add_key(agent, folder / f"other{number}")
    key = encrypt(server.key_file, folder / "id")
    add_key(agent, key, "right")
    async with ssh_target(server, private_key=str(key)) as target:
        assert (await target.exec("echo in")).text == "in\n"
    monkeypatch.setenv("HOME", str(folder))
    (folder / ".ssh").mkdir()
    config = folder / ".ssh" / "config"
    config.write_text(f"IdentityFile {key}\nIdentitiesOnly yes\n", encoding="utf-8")
    async with ssh_target(server, private_key="", ssh_config=True) as target:
        assert (await target.exec("echo in")).text == "in\n"
    config.write_text(f"IdentityAgent none\nIdentityFile {key}\n", encoding="utf-8")
    message = await connect_error(ssh_target(server, private_key="", ssh_config=True))
    assert "offered: nothing" in message


@needs_program("ssh-keygen")
async def test_certificate_of_a_known_authority_is_accepted(
    certified: tuple[Sshd, str], folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    server, authority = certified
    monkeypatch.setenv("HOME", str(folder))
    line = f"@cert-authority *.example {authority}"
    async with known_as(server, folder, "web.example", line) as target:
        assert (await target.exec("echo in")).text == "in\n"
        assert target.notices == []
    message = await connect_error(known_as(server, folder, "other.example", line))
    assert message.startswith(f"the host certificate of 127.0.0.1:{server.port}: ")
    assert "principal" in message.lower()
    message = await connect_error(known_as(server, folder, "web.elsewhere", line))
    assert "the host key of web.elsewhere is unknown" in message


async def test_a_machine_whose_key_is_known_is_not_asked_for_a_certificate(
    certified: tuple[Sshd, str], folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    server, _ = certified
    monkeypatch.setenv("HOME", str(folder))
    own = " ".join(server.host_key.export_public_key().decode().split()[:2])
    async with known_as(server, folder, "any.name", f"any.name {own}") as target:
        assert (await target.exec("echo in")).text == "in\n"


@needs_program("ssh-keygen")
@pytest.mark.parametrize("location", ["beside the key", "in ssh_config", "in the agent"])
async def test_user_certificate_authentication(
    servers: Servers, folder: Path, agent: Path, monkeypatch: pytest.MonkeyPatch, location: str
) -> None:
    """The server trusts only the authority, not the key."""
    monkeypatch.setenv("HOME", str(folder))
    (folder / ".ssh").mkdir()
    authority, key = folder / "authority", folder / "id"
    new_key(authority)
    (folder / "id.pub").write_bytes(new_key(key).export_public_key())
    with sshd(
        f"TrustedUserCAKeys {folder}/authority.pub", "AuthorizedKeysFile none", "StrictModes no"
    ) as server:
        public = asyncssh.read_private_key(str(authority)).export_public_key()
        (folder / "authority.pub").write_bytes(public)
        (folder / "authority.pub").chmod(0o644)
        assert "refused" in await connect_error(ssh_target(server, private_key=str(key)))
        command = ["ssh-keygen", "-q", "-s", str(authority), "-I", "me", "-n", server.me]
        subprocess.run([*command, f"{key}.pub"], check=True, stdout=subprocess.DEVNULL)
        fields: dict[str, str] = {"private_key": str(key)}
        if location == "in ssh_config":
            (folder / "id-cert.pub").rename(folder / "signed")
            text = f"IdentityFile {key}\nCertificateFile ~/signed\n"
            (folder / ".ssh" / "config").write_text(text, encoding="utf-8")
        elif location == "in the agent":
            add_key(agent, key)
            key.unlink()
        host = host_of(server, ssh_config=True, private_key="")
        if location == "beside the key":
            host = host_of(server, **fields)
        async with SshTarget(host) as target:
            assert (await target.exec("echo in")).text == "in\n"

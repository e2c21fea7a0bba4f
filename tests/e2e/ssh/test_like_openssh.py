"""Every configuration with which the installed ``ssh`` logs in must work for us too."""

from __future__ import annotations

import shutil
from collections.abc import Generator
from pathlib import Path

import asyncssh
import pytest

from preflight.errors import TargetUnreachable
from preflight.project.inventory.hosts import Host
from preflight.targets.ssh import config as ssh_config
from preflight.targets.ssh.target import SshTarget
from tests.support.openssh import run_ssh, ssh_skip_reason
from tests.support.ssh_fixtures import ssh_target
from tests.support.ssh_keys import add_key, running_agent, sign
from tests.support.sshd import Sshd, new_key, sshd

pytestmark = pytest.mark.skipif(bool(ssh_skip_reason()), reason=ssh_skip_reason() or "-")

STRICT, NEW = "yes", "accept-new"
CLIENT, KNOWN_HOST = "IdentityFile <client>", "<host> <key>\n"


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Generator[Sshd]:
    """Start a server with a host certificate and a low ``MaxAuthTries``."""
    folder = tmp_path_factory.mktemp("host")
    host_key = new_key(folder / "host_key")
    (folder / "host_key.pub").write_bytes(host_key.export_public_key())
    new_key(folder / "authority")
    sign(folder / "host_key", folder / "authority", "-n", "127.0.0.1")
    lines = [f"HostKey {folder}/host_key", f"HostCertificate {folder}/host_key-cert.pub"]
    with sshd("MaxAuthTries 3", *lines) as server:
        server.host_key = host_key
        shutil.copy(folder / "authority", server.folder)
        yield server


@pytest.fixture
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return a home folder for both clients. Its ``ssh_config`` is the system-wide file."""
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.delenv("SSH_AUTH_SOCK", raising=False)
    monkeypatch.setattr(ssh_config, "FILES", ["~/.ssh/config", str(tmp_path / "ssh_config")])
    (tmp_path / ".ssh").mkdir(mode=0o700)
    (tmp_path / "ssh_config").write_text("", encoding="utf-8")
    return tmp_path


def public_key(key: asyncssh.SSHKey) -> str:
    """Return the public key in ``known_hosts`` format."""
    return " ".join(key.export_public_key().decode().split()[:2])


async def assert_both_log_in(
    server: Sshd, home: Path, *, config: str = CLIENT, known: str = KNOWN_HOST, policy: str = STRICT
) -> list[str]:
    """Log in with ``ssh`` and with our client, and return our notices.

    Placeholders such as ``<client>`` are replaced with the server's values.
    """
    placeholders = {
        "<client>": str(server.key_file),
        "<port>": str(server.port),
        "<user>": server.me,
        "<host>": f"[127.0.0.1]:{server.port}",
        "<key>": public_key(server.host_key),
        "<authority>": public_key(asyncssh.read_private_key(server.folder / "authority")),
        "<other>": public_key(new_key(home / "other")),
    }

    def filled(text: str) -> str:
        for name, value in placeholders.items():
            text = text.replace(name, value)
        return text

    defaults = "Host there\n  HostName 127.0.0.1\nHost *\n  Port <port>\n  User <user>\n"
    defaults += f"  StrictHostKeyChecking {policy}\n"
    (home / ".ssh" / "config").write_text(filled(f"{config}\n{defaults}"), encoding="utf-8")
    known_hosts = home / ".ssh" / "known_hosts"
    known_hosts.write_text(filled(known), encoding="ascii")
    result = run_ssh(home, "-o", "BatchMode=yes", "there", "echo in")
    assert result.stdout == "in\n", result.stderr
    known_hosts.write_text(filled(known), encoding="ascii")  # ssh may have added a key
    async with SshTarget(Host(name="there", address="there")) as target:
        assert (await target.exec("echo in")).text == "in\n"
        return target.notices


async def test_agent_keys_are_reached_despite_many_key_files(
    server: Sshd, home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name in ("id_rsa", "id_ecdsa", "id_ed25519"):
        new_key(home / ".ssh" / name)
    with running_agent(home / "agent") as agent:
        add_key(agent, server.key_file)
        monkeypatch.setenv("SSH_AUTH_SOCK", str(agent))
        await assert_both_log_in(server, home, config="")


async def test_rekeying_after_login(home: Path) -> None:
    (home / ".ssh" / "config").write_text("ConnectTimeout 30\n", encoding="utf-8")
    with sshd("RekeyLimit 64K") as server:
        config = {"ssh_config": True, "timeout": 0.0}
        async with ssh_target(server, **config) as target:
            result = await target.exec("head -c 300000 /dev/zero | tr '\\0' x")
            assert len(result.stdout) == 300_000
            assert (await target.exec("echo on")).text == "on\n"


async def assert_both_refuse(server: Sshd, home: Path, line: str, known: str, cause: str) -> None:
    """Add ``line`` to a configuration that works. Neither client may log in, or save a key."""
    await assert_both_log_in(server, home, known=known, policy=NEW)
    config, known_hosts = home / ".ssh" / "config", home / ".ssh" / "known_hosts"
    config.write_text(f"{line}\n{config.read_text()}")
    before = known_hosts.read_text() if known else ""
    known_hosts.write_text(before)
    assert run_ssh(home, "-o", "BatchMode=yes", "there", "true").returncode == 255
    with pytest.raises(TargetUnreachable, match=cause):
        async with SshTarget(Host(name="there", address="there")):
            pass
    assert known_hosts.read_text() == before


async def test_a_missing_file_of_revoked_keys_refuses_every_key(server: Sshd, home: Path) -> None:
    await assert_both_refuse(server, home, f"RevokedHostKeys {home}/no", "", "can't be compared")

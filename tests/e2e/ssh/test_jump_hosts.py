"""Jump hosts from the inventory and from ``~/.ssh/config``."""

from __future__ import annotations

from pathlib import Path

import pytest

from preflight.project.inventory.hosts import Host
from preflight.targets.ssh.target import SshTarget
from tests.support.ssh_fixtures import Servers
from tests.support.sshd import Sshd, sshd_skip_reason
from tests.support.unreachable import connect_error

pytestmark = pytest.mark.skipif(bool(sshd_skip_reason()), reason=sshd_skip_reason() or "-")


@pytest.fixture
def chain(servers: Servers) -> list[Sshd]:
    """Return two jump hosts and a target."""
    return [
        servers.get("ClientAliveInterval 99"),
        servers.get("ClientAliveInterval 98"),
        servers.get(),
    ]


@pytest.fixture
def home(folder: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    (folder / ".ssh").mkdir()
    monkeypatch.setenv("HOME", str(folder))
    monkeypatch.delenv("SSH_AUTH_SOCK", raising=False)
    return folder


def config_of(server: Sshd, name: str, *lines: str) -> str:
    own = [
        "HostName 127.0.0.1",
        f"Port {server.port}",
        f"IdentityFile {server.key_file}",
        f"UserKnownHostsFile /dev/null {server.known_hosts()}",
        *lines,
    ]
    return f"Host {name}\n" + "".join(f"  {line}\n" for line in own)


async def test_a_key_is_looked_up_by_the_alias(chain: list[Sshd], home: Path) -> None:
    """``HostKeyAlias`` is listed in known_hosts without a port."""
    server = chain[2]
    key = " ".join(server.host_key.export_public_key().decode().split()[:2])
    (home / "aliases").write_text(f"the-alias {key}\n", encoding="ascii")
    text = config_of(server, "there", "HostKeyAlias the-alias", f"User {server.me}")
    text = text.replace(f"/dev/null {server.known_hosts()}", "~/aliases")
    (home / ".ssh" / "config").write_text(text, encoding="utf-8")
    host = Host(name="there", address="there", host_key_policy="strict")
    async with SshTarget(host) as target:
        assert (await target.exec("echo in")).text == "in\n"
    (home / "aliases").write_text(f"[the-alias]:{server.port} {key}\n", encoding="ascii")
    assert "the host key of the-alias is unknown" in await connect_error(SshTarget(host))

"""The expensive tests of ``../test_like_openssh.py``."""

from __future__ import annotations

import asyncio
import base64
import subprocess
from collections.abc import Generator
from pathlib import Path

import asyncssh
import pytest

from preflight.project.inventory.hosts import Host
from preflight.targets.ssh.target import SshTarget
from preflight.warnings import NamedWarning
from tests.e2e.ssh.test_like_openssh import (
    CLIENT,
    NEW,
    STRICT,
    assert_both_log_in,
    assert_both_refuse,
    public_key,
)
from tests.e2e.ssh.test_like_openssh import home as home
from tests.e2e.ssh.test_like_openssh import pytestmark as pytestmark
from tests.e2e.ssh.test_like_openssh import server as server
from tests.support.openssh import run_ssh
from tests.support.processes import until_exists
from tests.support.ssh_fixtures import ssh_target
from tests.support.ssh_keys import add_key, encrypt, running_agent
from tests.support.sshd import Sshd, new_key, sshd
from tests.support.waiting import advance_clock, eventually

KIND = b"ssh-mldsa44-ed25519"  # OpenSSH 10.6 saves this type beside the others


async def test_rsa_key_prefers_sha512(home: Path) -> None:
    key = asyncssh.generate_private_key("ssh-rsa", key_size=2048)  # pyright: ignore[reportUnknownMemberType]  # asyncssh
    (home / "rsa").write_bytes(key.export_private_key())
    (home / "rsa").chmod(0o600)
    (home / "keys").write_bytes(key.export_public_key())
    keys = f"AuthorizedKeysCommand {Path('/bin/cat').resolve()} {home}/keys"
    lines = [keys, "AuthorizedKeysCommandUser root", "AuthorizedKeysFile none"]
    with sshd(*lines, "PubkeyAcceptedAlgorithms rsa-sha2-512") as server:
        new_key(server.folder / "authority")
        await assert_both_log_in(server, home, config="IdentityFile ~/rsa")


MODERN = f"{KIND.decode()} {base64.b64encode(len(KIND).to_bytes(4) + KIND + bytes(64)).decode()}"


@pytest.mark.parametrize(
    ("policy", "known"),
    [
        (STRICT, f"<host> {MODERN}\n<host> <key>\n"),
        (NEW, f"<host> {MODERN}\n"),
        (STRICT, f"@revoked * {MODERN}\n@cert-authority * <authority>\n"),
        (STRICT, "127.0.0.1 <key>\n"),
        (NEW, "127.0.0.1 <other>\n"),
        (STRICT, "@cert-authority [127.0.0.1]:* <authority>\n"),
        (STRICT, "@cert-authority 127.0.0.* <authority>\n"),
        (STRICT, "@cert-authority * <other>\n<host> <key>\n"),
        (NEW, "@cert-authority * <other>\n"),
    ],
    ids=[
        "an unknown key type beside a known one",
        "only an unknown key type",
        "a revoked unknown key type",
        "no port",
        "no port, and another key",
        "an authority",
        "an authority without a port",
        "another authority beside the key",
        "another authority, and a new key",
    ],
)
async def test_known_hosts_entries(server: Sshd, home: Path, policy: str, known: str) -> None:
    await assert_both_log_in(server, home, known=known, policy=policy)


async def test_unwritable_known_hosts_is_a_warning(server: Sshd, home: Path) -> None:
    (home / "file").write_text("", encoding="ascii")
    config = f"{CLIENT}\nUserKnownHostsFile ~/file/known_hosts"
    (message,) = await assert_both_log_in(server, home, config=config, policy=NEW)
    assert isinstance(message, NamedWarning)
    where = f"{home}/file/known_hosts: "
    assert message.text.startswith(
        f"the host key of 127.0.0.1:{server.port} is new, and can't be saved in {where}"
    )


async def test_ssh_accepts_our_hashed_entry(server: Sshd, home: Path) -> None:
    config = f"IdentityFile {server.key_file}\nHashKnownHosts yes\nUser {server.me}\n"
    (home / ".ssh" / "config").write_text(f"{config}Port {server.port}\n", encoding="utf-8")
    async with SshTarget(Host(name="there", address="127.0.0.1")):
        assert "127" not in (home / ".ssh" / "known_hosts").read_text(encoding="ascii")
    strict = ["-o", "BatchMode=yes", "-o", f"StrictHostKeyChecking={STRICT}"]
    result = run_ssh(home, *strict, "127.0.0.1", "echo in")
    assert result.stdout == "in\n", result.stderr


@pytest.mark.parametrize(
    "config",
    [
        "Match host=there\n  IdentityFile <client>",
        "IdentityFile '<client>'",
        "IdentityFile <client>\nProxyJump None\nHost *\n  ProxyJump nowhere.invalid",
        "IdentityFile <client>\nHost there\n  ProxyJump ssh://<user>@gate:<port>\n"
        "  ProxyCommand false\nHost gate\n  HostName 127.0.0.1\n",
        "AddressFamily inet\nIdentityFile <client>",
        'Match exec "test %n-%p = there-22 && ! test -t 0"\n  IdentityFile <client>\n'
        "Match host there exec false\n  Port 1",
    ],
    ids=["an equals sign", "quotes", "no jump", "a jump before a command", "one family", "exec"],
)
async def test_config_options(server: Sshd, home: Path, config: str) -> None:
    await assert_both_log_in(server, home, config=config)


async def test_bind_address(home: Path) -> None:
    with sshd("AllowUsers *@127.0.0.3") as server:
        new_key(server.folder / "authority")
        await assert_both_log_in(server, home, config=f"{CLIENT}\nBindAddress 127.0.0.3")


async def test_a_hidden_file_is_not_included(server: Sshd, home: Path) -> None:
    folder = home / ".ssh" / "config.d"
    folder.mkdir()
    (folder / ".work.swp").write_bytes(b'b0VIM 9.0\0\nPort "\n')
    (folder / "work").write_text(f"IdentityFile {server.key_file}\n", encoding="utf-8")
    await assert_both_log_in(server, home, config="Include config.d/*")


async def test_system_wide_config(server: Sshd, home: Path) -> None:
    (home / "ssh_config").write_text(f"IdentityFile {server.key_file}\n", encoding="utf-8")
    await assert_both_log_in(server, home, config="")


@pytest.fixture
def full_agent(home: Path, monkeypatch: pytest.MonkeyPatch) -> Generator[Path]:
    """Start an agent with more keys than the server allows attempts."""
    with running_agent(home / "agent") as agent:
        for number in range(4):
            new_key(home / f"of_agent{number}")
            add_key(agent, home / f"of_agent{number}")
        monkeypatch.setenv("SSH_AUTH_SOCK", str(agent))
        yield agent


async def test_configured_key_precedes_other_agent_keys(
    server: Sshd, home: Path, full_agent: Path
) -> None:
    key = encrypt(server.key_file, home / "mine")
    add_key(full_agent, key, "right")
    await assert_both_log_in(server, home, config="IdentityFile ~/mine")


async def test_identities_only_means_the_default_files_where_none_is_named(
    server: Sshd, home: Path, full_agent: Path
) -> None:
    key = encrypt(server.key_file, home / ".ssh" / "id_ed25519")
    add_key(full_agent, key, "right")
    await assert_both_log_in(server, home, config="IdentitiesOnly yes")


async def test_connect_timeout_does_not_limit_authentication(home: Path) -> None:
    (home / "keys").write_bytes(new_key(home / "client").export_public_key())
    script = f"touch {home}/started; {until_exists(home / 'gate')}; cat {home}/keys"
    with sshd(
        f'AuthorizedKeysCommand {Path("/bin/sh").resolve()} -c "{script}"',
        "AuthorizedKeysCommandUser root",
        "AuthorizedKeysFile none",
    ) as server:

        async def delay_authentication() -> None:
            await eventually((home / "started").exists)
            await advance_clock(16)
            (home / "gate").touch()

        (home / ".ssh" / "config").write_text("IdentityFile ~/client\nConnectTimeout 15\n")
        delay = asyncio.create_task(delay_authentication())
        async with ssh_target(server, ssh_config=True, timeout=0.0, private_key="") as target:
            assert (await target.exec("echo in")).text == "in\n"
        await delay


@pytest.mark.filterwarnings("ignore:Diffie-Hellman over finite fields")
async def test_legacy_algorithms_can_be_enabled(home: Path) -> None:
    old = ["KexAlgorithms diffie-hellman-group1-sha1", "Ciphers aes128-cbc", "MACs hmac-md5"]
    with sshd(*old) as server:
        new_key(server.folder / "authority")
        config = "\n".join([CLIENT, *(line.replace(" ", " +") for line in old)])
        await assert_both_log_in(server, home, config=config)


async def test_asyncssh_does_not_read_the_config(server: Sshd, home: Path) -> None:
    """By default it would, and would run ``Match exec`` commands."""
    (home / ".ssh" / "config").write_text(f'Match exec "touch {home}/ran"\n  Port 1\n')
    (home / "known").write_text(f"[127.0.0.1]:{server.port} {public_key(server.host_key)}\n")
    async with ssh_target(server, known_hosts_file=str(home / "known")) as target:
        assert (await target.exec("echo in")).text == "in\n"
    assert not (home / "ran").exists()


def revocation(home: Path, key: asyncssh.SSHKey, form: str) -> str:
    """Return the option for a file that revokes ``key``."""
    (home / "list").write_text(f"# stolen\n\n{public_key(key)} comment\n")
    subprocess.run(["ssh-keygen", "-qkf", home / "krl", home / "list"], check=True)
    return f"RevokedHostKeys {home / form}"


@pytest.mark.parametrize("form", ["list", "krl"])
@pytest.mark.parametrize("revoked", ["key", "key in a certificate", "authority"])
async def test_revoked_host_keys(server: Sshd, home: Path, form: str, revoked: str) -> None:
    known = "" if revoked == "key" else "@cert-authority <host> <authority>\n"
    unrelated = revocation(home, new_key(home / "unrelated"), form)
    await assert_both_log_in(server, home, config=f"{CLIENT}\n{unrelated}", known=known, policy=NEW)
    authority = asyncssh.read_private_key(server.folder / "authority")
    line = revocation(home, authority if revoked == "authority" else server.host_key, form)
    await assert_both_refuse(server, home, line, known, "is revoked in")


async def test_a_known_hosts_command_allows_no_new_key(server: Sshd, home: Path) -> None:
    line = f"KnownHostsCommand /bin/echo [127.0.0.1]:{server.port}"
    await assert_both_log_in(server, home, config=f"{CLIENT}\n{line} <key>", policy=NEW)
    other = public_key(new_key(home / "expected"))
    await assert_both_refuse(server, home, f"{line} {other}", "", "KnownHostsCommand")

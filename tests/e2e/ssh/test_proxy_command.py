"""``ProxyCommand`` runs as it does with ``ssh``, and leaves no process behind."""

from __future__ import annotations

import asyncio
import os
import shutil
import signal
from pathlib import Path

import pytest

from preflight.errors import TargetUnreachable
from preflight.project.inventory.hosts import Host
from preflight.system.process_groups import group_members
from preflight.targets.ssh import config as ssh_config
from preflight.targets.ssh import handshake, route
from preflight.targets.ssh.target import SshTarget
from tests.support.sshd import Sshd
from tests.support.waiting import eventually

pytestmark = pytest.mark.skipif(not shutil.which("bash"), reason="the relay needs bash")

# Records its group and arguments, and relays to a port. The first cat never exits by itself.
RELAY = """\
echo $$ >> group
(IFS='|'; echo "$*" >> arguments)
exec 3<>/dev/tcp/$1/$2
cat <&3 &
cat >&3
"""


@pytest.fixture(autouse=True)
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setattr(ssh_config, "FILES", ["~/.ssh/config"])
    (tmp_path / ".ssh").mkdir(mode=0o700)
    (tmp_path / "relay").write_text(f"cd {tmp_path}\n{RELAY}", encoding="ascii")
    return tmp_path


def config(home: Path, command: str, server: Sshd | None = None) -> None:
    lines = ["Host there", f"ProxyCommand {command}"]
    if server is not None:
        lines += ["HostName 127.0.0.1", f"Port {server.port}", f"User {server.me}"]
        lines += [f"IdentityFile {server.key_file}", f"UserKnownHostsFile {server.known_hosts()}"]
    (home / ".ssh" / "config").write_text("\n".join([*lines, ""]), encoding="utf-8")


def proxied_target() -> SshTarget:
    return SshTarget(Host(name="there", address="there"))


def groups(home: Path) -> list[int]:
    """Return the process groups of all relays that were started."""
    return [int(line) for line in (home / "group").read_text(encoding="ascii").split()]


async def test_command_is_killed_when_the_disconnect_times_out(servers, home, monkeypatch):
    monkeypatch.setattr("preflight.targets.ssh.target._CLOSE_S", 0.01)
    config(home, f"bash {home}/relay %h %p", servers.get())
    async with proxied_target() as target:
        proxy = (await target._connections.main())._clients[0].proxy
        (group,) = groups(home)
        os.killpg(group, signal.SIGSTOP)
    await eventually(lambda: not group_members(group))
    await proxy.stop()  # reap it


async def test_error_quotes_the_last_stderr_line(home: Path) -> None:
    config(home, "sh -c 'echo first >&2; echo no route to %h >&2; exit 3'")
    message = "config:2: ProxyCommand exited \\(status 3\\): no route to there$"
    with pytest.raises(TargetUnreachable, match=message):
        async with proxied_target():
            pass


async def test_command_that_reaches_no_server_is_named(
    home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(handshake, "_DROPPED_WAIT_S", (0, 0))
    config(home, "sh -c 'echo connecting >&2'")
    with pytest.raises(TargetUnreachable, match=r"4 times; the ProxyCommand printed 'connecting'$"):
        async with proxied_target():
            pass
    monkeypatch.setattr(route, "CONNECT_S", 0.1)
    config(home, "sleep 60")
    with pytest.raises(
        TargetUnreachable, match=r"no SSH banner .*; the ProxyCommand printed nothing$"
    ):
        async with proxied_target():
            pass


async def test_cancel_kills_the_command_and_its_children(home: Path) -> None:
    os.mkfifo(home / "started")
    config(home, f"sh -c 'sleep 60 & echo $$ > {home}/group; echo > {home}/started; sleep 60'")

    async def enter() -> None:
        async with proxied_target():
            pass

    entering = asyncio.create_task(enter())
    await asyncio.to_thread((home / "started").read_bytes)
    (group,) = groups(home)
    await eventually(lambda: len(group_members(group)) == 3)
    entering.cancel()
    with pytest.raises(asyncio.CancelledError):
        await entering
    assert not group_members(group)

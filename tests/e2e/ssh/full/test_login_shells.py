"""The expensive tests of ``../test_login_shells.py``."""

from __future__ import annotations

import asyncio

import asyncssh
import pytest

from preflight.errors import PreflightError, TargetError, TargetUnreachable
from preflight.targets.posix.work_shell import WorkShell
from tests.e2e.ssh.test_login_shells import DEDICATED, set_login_shell, time_out_when
from tests.e2e.ssh.test_login_shells import pytestmark as pytestmark
from tests.support.ssh_fixtures import Servers, ssh_over, ssh_target
from tests.support.sshd import ServerProcess
from tests.support.tcp_proxy import proxy
from tests.support.waiting import default_timeout, eventually

APPLIANCE = "#!/bin/sh\necho Router 7\nwhile read -r line; do echo unknown command; done\n"
MUTE = "#!/bin/sh\nexec sleep 60\n"
CHATTY = "#!/bin/sh\nexec yes\n"


async def test_login_shell_is_killed_before_its_start_is_confirmed(
    servers: Servers,
) -> None:
    server = servers.isolated(DEDICATED)
    set_login_shell(server, "plain", "#!/bin/sh\nsleep 1235 & sleep 1235\n")

    def sleepers() -> list[ServerProcess]:
        return [process for process in server.processes() if "sleep 1235" in process.command]

    async with default_timeout(), proxy(server.port, delay_s=0.2) as line:
        entering = asyncio.create_task(ssh_over(line, server, "plain").__aenter__())
        await eventually(sleepers)  # the server's confirmation is still in transit
        entering.cancel()
        with pytest.raises(asyncio.CancelledError):
            await entering
        await eventually(lambda: not sleepers())


@pytest.mark.parametrize(
    ("shell", "error", "message"),
    [
        (
            "/usr/sbin/nologin",
            TargetError,
            "did not start /bin/sh: This account is .* not available",
        ),
        ("/bin/false", TargetError, "did not start /bin/sh: it exited without a message"),
        ("/bin/rbash", TargetError, "did not start /bin/sh: .*restricted"),
        ("/bin/cat", TargetError, "did not start /bin/sh: cat: invalid option"),
        (
            APPLIANCE,
            TargetUnreachable,
            "no response from /bin/sh .*printed: Router 7\nunknown command",
        ),
        (CHATTY, TargetUnreachable, "no response from /bin/sh .*printed: y\ny"),
        (MUTE, TargetUnreachable, r"no response from /bin/sh .* POSIX login shell$"),
    ],
    ids=["nologin", "false", "rbash", "cat", "appliance", "chatty", "mute"],
)
async def test_unusable_login_shell_is_reported(
    servers: Servers,
    monkeypatch: pytest.MonkeyPatch,
    shell: str,
    error: type[PreflightError],
    message: str,
) -> None:
    if error is TargetUnreachable:
        line_count, feed = 0, WorkShell.feed_stdout

        def count_lines(work, data):
            nonlocal line_count
            line_count += data.count(b"\n")
            feed(work, data)

        monkeypatch.setattr(WorkShell, "feed_stdout", count_lines)
        time_out_when(monkeypatch, lambda: shell == MUTE or line_count >= 2)
    server = servers.isolated(DEDICATED)
    set_login_shell(server, "plain", shell)
    async with default_timeout():
        with pytest.raises(error, match=f"(?s){message}") as caught:
            await ssh_target(server, "plain").__aenter__()
    assert len(caught.value.message) < 3000


async def test_lost_kill_signal_is_repeated(
    servers: Servers, monkeypatch: pytest.MonkeyPatch
) -> None:
    server = servers.isolated(DEDICATED)
    set_login_shell(server, "plain", "#!/bin/sh\nsleep 1236 & sleep 1236\n")
    signalled: list[asyncssh.SSHClientChannel[bytes]] = []
    kill = asyncssh.SSHClientChannel.kill

    def kill_late(channel: asyncssh.SSHClientChannel[bytes]) -> None:
        if channel in signalled:
            kill(channel)
        signalled.append(channel)

    monkeypatch.setattr(asyncssh.SSHClientChannel, "kill", kill_late)

    def sleepers() -> list[ServerProcess]:
        return [process for process in server.processes() if "sleep 1236" in process.command]

    async with default_timeout():
        entering = asyncio.create_task(ssh_target(server, "plain").__aenter__())
        await eventually(lambda: len(sleepers()) >= 4)
        entering.cancel()
        with pytest.raises(asyncio.CancelledError):
            await entering
        await eventually(lambda: not sleepers())

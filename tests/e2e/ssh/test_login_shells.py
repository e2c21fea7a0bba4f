"""Targets without a usable login shell or without ``/proc``."""

from __future__ import annotations

import asyncio
from pathlib import Path

import pytest

from preflight.errors import TargetUnreachable
from preflight.interfaces.target import KillReport
from preflight.system.cancellation import wait_at_most
from preflight.targets.ssh import shell as ssh_shell
from tests.support.processes import cancel_when_ready
from tests.support.ssh_fixtures import Servers, ssh_target
from tests.support.sshd import ServerProcess, Sshd, accounts_skip_reason
from tests.support.waiting import default_timeout, eventually

pytestmark = pytest.mark.skipif(bool(accounts_skip_reason()), reason=accounts_skip_reason() or "-")

# A distinct configuration gives this module its own server.
DEDICATED = "PermitTTY no"
NO_PROC = """#!/bin/sh
exec unshare --mount sh -c 'mount -t tmpfs none /proc; exec /bin/sh "$@"' sh "$@"
"""


def time_out_when(monkeypatch, condition) -> None:
    """End the wait for the login shell as soon as ``condition`` is true."""
    monkeypatch.setattr(ssh_shell, "_OPEN_S", 0.01)

    async def wait(seconds, *events):
        await eventually(condition)
        await wait_at_most(seconds, *events)

    monkeypatch.setattr(ssh_shell, "wait_at_most", wait)


def set_login_shell(server: Sshd, account: str, text: str) -> None:
    """Set an account's login shell to a path or to the text of a script."""
    path = text
    if text.startswith("#!"):
        script = server.folder / f"shell-{account}"
        script.write_text(text, encoding="ascii")
        script.chmod(0o755)
        path = str(script)
    passwd = server.folder / "etc" / "passwd"
    lines = passwd.read_text(encoding="utf-8").splitlines()
    for number, line in enumerate(lines):
        if line.startswith(f"{account}:"):
            lines[number] = f"{line.rpartition(':')[0]}:{path}"
    passwd.write_text("\n".join(lines) + "\n", encoding="utf-8")


@pytest.mark.parametrize("ended_by", ["time", "cancel"])
async def test_hanging_login_shell_is_killed(
    servers: Servers, monkeypatch: pytest.MonkeyPatch, ended_by: str
) -> None:
    expired = asyncio.Event()
    time_out_when(monkeypatch, expired.is_set)
    server = servers.isolated(DEDICATED)
    set_login_shell(server, "plain", "#!/bin/sh\nsleep 1234 & sleep 1234\n")

    def sleepers() -> list[ServerProcess]:
        return [process for process in server.processes() if "sleep 1234" in process.command]

    async with default_timeout():
        entering = asyncio.create_task(ssh_target(server, "plain").__aenter__())
        await eventually(lambda: len(sleepers()) >= 4)
        if ended_by == "cancel":
            entering.cancel()
        else:
            expired.set()
        with pytest.raises((TargetUnreachable, asyncio.CancelledError)):
            await entering
        await eventually(lambda: not sleepers())


async def test_target_without_proc_works_with_a_notice(servers: Servers, folder: Path) -> None:
    server = servers.isolated(DEDICATED)
    set_login_shell(server, "root", NO_PROC)
    path = str(folder / "f")
    async with default_timeout(), ssh_target(server, "root") as target:
        assert [
            report for report in target.notices if "no /proc on the target" in report
        ] == target.notices
        assert len(target.notices) == 1
        result = await target.exec("ls -A /proc; echo on; exit 3")
        assert (result.text, result.exit_code) == ("on\n", 3)
        assert (await target.facts())["cpus"]
        await target.put_file(path, b"x" * 300_000, mode=0o600)
        assert await target.get_file(path) == b"x" * 300_000
        reports: list[KillReport] = await cancel_when_ready(target, "echo ready; sleep 60")
        assert [report.how for report in reports] == ["unconfirmed"]
        assert (await target.exec("echo on")).text == "on\n"


async def test_long_timeout_extends_the_wait_for_the_control_shell(servers, monkeypatch) -> None:
    program = ssh_shell.control_program
    monkeypatch.setattr(ssh_shell, "_CONTROL_READY_S", 0)
    monkeypatch.setattr(
        ssh_shell, "control_program", lambda *args, **kwargs: f"sleep 0.3{program(*args, **kwargs)}"
    )
    async with default_timeout(), ssh_target(servers.get(), timeout=300.0) as target:
        assert target.notices == []

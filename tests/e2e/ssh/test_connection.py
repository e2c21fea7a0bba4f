"""Round trips, channel limits and lost connections."""

from __future__ import annotations

import asyncio

import pytest

from preflight.targets.ssh.shell import ControlShell
from tests.support.processes import (
    unique_duration,
    wait_for_sleeper,
)
from tests.support.ssh_fixtures import Servers, ssh_target
from tests.support.sshd import sshd_skip_reason
from tests.support.waiting import default_timeout, eventually

pytestmark = pytest.mark.skipif(bool(sshd_skip_reason()), reason=sshd_skip_reason() or "-")


async def test_cancel_while_a_shell_opens_leaks_no_channel(
    servers: Servers, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A server allows only ten channels per connection."""
    opening = asyncio.Event()

    async def never(_shell: ControlShell) -> bool:
        opening.set()
        await asyncio.Event().wait()
        return True

    server = servers.isolated()
    async with default_timeout(), ssh_target(server) as target, asyncio.TaskGroup() as group:
        seconds = unique_duration()
        busy = group.create_task(target.exec(f"sleep {seconds}"))
        await wait_for_sleeper(seconds)
        before = {process.session for process in server.processes()}
        with monkeypatch.context() as patch:
            patch.setattr(ControlShell, "wait_ready", never)
            second = group.create_task(target.exec("true"))
            await opening.wait()
            second.cancel()
            await asyncio.wait([second])
        await eventually(lambda: {process.session for process in server.processes()} <= before)
        busy.cancel()

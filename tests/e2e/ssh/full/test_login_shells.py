"""The expensive tests of ``../test_login_shells.py``."""

from __future__ import annotations

import asyncio

import pytest

from tests.e2e.ssh.test_login_shells import DEDICATED, set_login_shell
from tests.e2e.ssh.test_login_shells import pytestmark as pytestmark
from tests.support.ssh_fixtures import Servers, ssh_over
from tests.support.sshd import ServerProcess
from tests.support.tcp_proxy import proxy
from tests.support.waiting import default_timeout, eventually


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

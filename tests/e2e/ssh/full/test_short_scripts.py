"""The expensive tests of ``../test_short_scripts.py``."""

from __future__ import annotations

import asyncio

import pytest

from preflight.interfaces.target import KillReport
from tests.e2e.ssh.test_short_scripts import pytestmark as pytestmark
from tests.support.processes import (
    sleepers,
    unique_duration,
    wait_for_no_sleepers,
    wait_for_sleeper,
)
from tests.support.ssh_fixtures import Servers, ssh_over, ssh_target
from tests.support.tcp_proxy import proxy
from tests.support.waiting import TIMEOUT_S, default_timeout


@pytest.mark.parametrize("account", ["free", "root"])
@pytest.mark.parametrize("script", ["sleep {}", "sleep {} & sleep {}; echo on", "$(sleep {})"])
async def test_cancel_kills_the_script_but_not_the_shell(
    servers: Servers, account: str, script: str, monkeypatch
) -> None:
    monkeypatch.setattr("preflight.targets.ssh.shell._REUSE_S", TIMEOUT_S)
    seconds = unique_duration()
    reports: list[KillReport] = []
    async with default_timeout(), ssh_target(servers.isolated(), account) as target:
        shell = (await target.exec("echo $PPID", short=False)).text
        running = asyncio.create_task(
            target.exec(script.replace("{}", seconds), short=True, on_kill=reports.append)
        )
        await wait_for_sleeper(seconds)
        running.cancel()
        with pytest.raises(asyncio.CancelledError):
            await running
        assert sleepers(seconds) == []
        assert [report.survivors for report in reports] == [[]]
        assert (await target.exec("echo $PPID", short=False)).text == shell


async def test_disconnect_kills_the_script(servers: Servers) -> None:
    seconds = unique_duration()
    server = servers.isolated()
    async with (
        default_timeout(),
        proxy(server.port) as line,
        ssh_over(line, server, "free") as target,
    ):
        running = asyncio.create_task(target.exec(f"sleep {seconds}; echo", short=True))
        await wait_for_sleeper(seconds)
        line.cut()
        await asyncio.wait([running])
        assert running.exception() is not None
        await wait_for_no_sleepers(seconds)

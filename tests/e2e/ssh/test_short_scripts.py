"""Short scripts share the work shell's process group, and can still be cancelled."""

from __future__ import annotations

import asyncio

import pytest

from preflight.interfaces.target import KillReport
from tests.support.processes import (
    LineCollector,
    sleepers,
    unique_duration,
    until_exists,
    wait_for_no_sleepers,
    wait_for_sleeper,
)
from tests.support.ssh_fixtures import Servers, ssh_over, ssh_target
from tests.support.sshd import accounts_skip_reason
from tests.support.tcp_proxy import proxy
from tests.support.waiting import TIMEOUT_S, default_timeout

pytestmark = pytest.mark.skipif(bool(accounts_skip_reason()), reason=accounts_skip_reason() or "-")


@pytest.mark.full_for("$(sleep {})-free", "sleep {} & sleep {}; echo on-free", "sleep {}-root")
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


async def test_lines_are_streamed(servers: Servers, folder) -> None:
    async with default_timeout(), ssh_target(servers.isolated(), "free") as target:
        watch = LineCollector()
        running = asyncio.create_task(
            target.exec(
                f"echo one; read -r x; echo $?; echo two >&2; {until_exists(folder / 'gate')}",
                short=True,
                on_line=watch,
            )
        )
        await watch.wait(lambda seen: seen.of("out") == ["one", "1"] and seen.of("err") == ["two"])
        assert not running.done()
        (folder / "gate").touch()
        assert (await running).exit_code == 0

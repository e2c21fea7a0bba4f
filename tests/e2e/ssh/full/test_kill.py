"""The expensive tests of ``../test_kill.py``."""

from __future__ import annotations

import asyncio

import pytest

from preflight.interfaces.target import KillReport
from tests.e2e.ssh.test_kill import pytestmark as pytestmark
from tests.support.processes import (
    LineCollector,
    cancel_when_ready,
    kill_and_wait,
    sleepers,
    unique_duration,
    wait_for_no_sleepers,
    wait_for_sleeper,
)
from tests.support.ssh_fixtures import Servers, ssh_over, ssh_target
from tests.support.sshd import sudo_skip_reason
from tests.support.tcp_proxy import proxy
from tests.support.waiting import default_timeout


async def test_a_cancel_in_the_first_round_trip_leaves_nothing(servers: Servers) -> None:
    """The cancel comes before the controller knows the pid."""
    seconds = unique_duration()
    server = servers.isolated()
    async with (
        default_timeout(),
        proxy(server.port, delay_s=0.05) as line,
        ssh_over(line, server) as target,
    ):
        for after_s in (0.0, 0.02, 0.06, 0.11):
            reports: list[KillReport] = []
            with pytest.raises(TimeoutError):
                async with asyncio.timeout(after_s):
                    await target.exec(f"sleep {seconds}", on_kill=reports.append)
            assert sleepers(seconds) == []
            assert [report.survivors for report in reports] == [[]]
            assert reports[0].how in ("SIGTERM", "SIGKILL")  # the latter if it forked meanwhile
        assert (await target.exec("echo on")).text == "on\n"


@pytest.mark.usefixtures("long_grace")
async def test_twenty_targets_are_cancelled_at_once(servers: Servers) -> None:
    seconds = unique_duration()
    server = servers.isolated()
    targets = [ssh_target(server) for _ in range(20)]
    reports: list[KillReport] = []
    async with default_timeout():
        for target in targets:
            await target.__aenter__()
        tasks: list[asyncio.Task[object]] = []
        async with asyncio.TaskGroup() as group:
            for target in targets:
                watch = LineCollector()
                running = target.exec(
                    f"echo ready; exec sleep {seconds}", on_line=watch, on_kill=reports.append
                )
                tasks.append(group.create_task(running))
                await watch.wait(lambda seen: "ready" in seen.of("out"))
            for task in tasks:
                task.cancel()
            await wait_for_no_sleepers(seconds)
        assert [report.how for report in reports] == ["SIGTERM"] * 20
        for target in targets:
            await target.__aexit__(None, None, None)


@pytest.mark.skipif(bool(sudo_skip_reason()), reason=sudo_skip_reason() or "-")
async def test_unkillable_process_is_reported_as_a_survivor(servers: Servers) -> None:
    """The script calls sudo itself, so the login account may not signal its child."""
    seconds = unique_duration()
    script = f"sudo -n setsid sh -c 'trap \"\" TERM; echo ready; exec sleep {seconds}'"
    try:
        async with default_timeout(), ssh_target(servers.isolated(), "free") as target:
            reports = await cancel_when_ready(target, script)
            assert reports[0].how == "SIGKILL"
            assert len(reports[0].survivors) >= 1
            await wait_for_sleeper(seconds)
            assert (await target.exec("echo on")).text == "on\n"
    finally:
        kill_and_wait(*sleepers(seconds))

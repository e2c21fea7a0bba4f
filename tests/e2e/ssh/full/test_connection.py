"""The expensive tests of ``../test_connection.py``."""

from __future__ import annotations

import asyncio
import os
import signal

import pytest

from preflight.errors import Reason, TargetError
from tests.e2e.ssh.test_connection import exec_error
from tests.e2e.ssh.test_connection import pytestmark as pytestmark
from tests.support.processes import (
    LineCollector,
    kill_and_wait,
    sleepers,
    unique_duration,
    wait_for_sleeper,
)
from tests.support.ssh_fixtures import Servers, ssh_target
from tests.support.sshd import accounts_skip_reason
from tests.support.waiting import default_timeout


@pytest.mark.skipif(bool(accounts_skip_reason()), reason=accounts_skip_reason() or "-")
async def test_command_that_survives_a_disconnect_is_reported(servers: Servers) -> None:
    """The engine reconnects to look for it, but does not kill it."""
    server = servers.isolated("ClientAliveInterval 94")  # a dedicated server
    seconds = unique_duration()
    try:
        async with (
            default_timeout(),
            ssh_target(server) as target,
            asyncio.TaskGroup() as group,
        ):
            watch = LineCollector()
            running = group.create_task(
                exec_error(target, f"echo ready; exec sleep {seconds}", watch)
            )
            await watch.wait(lambda seen: "ready" in seen.of("out"))
            await wait_for_sleeper(seconds)
            for process in server.processes():
                if not process.marked and "sh" in process.command:
                    os.kill(process.pid, signal.SIGSTOP)  # hang the control shell
            server.cut()
            lost = await running
            assert isinstance(lost, TargetError)
            assert lost.reason is Reason.UNKNOWN_OUTCOME
            assert "it may still be running on the target (pid " in lost.message
            assert len(sleepers(seconds)) == 1
            assert (await target.exec("echo on")).text == "on\n"
    finally:
        kill_and_wait(*(process.pid for process in server.processes()))

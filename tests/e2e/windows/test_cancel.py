"""Cancellation: Ctrl-C, a grace period of two seconds, then the whole process tree is killed."""

import asyncio
import os
import signal

import psutil
import pytest

from preflight.interfaces.target import KillReport
from tests.support.processes import (
    LineCollector,
    kill_and_wait,
)
from tests.support.waiting import default_timeout, eventually
from tests.support.windows.machine import Machine
from tests.support.windows.scripts import SLEEP
from tests.support.windows.targets import TRANSPORTS, open_target, shares_powershell

pytestmark = shares_powershell("powershell-agent")


async def freeze(pid):
    os.kill(pid, signal.SIGSTOP)
    await eventually(lambda: psutil.Process(pid).status() == psutil.STATUS_STOPPED)


async def test_cancelled_call_keeps_the_session(target, machine):
    machine["grace_seconds"] = 30
    watch = LineCollector()
    reports: list[KillReport] = []
    call = target.call(SLEEP, {"seconds": 60}, on_line=watch, on_kill=reports.append)
    running = asyncio.ensure_future(call)
    await watch.wait(lambda seen: seen.of("out") == ["began"])
    running.cancel()
    await asyncio.wait([running])
    assert [(report.op, report.how, report.survivors) for report in reports] == [
        ("call", "SIGINT", [])
    ]
    assert await target.call(SLEEP, {"seconds": 0}) == {"slept": 0}


@pytest.mark.parametrize("transport", TRANSPORTS)
async def test_frozen_agent_does_not_block_disconnecting(tmp_path, transport, monkeypatch):
    monkeypatch.setattr("preflight.targets.windows.session.SHUTDOWN_S", 0.2)
    machine = Machine(tmp_path, fake_agent=True)
    try:
        async with default_timeout(), open_target(machine, transport):
            (pid,) = machine.processes()
            await freeze(pid)
    finally:
        kill_and_wait(*machine.processes())

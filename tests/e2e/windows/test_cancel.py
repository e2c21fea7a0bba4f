"""Cancellation: Ctrl-C, a grace period of two seconds, then the whole process tree is killed."""

import asyncio
import os
import signal

import psutil
import pytest

from preflight.interfaces.target import KillReport, Script
from preflight.targets.windows import scripts
from tests.support.processes import (
    LineCollector,
    kill_and_wait,
    sleepers,
    unique_duration,
)
from tests.support.waiting import default_timeout, eventually
from tests.support.windows.machine import Machine, sh
from tests.support.windows.scripts import SLEEP, assert_responds
from tests.support.windows.targets import TRANSPORTS, open_target, shares_powershell

pytestmark = shares_powershell("powershell-agent")

# sh makes its background jobs ignore Ctrl-C.
INTERRUPTIBLE_SLEEP = "env --default-signal=INT sleep"


async def freeze(pid):
    os.kill(pid, signal.SIGSTOP)
    await eventually(lambda: psutil.Process(pid).status() == psutil.STATUS_STOPPED)


async def cancel_when_sleeping(target, script, seconds, count):
    """Cancel a shell script once it has started ``count`` sleeps, and return the kill reports."""
    reports = []
    running = asyncio.create_task(target.exec(sh(script), on_kill=reports.append))
    await eventually(lambda: len(sleepers(seconds)) >= count)
    running.cancel()
    with pytest.raises(asyncio.CancelledError):
        await running
    return reports


@pytest.mark.full_except("ssh")
async def test_ctrl_c_reaches_the_whole_tree(target, machine):
    machine["grace_seconds"] = 30  # on a busy machine PowerShell needs seconds to exit
    seconds = unique_duration()
    sleep = f"{INTERRUPTIBLE_SLEEP} {seconds}"
    tree = f"{sleep} & sh -c '{sleep} & wait' & sleep {seconds}"
    reports = await cancel_when_sleeping(target, tree, seconds, 3)
    assert sleepers(seconds) == []
    assert [(report.op, report.how, report.survivors) for report in reports] == [
        ("exec", "SIGINT", [])
    ]
    assert reports[0].pid > 1
    await assert_responds(target)


async def test_parents_are_killed_first_even_with_equal_start_times(target):
    scenario = """
        $order = New-Object Collections.ArrayList
        function Get-ParentTable { @{ 5 = 1; 9 = 5; 3 = 9; 7 = 3 } }
        function Get-Survivor { 3, 5, 7, 9 }
        function Stop-Process($Id) { $null = $order.Add($Id) }
        Stop-ProcessTree @{ 3 = 0; 5 = 0; 7 = 0; 9 = 0 }
        Send-PreflightResult @{ order = "$order" }
    """
    script = Script(
        name="kill-order", text=f"& {{\n{scripts.load('process-tree').text}{scenario}}}"
    )
    assert await target.call(script, {}) == {"order": "5 9 3 7"}


async def test_child_started_just_before_the_program_exited_is_killed(target):
    """Unlike Linux, Windows still lists the exited program as the parent."""
    scenario = """
        $running = [Collections.ArrayList]@(9, 11)
        $result = @{}
        function Get-ParentTable { @{ 9 = 5; 11 = 1 } }
        function Get-Process($Id) { if ($Id -in $running) { @{ StartTime = [datetime]1 } } }
        function Stop-Process($Id) { $running.Remove($Id) }
        function Complete-Program { $result.running = "$running" }
        $program = @{ Process = @{ Id = 5 }; Tree = @{ 5 = [datetime]0 }; Signal = 'SIGINT' }
        while (-not $result.Count) { Watch-Program $program }
        Send-PreflightResult $result
    """
    functions = scripts.load("process-tree").text + scripts.load("programs").text
    script = Script(name="late-child", text=f"& {{\n{functions}{scenario}}}")
    assert await target.call(script, {}) == {"running": "11"}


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

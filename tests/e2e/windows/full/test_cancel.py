"""The expensive tests of ``../test_cancel.py``."""

import asyncio

import pytest

from preflight.control import bind_kill_event
from preflight.interfaces.target import UNCONFIRMED, KillReport, Script
from preflight.targets.windows import scripts
from tests.e2e.windows.test_cancel import freeze
from tests.e2e.windows.test_cancel import pytestmark as pytestmark
from tests.support.locking_plugin import assert_cleans_up
from tests.support.processes import (
    LineCollector,
    cancel_when_ready,
    sleepers,
    unique_duration,
    wait_for_no_sleepers,
)
from tests.support.waiting import eventually
from tests.support.windows.machine import sh
from tests.support.windows.scripts import assert_responds
from tests.support.windows.targets import connect

# sh makes its background jobs ignore Ctrl-C.
INTERRUPTIBLE_SLEEP = "env --default-signal=INT sleep"


async def cancel_when_sleeping(target, script, seconds, count):
    """Cancel a shell script once it has started ``count`` sleeps, and return the kill reports."""
    reports = []
    running = asyncio.create_task(target.exec(sh(script), on_kill=reports.append))
    await eventually(lambda: len(sleepers(seconds)) >= count)
    running.cancel()
    with pytest.raises(asyncio.CancelledError):
        await running
    return reports


async def test_process_that_ignores_ctrl_c_is_killed_after_the_grace_period(target):
    seconds = unique_duration()
    stubborn = f"trap '' INT; sleep {seconds} & sleep {seconds}; sleep {seconds}"
    reports = await cancel_when_sleeping(target, stubborn, seconds, 2)
    assert sleepers(seconds) == []
    assert [(report.how, report.survivors) for report in reports] == [("SIGKILL", [])]
    assert reports[0].elapsed_ms > 1900


async def test_kill_skips_the_grace_period(server):
    server.machine["grace_seconds"] = 600
    kill, watch, reports = asyncio.Event(), LineCollector(), []
    interrupted = server.machine.drive / "interrupted"
    text = sh(f"trap 'touch {interrupted}' INT; echo ready; while :; do sleep 0.2; done")
    async with connect(server) as target:
        with bind_kill_event(kill):
            running = asyncio.ensure_future(
                target.exec(text, on_line=watch, on_kill=reports.append)
            )
        await watch.wait(lambda seen: "ready" in seen.of("out"))
        running.cancel()
        await eventually(interrupted.exists)
        kill.set()
        await asyncio.wait([running])
        assert [report.how for report in reports] == ["SIGKILL"]
    assert server.seen.count("Create") == 1, "the agent itself was killed"


async def test_cancel_leaves_other_programs_running(target):
    seconds, other = unique_duration(), unique_duration()
    other_program = asyncio.ensure_future(target.exec(sh(f"{INTERRUPTIBLE_SLEEP} {other}")))
    await eventually(lambda: sleepers(other))
    await cancel_when_ready(target, sh(f"echo ready; exec sleep {seconds}"))
    assert sleepers(seconds) == []
    assert sleepers(other) != []
    other_program.cancel()
    await asyncio.wait([other_program])
    await wait_for_no_sleepers(other)


async def test_frozen_agent_is_killed_with_taskkill(server, monkeypatch):
    monkeypatch.setattr("preflight.targets.windows.session.CANCEL_REPLY_S", 0.3)
    seconds = unique_duration()
    watch = LineCollector()
    reports: list[KillReport] = []
    async with connect(server) as target:
        script = sh(f"echo ready; sleep {seconds}")
        running = asyncio.ensure_future(target.exec(script, on_line=watch, on_kill=reports.append))
        await watch.wait(lambda seen: seen.of("out") == ["ready"])
        (shell,) = server.shells.open.values()
        assert shell.command is not None
        await freeze(shell.command.pid)
        running.cancel()
        await asyncio.wait([running])
        assert [report.how for report in reports] == ["SIGKILL"]
        await wait_for_no_sleepers(seconds)
        await assert_responds(target)


async def test_cancel_on_a_silent_machine_is_unconfirmed(server, monkeypatch):
    monkeypatch.setattr("preflight.targets.windows.session.CANCEL_REPLY_S", 0.2)
    monkeypatch.setattr("preflight.targets.windows.session.CLOSE_S", 0.2)
    monkeypatch.setattr("preflight.targets.winrm.link.CLOSE_S", 0.2)
    watch = LineCollector()
    reports: list[KillReport] = []
    async with connect(server) as target:
        script = sh("echo ready; sleep 60")
        running = asyncio.ensure_future(target.exec(script, on_line=watch, on_kill=reports.append))
        await watch.wait(lambda seen: seen.of("out") == ["ready"])
        server.inject("any", "stall", times=99)
        running.cancel()
        await asyncio.wait([running])
        assert [report.how for report in reports] == [UNCONFIRMED]


async def test_plugin_cleans_up_after_a_cancel(target, machine, tmp_path):
    await assert_cleans_up(target, tmp_path, f"{machine.drive}/ProgramData", sh)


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

"""The expensive tests of ``../test_cancel.py``."""

import asyncio

from preflight.control import bind_kill_event
from preflight.interfaces.target import UNCONFIRMED, KillReport
from tests.e2e.windows.test_cancel import INTERRUPTIBLE_SLEEP, cancel_when_sleeping, freeze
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

"""Which ends of a command leave it lost. ``tests/e2e/ssh`` tests what the next run does."""

import asyncio

import pytest

from preflight.events import TaskFinished, TaskStarted
from preflight.interfaces.target import UNCONFIRMED, KillReport
from tests.support.runner_harness import RootTarget, RunnerHarness, task
from tests.support.waiting import default_timeout

OPERATION = "0123456789abcdef"


@pytest.mark.parametrize(
    ("how", "survivors", "lost"),
    [(UNCONFIRMED, [], [OPERATION]), ("SIGKILL", [7], [OPERATION]), ("SIGTERM", [], [])],
)
async def test_cancelled_command_is_lost_unless_confirmed(monkeypatch, how, survivors, lost):
    real_exec = RootTarget.exec

    async def run_until_cancelled(target, script, *, on_kill=None, **options):
        if script != "endless":
            return await real_exec(target, script, **options)
        try:
            await asyncio.Event().wait()
        finally:
            fields = {"how": how, "survivors": survivors, "operation_id": OPERATION}
            on_kill(KillReport(op="exec", pid=7, elapsed_ms=1, **fields))

    monkeypatch.setattr(RootTarget, "exec", run_until_cancelled)
    harness = RunnerHarness([task("a", change=True, script="endless")])
    async with default_timeout():
        running = asyncio.create_task(harness.runner.run())
        await harness.recorder.wait_for(TaskStarted, phase="apply")
        harness.control.cancel("", "operator")
        assert await running == 130
    (finished,) = harness.recorder.of(TaskFinished)
    assert finished.lost_commands == lost

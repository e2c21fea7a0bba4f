"""A task reports the waits in which its target has nothing to do."""

import os

import pytest
from msgspec.structs import replace

from preflight.errors import Reason, TargetError
from preflight.events import TaskFinished, TaskStarted, TaskWaiting
from preflight.interfaces.module import CheckResult
from preflight.run.sudo.asker import _Source
from preflight.run.sudo.messages import Nobody, SudoAnswer, SudoReply
from preflight.run.task import locks, task_run, task_setup
from preflight.run.task.waits import TaskWaits
from tests.support.runner_harness import FakeModule, RunnerHarness, run, task
from tests.support.waiting import advance_clock, eventually


def wait_until_released(harness, is_waiting, release):
    """Run the harness, and return what its task has reported to wait for."""

    async def meanwhile(_harness):
        await eventually(is_waiting)
        await advance_clock(0)
        await advance_clock(1)
        assert harness.recorder.of(TaskWaiting)
        assert not harness.recorder.of(TaskFinished)
        release()

    assert run(harness, meanwhile=meanwhile) == 0
    return [event.waits_for for event in harness.recorder.of(TaskWaiting, task="a")]


def test_a_wait_for_a_lock_is_reported(monkeypatch):
    machine, resources = f"waits {os.getpid()}", [("service", "a")]

    async def check(_self, _args, _ctx):
        return CheckResult(needs_change=True, resources=resources)

    monkeypatch.setattr(FakeModule, "check", check)
    monkeypatch.setattr(task_setup, "machine_id", lambda *_: machine)
    held = locks._locks_for(machine, resources)
    assert locks._try_acquire_all(held)
    harness = RunnerHarness([task("a")])
    reported = wait_until_released(
        harness,
        lambda: harness.recorder.of(TaskStarted, phase="apply"),
        lambda: locks._release(held),
    )
    assert reported == ["lock", None]


def test_a_wait_for_the_rollout_is_reported(monkeypatch):
    asked, allowed, init = [], [], task_run.TaskRun.__init__

    async def ask(_inputs, _results):
        asked.append(True)
        await eventually(lambda: allowed)
        return True

    def in_rollout(self, context, *args, **kwargs):
        init(self, replace(context, on_checked=ask), *args, **kwargs)

    monkeypatch.setattr(task_run.TaskRun, "__init__", in_rollout)
    harness = RunnerHarness([task("a", change=True)])
    reported = wait_until_released(harness, lambda: asked, lambda: allowed.append(True))
    assert reported == ["rollout", None]


def test_a_wait_for_a_password_is_reported(monkeypatch):
    harness, replies = RunnerHarness([task("a")]), []

    class Operator(Nobody):
        def need(self, need, on_reply):
            replies.append(on_reply)

    async def check(_self, _args, _ctx):
        source = _Source(harness.context.sudo, harness.plans[0].host, only_login=False)
        refusal = TargetError("refused", Reason.SUDO_AUTH_FAILED)
        await source.obtain(lambda _password: advance_clock(0), refusal, "")
        await advance_clock(0)
        return CheckResult(needs_change=False)

    monkeypatch.setattr(FakeModule, "check", check)
    harness.context.sudo.operator = Operator()
    answer = SudoReply("one", SudoAnswer(password="typed-password"))
    reported = wait_until_released(harness, lambda: replies, lambda: replies[0](answer))
    assert reported == ["password", None]


async def test_a_short_wait_causes_no_event():
    events = []
    with TaskWaits("one", "a", events.append).waiting("lock"):
        pass
    await advance_clock(2)
    assert events == []


@pytest.mark.parametrize(("is_closed", "last"), [(False, [None]), (True, [])])
async def test_a_task_waits_until_its_last_wait_ends_or_it_has_a_result(is_closed, last):
    events = []
    waits = TaskWaits("one", "a", events.append)
    with waits.waiting("lock"):
        with waits.waiting("lock"):
            await advance_clock(1)
        if is_closed:
            waits.close()
    assert [event.waits_for for event in events] == ["lock"] * 3 + last

"""The main process's handling of a lost worker."""

from __future__ import annotations

import pytest

from preflight.engine.workers.remote_run import RemoteTargetRun
from preflight.events import ItemFinished, Phase, TargetFinished, TaskFinished, TaskStarted
from tests.support.runner_harness import RunnerHarness, task


def test_lost_worker_fails_every_running_task() -> None:
    harness = RunnerHarness([task("a"), task("b"), task("c"), task("d")])
    run = RemoteTargetRun(harness.plans[0], harness.context, lambda _: None)

    def begin(key: str, phase: Phase) -> None:
        run.handle_event(
            TaskStarted(target="one", task=key, name=key, module="", index=0, phase=phase)
        )

    begin("a", "apply")
    begin("b", "check")
    begin("c", "check")
    run.handle_event(TaskFinished(target="one", task="c", status="ok"))
    run.handle_worker_loss("killed by SIGKILL")
    assert harness.statuses() == {"a": "failed", "b": "failed"}
    assert (harness.reason("a"), harness.reason("b")) == ("unknown_outcome", "target_error")
    (done,) = harness.recorder.of(TargetFinished)
    assert (done.counts.failed, done.counts.ok, done.counts.skipped) == (2, 1, 1)


@pytest.mark.parametrize("dry_run", [False, True])
def test_a_loop_whose_worker_is_lost_after_a_change_is_partly_applied(dry_run: bool) -> None:
    harness = RunnerHarness([task("a")], dry_run=dry_run)
    run = RemoteTargetRun(harness.plans[0], harness.context, lambda _: None)
    phase = "check" if dry_run else "apply"
    run.handle_event(TaskStarted(target="one", task="a", name="a", module="", index=0, phase=phase))
    run.handle_event(ItemFinished(target="one", task="a", index=0, status="changed"))
    run.handle_worker_loss("no reply")
    (result,) = harness.recorder.of(TaskFinished)
    assert result.partly_applied is not dry_run
    assert run.report.outcomes.partly_applied == (set() if dry_run else {"a"})

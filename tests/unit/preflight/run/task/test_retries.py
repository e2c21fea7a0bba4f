"""``retries`` repeats transient failures only."""

from __future__ import annotations

from pathlib import Path
from typing import cast

import pytest
from msgspec import Struct, structs

from preflight.errors import PreflightError, Reason
from preflight.events import TaskOutput
from preflight.interfaces.module import ApplyResult, CheckResult, TaskContext
from preflight.run.task import retries
from preflight.run.task.retries import RetryingModule
from tests.support.loop import in_loop
from tests.support.runner_harness import RunnerHarness, run, task


@pytest.fixture(autouse=True)
def no_delay(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(retries, "FIRST_DELAY_S", 0.0)


def succeeds_on_attempt(number: int, folder: Path) -> str:
    """Return a script that fails until attempt ``number``."""
    return f"echo >>{folder}/tries; [ $(wc -l <{folder}/tries) -ge {number} ]"


@pytest.mark.parametrize("each", [None, ["only"]])
def test_failed_change_is_rechecked_and_retried(tmp_path: Path, each: list[object] | None) -> None:
    once = task("a", change=True, script=succeeds_on_attempt(3, tmp_path))
    harness = RunnerHarness([structs.replace(once, retries=2, for_each=each)])
    assert run(harness) == 0
    assert harness.log == ["one check", "one apply"] * 3
    assert harness.statuses() == {"a": "changed"}
    output = [line.text for event in harness.recorder.of(TaskOutput) for line in event.lines]
    assert output == [f"exit 1 (retrying in 0 s; attempts left: {left})" for left in (2, 1)]


def test_task_fails_when_retries_are_exhausted(tmp_path: Path) -> None:
    once = task("a", change=True, script=succeeds_on_attempt(3, tmp_path))
    harness = RunnerHarness([structs.replace(once, retries=1)])
    assert run(harness) == 1
    assert harness.log == ["one check", "one apply"] * 2


def test_dry_run_never_retries() -> None:
    harness = RunnerHarness([structs.replace(task("a", fail="no"), retries=5)], dry_run=True)
    assert run(harness) == 1
    assert harness.log == ["one check"]


class FailingModule:
    """A module whose apply fails, but whose check then finds nothing to do."""

    def __init__(self, reason: Reason) -> None:
        self.calls: list[str] = []
        self._reason = reason

    async def check(self, args: object, ctx: object) -> CheckResult:
        self.calls.append("check")
        return CheckResult(needs_change=False, message="as wanted")

    async def apply(self, args: object, ctx: object) -> ApplyResult:
        self.calls.append("apply")
        raise PreflightError(self._reason, "no")


class Context(Struct):
    dry_run: bool = False
    after_failure: bool = False
    checked_state: object = None

    def report_progress(self, text: str) -> None:
        """Discard the output."""


CTX = cast("TaskContext", Context())


@in_loop
async def test_change_that_took_effect_is_not_repeated() -> None:
    module = FailingModule(Reason.TARGET_ERROR)
    assert (await RetryingModule(module, 3).apply({}, CTX)).message == "as wanted"
    assert module.calls == ["apply", "check"]


@pytest.mark.parametrize(
    "reason", [Reason.UNKNOWN_OUTCOME, Reason.SUDO_AUTH_FAILED, Reason.INVALID_PARAMS]
)
def test_permanent_and_unknown_failures_are_not_retried(reason: Reason) -> None:
    @in_loop
    async def test() -> None:
        module = FailingModule(reason)
        with pytest.raises(PreflightError):
            await RetryingModule(module, 3).apply({}, CTX)
        assert module.calls == ["apply"]

    test()

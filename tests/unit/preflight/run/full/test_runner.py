"""The expensive tests of ``../ci/test_runner.py``."""

from __future__ import annotations

from typing import Any

import msgspec
import pytest

from preflight.errors import TargetUnreachable
from preflight.interfaces.target import ExecResult
from preflight.run.runner import Runner, RunOptions
from preflight.targets.local.target import LocalTarget
from tests.support.runner_harness import RunnerHarness, run, task
from tests.unit.preflight.run.ci.test_runner import ordered_targets as ordered_targets


@pytest.mark.parametrize(
    ("error", "code"), [(TargetUnreachable("the link was lost"), 1), (KeyError("a bug"), 70)]
)
def test_fact_failure_affects_only_its_target(
    monkeypatch: pytest.MonkeyPatch, error: Exception, code: int
) -> None:
    harness = RunnerHarness([task("a")], targets=("one", "two"))
    entry = harness.plans[0]
    own: dict[str, str | dict[str, str]] = {"x": "own", "y": "own"}
    harness.plans[0] = msgspec.structs.replace(entry, needs_facts=True, own_facts=own)
    left: list[str] = []
    run_script, leave = LocalTarget.exec, LocalTarget.__aexit__

    async def failing(target: LocalTarget, script: str, **options: Any) -> ExecResult:
        if script == "own":
            raise error
        return await run_script(target, script, **options)

    async def record_exit(target: LocalTarget, *exc: Any) -> None:
        left.append(target.name)
        await leave(target, *exc)

    monkeypatch.setattr(LocalTarget, "exec", failing)
    monkeypatch.setattr(LocalTarget, "__aexit__", record_exit)
    harness.runner = Runner(
        harness.plans, harness.context, RunOptions(playbook="site", version="0")
    )
    assert run(harness) == code
    assert sorted(left) == ["one", "two"]
    assert harness.statuses("two") == {"a": "ok"}

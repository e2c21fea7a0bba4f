"""The runner, with local targets and fake modules."""

from __future__ import annotations

import asyncio
from pathlib import Path

import msgspec
import pytest

from preflight.events import (
    CancelFinished,
    Counts,
    PlanRefused,
    RunFinished,
    TargetFinished,
    TargetUnreachableEvent,
    TaskFinished,
    TaskOutput,
    TaskStarted,
)
from preflight.interfaces.module import ApplyResult, Args, TaskContext
from preflight.interfaces.target import UNCONFIRMED, KillReport
from preflight.project.playbook.model import Action, TaskSpec
from preflight.run.runner import RunOptions
from preflight.templating.inputs import Inputs
from tests.support.runner_harness import FakeModule, RunnerHarness, SlowTarget, run, task
from tests.support.waiting import advance_clock, wait_forever, yield_to_loop


@pytest.fixture(autouse=True)
def ordered_targets(monkeypatch: pytest.MonkeyPatch) -> None:
    """Keep a stalled connection from letting the next target overtake it."""
    monkeypatch.setattr("preflight.run.scheduling.limiter.SLOW_CONNECT_S", 3600)


def blocked_task(folder: Path) -> TaskSpec:
    """Return a task that prints a line and then runs until the file ``go`` exists."""
    return task("a", change=True, script=f"echo up; until [ -e {folder}/go ]; do sleep 0.01; done")


def test_apply_runs_only_if_check_finds_a_change() -> None:
    harness = RunnerHarness([task("a", change=True), task("b")])
    assert run(harness) == 0
    assert harness.log == ["one check", "one apply", "one check"]
    assert harness.statuses() == {"a": "changed", "b": "ok"}
    phases = [(event.task, event.phase) for event in harness.recorder.of(TaskStarted)]
    assert phases == [("a", "check"), ("a", "apply"), ("b", "check")]


def test_params_are_reported_once_and_for_the_first_item() -> None:
    each = msgspec.structs.replace(task("b", to="{{ item }}"), for_each=["x", "y"])
    harness = RunnerHarness([task("a", change=True, who="{{ vars.who }}"), each])
    assert run(harness) == 0
    inputs = [(event.task, event.phase, event.params) for event in harness.recorder.of(TaskStarted)]
    assert inputs == [
        ("a", "check", {"change": "true", "who": "Bo"}),
        ("a", "apply", {}),
        ("b", "check", {"to": "x", "for_each": '["x","y"]'}),
    ]


def test_permission_error_suggests_become() -> None:
    denied = {"fail": "can't write /etc/x: Permission denied"}
    harness = RunnerHarness([task("a", **denied)])
    assert run(harness) == 1
    (ended,) = harness.recorder.of(TaskFinished)
    assert ended.error == (
        f"{denied['fail']}; to run as root, set 'become: true' in the task, or use exec --become"
    )


def test_skipped_task_has_a_rendered_name() -> None:
    tasks = [task("a", fail="x"), task("greet {{ vars.who }}"), task("greet {{ vars.nobody }}")]
    harness = RunnerHarness(tasks)
    assert run(harness) == 1
    names = [event.name for event in harness.recorder.of(TaskFinished)]
    assert names == ["a", "greet Bo", "greet {{ vars.nobody }}"]


def test_dry_run_continues_after_failure_due_to_pending_changes() -> None:
    broken = {"fail": "there is no unit player"}
    tasks = [task("install", change=True), task("start", **broken), task("after", change=True)]
    harness = RunnerHarness(tasks, dry_run=True)
    assert run(harness) == 0
    ended = harness.recorder.of(TaskFinished)
    assert [entry.status for entry in ended] == ["changed", "ignored", "changed"]
    assert "until earlier changes are applied: there is no unit player" in ended[1].error
    assert run(RunnerHarness([task("start", **broken), task("after")], dry_run=True)) == 1
    assert run(RunnerHarness(tasks)) == 1


def test_a_dry_run_never_applies() -> None:
    harness = RunnerHarness([task("a", change=True)], dry_run=True)
    assert run(harness) == 0
    assert harness.log == ["one check"]
    assert harness.statuses() == {"a": "changed"}


def test_pending_changes_exit_code_is_opt_in() -> None:
    options = RunOptions(playbook="site", version="0", exit_code_for_changes=True)
    assert run(RunnerHarness([task("a", change=True)], dry_run=True, options=options)) == 4
    assert run(RunnerHarness([task("a")], dry_run=True, options=options)) == 0


def test_a_failure_skips_the_rest_of_its_target_and_no_other_target() -> None:
    tasks = [task("a"), task("b", fail="no"), task("c")]
    harness = RunnerHarness(tasks, targets=("one", "two"))
    assert run(harness) == 1
    for target in ("one", "two"):
        assert harness.statuses(target) == {"a": "ok", "b": "failed", "c": "skipped"}
    assert harness.reason("c") == "dependency-failed"
    assert {event.status for event in harness.recorder.of(TargetFinished)} == {"failed"}


def test_ignored_failure_is_reported_and_stops_nothing() -> None:
    ignored = TaskSpec(key="a", name="a", module="fake", params={"fail": "no"}, ignore_errors=True)
    harness = RunnerHarness([ignored, task("b")])
    assert run(harness) == 0
    assert harness.statuses() == {"a": "ignored", "b": "ok"}
    assert harness.recorder.of(TaskFinished, task="a")[0].error == "no"


def within(action: Action, key: str, **params: object) -> TaskSpec:
    return msgspec.structs.replace(task(f"{action.key}/{key}", **params), action=action)


def test_ignored_action_failure_ends_only_that_action() -> None:
    outer = Action(key="x", name="x", ref="x", ignore_errors=True)
    inner = Action(key="x/y", name="y", ref="y", outer=outer)
    last = TaskSpec(key="b", name="b", module="fake", params={}, depends_on=["x/y/a", "x/z"])
    harness = RunnerHarness(
        [within(inner, "a", fail="no"), within(inner, "b"), within(outer, "z"), last]
    )
    assert run(harness) == 0
    statuses = {"x/y/a": "ignored", "x/y/b": "skipped", "x/z": "skipped", "b": "ok"}
    assert harness.statuses() == statuses
    assert harness.reason("x/z") == "action-failed"


def test_action_condition_uses_the_outer_scope() -> None:
    inputs = Inputs(given={"go": "{{ target.name == 'two' }}"})
    outer = Action(key="x", name="x", ref="x", inputs=inputs)
    inner = Action(key="x/y", name="y", ref="y", outer=outer, when="vars.go", inputs=Inputs())
    harness = RunnerHarness([within(inner, "a", n="{{ vars.go }}")], targets=("one", "two"))
    assert run(harness) == 0
    assert (harness.statuses("one"), harness.statuses("two")) == (
        {"x/y/a": "skipped"},
        {"x/y/a": "ok"},
    )
    assert harness.log == ["two check True"]


def test_cancelling_an_action_stops_all_its_tasks() -> None:
    action = Action(key="x", name="x", ref="x")
    tasks = [within(action, "a", change=True, script="echo up; sleep 300"), within(action, "b")]
    harness = RunnerHarness([*tasks, task("xy")])

    async def cancel(harness: RunnerHarness) -> None:
        await harness.recorder.wait_for(TaskOutput, target="one")
        harness.control.cancel("one/x", "operator")

    run(harness, meanwhile=cancel)
    assert harness.statuses() == {"x/a": "cancelled", "x/b": "cancelled", "xy": "skipped"}


def test_filtered_task_does_not_block_dependents() -> None:
    dependent_task = TaskSpec(key="b", name="b", module="fake", params={}, depends_on=["a"])
    harness = RunnerHarness([task("a"), dependent_task], skipped=frozenset({"a"}))
    assert run(harness) == 0
    assert harness.statuses() == {"a": "skipped", "b": "ok"}
    assert harness.reason("a") == "tag-filtered"


def test_dense_dependencies_between_skipped_tasks_resolve() -> None:
    """Following every path through sixty tasks would take exponential time."""

    def skipped_task(number: int) -> TaskSpec:
        needs = [str(entry) for entry in (number - 1, number - 2) if entry >= 0]
        return msgspec.structs.replace(task(str(number)), when=False, depends_on=needs)

    tasks = [skipped_task(number) for number in range(60)]
    last = msgspec.structs.replace(task("last"), depends_on=["58", "59"])
    harness = RunnerHarness([*tasks, last])
    assert run(harness) == 0
    assert harness.statuses()["last"] == "ok"
    harness = RunnerHarness([*tasks, last])
    harness.control.cancel("one/0", "operator")
    assert run(harness) == 130
    assert harness.statuses()["last"] == "skipped"


def test_a_false_condition_skips_before_the_params_are_rendered() -> None:
    spec = TaskSpec(
        key="a", name="a", module="fake", params={"n": "{{ vars.no }}"}, when="vars.who == 'Al'"
    )
    harness = RunnerHarness([spec])
    assert run(harness) == 0
    assert harness.reason("a") == "when-condition-false"


def test_template_error_names_file_and_line() -> None:
    spec = TaskSpec(key="a", name="a", module="fake", params={"n": "{{ vars.no }}"}, line=7)
    harness = RunnerHarness([spec])
    assert run(harness) == 1
    (done,) = harness.recorder.of(TaskFinished)
    assert done.reason == "template_error"
    assert "site.yml:7" in done.error
    assert "vars.no" in done.error
    assert harness.log == []


def test_template_error_can_be_ignored() -> None:
    spec = msgspec.structs.replace(task("a", n="{{ vars.no }}"), ignore_errors=True)
    harness = RunnerHarness([spec, task("b")])
    assert run(harness) == 0
    assert harness.statuses() == {"a": "ignored", "b": "ok"}


def test_unreachable_target_is_distinct_from_failed() -> None:
    harness = RunnerHarness([task("a")], targets=("dead", "one"))
    assert run(harness) == 1
    assert harness.statuses("one") == {"a": "ok"}
    (event,) = harness.recorder.of(TargetUnreachableEvent)
    assert "127.0.0.1:22" in event.reason
    (done,) = harness.recorder.of(RunFinished)
    assert (done.targets.unreachable, done.targets.failed, done.targets.ok) == (1, 0, 1)


def test_fail_fast_reports_unstarted_targets() -> None:
    options = RunOptions(playbook="site", version="0", concurrency=1, fail_fast=True)
    harness = RunnerHarness(
        [task("a", fail="no")], targets=("one", "two", "three"), options=options
    )
    assert run(harness) == 1
    statuses = {event.target: event.status for event in harness.recorder.of(TargetFinished)}
    assert statuses == {"one": "failed", "two": "not_started", "three": "not_started"}


def test_unstarted_task_counts_match_the_console(tmp_path: Path) -> None:
    options = RunOptions(playbook="site", version="0", concurrency=1)
    waiting = blocked_task(tmp_path)
    harness = RunnerHarness([waiting, task("b")], targets=("one", "dead", "two"), options=options)

    async def cancel(harness: RunnerHarness) -> None:
        await harness.recorder.wait_for(TaskOutput)
        harness.control.cancel("two", "operator")
        (tmp_path / "go").touch()

    assert run(harness, meanwhile=cancel) == 1
    (done,) = harness.recorder.of(RunFinished)
    assert done.tasks == Counts(ok=1, changed=1, unreachable=1, skipped=1, cancelled=2)


def test_concurrency_limits_running_targets() -> None:
    options = RunOptions(playbook="site", version="0", concurrency=1)
    harness = RunnerHarness([task("a")], targets=("one", "two"), options=options)
    assert run(harness) == 0
    order = [event.target for event in harness.recorder.of(TargetFinished)]
    assert order == ["one", "two"]
    assert harness.log == ["one check", "two check"]


def test_slow_connection_delays_no_other_target(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("preflight.run.scheduling.limiter.SLOW_CONNECT_S", 0.1)
    SlowTarget.may_connect = asyncio.Event()
    options = RunOptions(playbook="site", version="0", concurrency=1)
    slow = tuple(f"slow{number}" for number in range(2))
    harness = RunnerHarness([task("a")], targets=(*slow, "one", "two"), options=options)

    async def allow_connection(harness: RunnerHarness) -> None:
        for target in ("one", "two"):
            await harness.recorder.wait_for(TargetFinished, target=target)
        SlowTarget.may_connect.set()

    assert run(harness, meanwhile=allow_connection) == 0
    assert sorted(harness.log[:2]) == ["one check", "two check"]
    started = [event.target for event in harness.recorder.of(TaskStarted)]
    ended = [event.target for event in harness.recorder.of(TargetFinished)]
    assert started == ended  # one after the other


def test_target_cancelled_at_barrier_resumes_with_a_slot(
    tmp_path: Path,
) -> None:
    marker = tmp_path / "marker"
    long = task("a", change=True, script=f"echo up; until [ -e {marker} ]; do sleep 0.01; done")
    tasks = [
        msgspec.structs.replace(long, when="target.name == 'two'"),
        msgspec.structs.replace(task("b"), barrier=True),
        msgspec.structs.replace(task("c"), always=True),
    ]
    options = RunOptions(playbook="site", version="0", concurrency=1)
    harness = RunnerHarness(tasks, targets=("one", "two"), options=options)

    async def cancel(harness: RunnerHarness) -> None:
        await harness.recorder.wait_for(TaskOutput, target="two")
        harness.control.cancel("one/b", "operator")
        await harness.recorder.wait_for(TaskFinished, target="one", task="b")
        await yield_to_loop(20)
        assert harness.log == ["two check", "two apply"]
        marker.touch()

    assert run(harness, meanwhile=cancel) == 130
    assert harness.statuses("one") == {"a": "skipped", "b": "cancelled", "c": "ok"}


def test_with_fail_fast_no_target_overtakes_another(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("preflight.run.scheduling.limiter.SLOW_CONNECT_S", 0.05)
    SlowTarget.may_connect = asyncio.Event()
    options = RunOptions(playbook="site", version="0", concurrency=1, fail_fast=True)
    harness = RunnerHarness([task("a")], targets=("slow", "one"), options=options)

    async def allow_connection(harness: RunnerHarness) -> None:
        await advance_clock(0.3)  # without strict ordering it would lose its slot
        SlowTarget.may_connect.set()

    assert run(harness, meanwhile=allow_connection) == 0
    assert harness.log == ["slow check", "one check"]


def test_crash_affects_one_target_and_exits_70() -> None:
    harness = RunnerHarness([task("a", bug=True)], targets=("one", "two"))
    assert run(harness) == 70
    assert len(harness.recorder.of(TargetFinished)) == 2


def test_stray_cancellation_is_not_reported_as_success(monkeypatch) -> None:
    async def abandon(*_args):
        raise asyncio.CancelledError

    monkeypatch.setattr("preflight.run.target.target_run.TargetRun.run", abandon)
    assert run(RunnerHarness([task("a")])) == 70


def test_every_line_comes_before_the_task_is_reported_finished() -> None:
    harness = RunnerHarness([task("a", change=True, script="seq 2000; echo end >&2")])
    assert run(harness) == 0
    lines = [line for event in harness.recorder.of(TaskOutput) for line in event.lines]
    assert [line.text for line in lines if line.stream == "out"] == [str(n) for n in range(1, 2001)]
    kinds = [type(event) for event in harness.recorder.events]
    last_output = len(kinds) - 1 - kinds[::-1].index(TaskOutput)
    assert last_output < kinds.index(TaskFinished)


def test_next_task_is_skipped_after_a_task_is_cancelled() -> None:
    harness = RunnerHarness([task("a", change=True, script="echo up; sleep 300"), task("b")])

    async def cancel(harness: RunnerHarness) -> None:
        await harness.recorder.wait_for(TaskOutput)
        harness.control.cancel("one/a", "operator")

    assert run(harness, meanwhile=cancel) == 130
    assert harness.statuses() == {"a": "cancelled", "b": "skipped"}
    (done,) = harness.recorder.of(CancelFinished)
    assert done.path == "one/a"
    assert done.elapsed_ms < 30_000


def test_a_cancelled_run_reports_all_remaining_tasks() -> None:
    harness = RunnerHarness(
        [task("a", change=True, script="echo up; sleep 300"), task("b"), task("c")],
        targets=("one", "two"),
        options=RunOptions(playbook="site", version="0", concurrency=1),
    )

    async def cancel(harness: RunnerHarness) -> None:
        await harness.recorder.wait_for(TaskOutput)
        harness.control.cancel("", "signal")

    assert run(harness, meanwhile=cancel) == 130
    assert harness.statuses() == {"a": "cancelled", "b": "cancelled", "c": "cancelled"}
    statuses = {event.target: event.status for event in harness.recorder.of(TargetFinished)}
    assert statuses == {"one": "cancelled", "two": "not_started"}


def test_a_target_is_cancelled_without_touching_the_others(tmp_path: Path) -> None:
    tasks = [blocked_task(tmp_path)]
    harness = RunnerHarness(tasks, targets=("one", "two"))

    async def cancel(harness: RunnerHarness) -> None:
        await harness.recorder.wait_for(TaskOutput, target="one")
        harness.control.cancel("one", "operator")
        await harness.recorder.wait_for(TargetFinished, target="one")
        (tmp_path / "go").touch()

    assert run(harness, meanwhile=cancel) == 130
    assert harness.statuses("one") == {"a": "cancelled"}
    assert harness.statuses("two") == {"a": "changed"}


def test_task_timeout_fails_and_obeys_ignore_errors() -> None:
    spec = TaskSpec(
        key="a",
        name="a",
        module="fake",
        params={"change": True, "script": "sleep 300"},
        timeout=0.2,
        ignore_errors=True,
    )
    harness = RunnerHarness([spec, task("b")])
    assert run(harness) == 0
    assert harness.statuses() == {"a": "ignored", "b": "ok"}
    assert harness.reason("a") == "timeout"


def test_timeout_reports_unconfirmed_termination(monkeypatch: pytest.MonkeyPatch) -> None:
    async def apply(_: FakeModule, _args: Args, ctx: TaskContext) -> ApplyResult:
        try:
            await advance_clock(30)
            return await wait_forever()
        finally:
            ctx.report_kill(KillReport(op="exec", pid=7, how=UNCONFIRMED, elapsed_ms=1))

    monkeypatch.setattr(FakeModule, "apply", apply)
    harness = RunnerHarness([msgspec.structs.replace(task("a", change=True), timeout=30)])
    assert asyncio.run(harness.runner.run()) == 1  # a console counts it as killed, not as failed
    (ended,) = harness.recorder.of(TaskFinished)
    assert ended.error.endswith(
        "timeout of 30 s, and may still be running: its end could not be confirmed"
    )


def test_run_deadline_cancels_remaining_tasks_and_exits_1() -> None:
    options = RunOptions(playbook="site", version="0", timeout=0.2, concurrency=1)
    tasks = [task("a", change=True, script="sleep 300"), task("b")]
    harness = RunnerHarness(tasks, targets=("one", "two"), options=options)
    assert run(harness) == 1
    statuses = {event.target: event.status for event in harness.recorder.of(TargetFinished)}
    assert statuses == {"one": "cancelled", "two": "not_started"}
    # On a slow machine the deadline may pass before any task starts.
    assert {event.reason for event in harness.recorder.of(TaskFinished)} <= {"timeout"}


def test_cancel_of_pending_task_prevents_its_start(tmp_path: Path) -> None:
    harness = RunnerHarness([blocked_task(tmp_path), task("b"), task("c")])

    async def cancel(harness: RunnerHarness) -> None:
        await harness.recorder.wait_for(TaskOutput)
        harness.control.cancel("one/c", "operator")
        (tmp_path / "go").touch()

    assert run(harness, meanwhile=cancel) == 130
    assert harness.statuses() == {"a": "changed", "b": "ok", "c": "cancelled"}
    (done,) = harness.recorder.of(CancelFinished)
    assert done.outcome == "nothing_running"


def test_unknown_transport_makes_target_unreachable() -> None:
    harness = RunnerHarness([task("a")], targets=("none", "one"))
    assert run(harness) == 1
    statuses = {event.target: event.status for event in harness.recorder.of(TargetFinished)}
    assert statuses == {"none": "unreachable", "one": "ok"}


def root_only(key: str, **fields: object) -> TaskSpec:
    defaults: dict[str, object] = {"key": key, "name": key, "module": "root_only", "params": {}}
    return TaskSpec(**{**defaults, **fields})  # pyright: ignore[reportArgumentType]  # tests name real fields


def test_unsupported_plan_is_refused_with_exit_3() -> None:
    harness = RunnerHarness(
        [task("a", change=True), root_only("b"), root_only("c")], targets=("unprivileged",)
    )
    assert run(harness) == 3
    assert harness.log == []
    (event,) = harness.recorder.of(PlanRefused)
    assert [(entry.task, entry.reason) for entry in event.violations] == [
        ("b", "requires-root-violation"),
        ("c", "requires-root-violation"),
    ]
    (done,) = harness.recorder.of(TargetFinished)
    assert (done.status, done.reason) == ("refused", "requires-root-violation")
    assert harness.recorder.of(RunFinished)[0].status == "refused"


def test_refusal_with_a_successful_target_exits_3() -> None:
    harness = RunnerHarness([task("a"), root_only("b", become={})], targets=("unprivileged", "one"))
    assert run(harness) == 0
    harness = RunnerHarness(
        [task("a"), root_only("b", when="target.name == 'unprivileged'")],
        targets=("unprivileged", "x"),
    )
    assert run(harness) == 3
    assert harness.statuses("x") == {"a": "ok", "b": "skipped"}


def test_refusal_with_a_failed_target_exits_1() -> None:
    failing = TaskSpec(
        key="a", name="a", module="fake", params={"fail": "no"}, when="target.name == 'one'"
    )
    harness = RunnerHarness(
        [failing, root_only("b", when="target.name != 'one'")], targets=("unprivileged", "one")
    )
    assert run(harness) == 1
    assert run(RunnerHarness([root_only("b")], targets=("unprivileged", "dead"))) == 1


def test_fail_fast_after_a_refusal_starts_nothing_more_and_exits_3() -> None:
    options = RunOptions(playbook="site", version="0", concurrency=1, fail_fast=True)
    harness = RunnerHarness([root_only("a")], targets=("unprivileged", "one"), options=options)
    assert run(harness) == 3
    statuses = {event.target: event.status for event in harness.recorder.of(TargetFinished)}
    assert statuses == {"unprivileged": "refused", "one": "not_started"}


def test_an_ignored_violation_lets_the_rest_run_and_never_reaches_its_module() -> None:
    harness = RunnerHarness(
        [root_only("a", ignore_errors=True), task("b")], targets=("unprivileged",)
    )
    assert run(harness) == 0
    assert harness.statuses("unprivileged") == {"a": "ignored", "b": "ok"}
    assert harness.log == ["unprivileged check"]


def test_late_cancel_emits_nothing_after_the_last_event() -> None:
    harness = RunnerHarness([task("a")])
    assert run(harness) == 0
    harness.control.cancel("", "operator")
    assert isinstance(harness.recorder.events[-1], RunFinished)


def test_failure_of_a_task_with_an_empty_name_stops_the_target() -> None:
    nameless = msgspec.structs.replace(task("a", fail="no"), name="{{ '' }}")
    harness = RunnerHarness([nameless, task("b")])
    assert run(harness) == 1
    assert harness.statuses() == {"a": "failed", "b": "skipped"}

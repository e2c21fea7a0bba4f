"""Background tasks overlap with the tasks that follow them."""

from __future__ import annotations

from pathlib import Path

import msgspec
import pytest

from preflight.events import CancelFinished, TargetStarted, TaskFinished, TaskOutput, TaskStarted
from preflight.project.playbook.model import Action, TaskSpec
from tests.support.runner_harness import RunnerHarness, run, task


def background_task(key: str, **params: object) -> TaskSpec:
    return msgspec.structs.replace(task(key, **params), background=True)


def dependent_task(key: str, *needs: str, **params: object) -> TaskSpec:
    return msgspec.structs.replace(task(key, **params), depends_on=[*needs])


def until(marker: Path, then: str = ":") -> dict[str, object]:
    """Return the params of a task that runs until a marker file exists."""
    return {"change": True, "script": f"until [ -e {marker} ]; do sleep 0.01; done; {then}"}


def creates_marker(marker: Path) -> dict[str, object]:
    return {"change": True, "script": f"touch {marker}"}


def finish_order(harness: RunnerHarness) -> list[str]:
    return [event.task for event in harness.recorder.of(TaskFinished)]


def test_two_tasks_of_one_target_overlap(tmp_path: Path) -> None:
    entry, other = tmp_path / "one", tmp_path / "other"
    long = until(other, f"touch {entry}")
    barrier = {
        "change": True,
        "script": f"touch {other}; until [ -e {entry} ]; do sleep 0.01; done",
    }
    harness = RunnerHarness([background_task("a", **long), task("b", **barrier), task("c")])
    assert run(harness) == 0
    assert harness.statuses() == {"a": "changed", "b": "changed", "c": "ok"}
    (planned,) = harness.recorder.of(TargetStarted)
    assert [entry.background for entry in planned.tasks] == [True, False, False]


def test_dependent_task_waits_for_background_task(tmp_path: Path) -> None:
    marker = tmp_path / "marker"
    harness = RunnerHarness(
        [
            background_task("a", **until(marker)),
            task("b"),
            background_task("c", **creates_marker(marker)),
            dependent_task("d", "a"),
            task("e"),
        ]
    )
    assert run(harness) == 0
    done = finish_order(harness)
    assert done.index("a") < done.index("d") < done.index("e")


def test_background_failure_skips_unstarted_tasks(tmp_path: Path) -> None:
    marker = tmp_path / "marker"
    tasks = [
        background_task("a", **until(marker, "exit 3")),
        task("b", **creates_marker(marker)),
        dependent_task("c", "a"),
    ]
    harness = RunnerHarness([*tasks, task("d")])
    assert run(harness) == 1
    assert harness.statuses() == {"a": "failed", "b": "changed", "c": "skipped", "d": "skipped"}
    assert [harness.reason(key) for key in "cd"] == ["dependency-failed"] * 2


def test_background_task_finishes_after_another_fails(tmp_path: Path) -> None:
    marker = tmp_path / "marker"
    tasks = [
        background_task("a", **until(marker)),
        task("b", change=True, script=f"touch {marker}; exit 3"),
    ]
    harness = RunnerHarness([*tasks, task("c")])
    assert run(harness) == 1
    assert harness.statuses() == {"a": "changed", "b": "failed", "c": "skipped"}


@pytest.mark.parametrize("path", ["", "one"])
def test_cancel_stops_all_running_tasks(path: str) -> None:
    endless = {"change": True, "script": "echo up; sleep 300"}
    harness = RunnerHarness([background_task("a", **endless), task("b", **endless), task("c")])

    async def cancel(harness: RunnerHarness) -> None:
        for key in "ab":
            await harness.recorder.wait_for(TaskOutput, task=key)
        harness.control.cancel(path, "operator")

    assert run(harness, meanwhile=cancel) == 130
    assert harness.statuses() == dict.fromkeys("abc", "cancelled")
    (done,) = harness.recorder.of(CancelFinished)
    assert done.outcome == "answered"


def test_cancelling_one_task_leaves_the_other_running(tmp_path: Path) -> None:
    marker = tmp_path / "marker"
    endless = {"change": True, "script": "echo up; sleep 300"}
    harness = RunnerHarness(
        [
            background_task("a", **endless),
            task("b", **until(marker)),
            dependent_task("c", "a"),
            task("d"),
        ]
    )

    async def cancel(harness: RunnerHarness) -> None:
        await harness.recorder.wait_for(TaskOutput, task="a")
        await harness.recorder.wait_for(TaskStarted, task="b", phase="apply")
        harness.control.cancel("one/a", "operator")
        await harness.recorder.wait_for(TaskFinished, task="a")
        marker.touch()

    assert run(harness, meanwhile=cancel) == 130
    assert harness.statuses() == {"a": "cancelled", "b": "changed", "c": "skipped", "d": "skipped"}


def test_background_action_keeps_its_task_order(tmp_path: Path) -> None:
    marker = tmp_path / "marker"
    action = Action(key="x", name="x", ref="x", background=True)
    inside = [
        task("x/a", **until(marker)),
        task("x/b", change=True, script="sleep 0.1"),
        task("x/c"),
    ]
    inside = [msgspec.structs.replace(entry, action=action) for entry in inside]
    harness = RunnerHarness(
        [*inside, task("d", **creates_marker(marker)), dependent_task("e", "x/b"), task("f")]
    )
    assert run(harness) == 0
    done = finish_order(harness)
    assert [key for key in done if key.startswith("x/")] == ["x/a", "x/b", "x/c"]
    assert done.index("x/b") < done.index("e") < done.index("f")


def test_barrier_in_background_action_runs_exclusively() -> None:
    action = Action(key="x", name="x", ref="x", background=True)
    slow = {"change": True, "script": "sleep 0.1"}
    barrier = msgspec.structs.replace(task("x/b", **slow), barrier=True)
    inside = [
        msgspec.structs.replace(entry, action=action) for entry in (task("x/a", **slow), barrier)
    ]
    harness = RunnerHarness([*inside, task("c")], targets=("one", "two"))
    assert run(harness) == 0
    for target in ("one", "two"):
        assert list(harness.statuses(target)) == ["x/a", "x/b", "c"]


def test_actions_and_imports_wait_for_their_background_tasks() -> None:
    slow = {"change": True, "script": "sleep 0.1"}
    action = Action(key="x", name="x", ref="x", file=Path("base.yml"))
    inside = msgspec.structs.replace(
        background_task("x/a", **slow), action=action, file=Path("action.yml")
    )
    imported = msgspec.structs.replace(background_task("b", **slow), file=Path("base.yml"))
    own = msgspec.structs.replace(task("c"), file=Path("site.yml"))
    harness = RunnerHarness([inside, imported, own])
    assert run(harness) == 0
    order = [(type(entry), entry.task) for entry in harness.recorder.events if entry.task]
    for first, then in (("x/a", "b"), ("b", "c")):
        assert order.index((TaskFinished, first)) < order.index((TaskStarted, then))


@pytest.mark.parametrize(("first", "then"), [("plugin", "plugin"), ("fake", "reboot")])
def test_plugin_tasks_are_serial_and_reboot_waits_for_all(first: str, then: str) -> None:
    slow = msgspec.structs.replace(
        background_task("a", change=True, script="sleep 0.1"), module=first
    )
    other = msgspec.structs.replace(task("b"), module=then, ignore_errors=True)
    harness = RunnerHarness([slow, other])
    assert run(harness) == 0
    assert finish_order(harness) == ["a", "b"]


def test_crash_in_background_task_is_reported() -> None:
    harness = RunnerHarness(
        [background_task("a", bug=True), task("b", change=True, script="sleep 300")]
    )
    assert run(harness) == 70

"""A task's diff, and the messages shown when there is none."""

from __future__ import annotations

import pytest

from preflight.events import (
    Change,
    ItemFinished,
    Phase,
    TargetStarted,
    TargetUnreachableEvent,
    TaskProgress,
)
from preflight_tui.console.feed.feeds import MemoryRecord
from preflight_tui.demo.scene import Scene
from preflight_tui.views.logs.log import LogReader
from preflight_tui.views.run_screens.detail import MAX_DIFF_LINES, task_diff
from preflight_tui.views.store import Store
from preflight_tui.views.text.parts import text_of
from tests.unit.preflight_tui.views.ci.test_store import store_from

NAMES = ["ok", "changed", "skipped", "failed", "broken", "check", "apply", "waiting"]


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("ok", "The check found no changes."),
        ("changed", "The module did not report a diff."),
        ("skipped", "Nothing was checked: skipped"),
        ("failed", "Nothing was checked: no such user"),
        ("broken", "The module did not report a diff."),
        ("check", "The diff is available once the task has finished."),
        ("apply", "The diff is available once the task has finished."),
        ("waiting", "Nothing was checked: waiting"),
    ],
)
def test_missing_diff_is_explained_by_the_tasks_state(name: str, expected: str) -> None:
    scene = Scene()
    scene.start(["web"], [(name, "shell") for name in NAMES])
    scene.contact("web")
    scene.run("web", 0, "ok")
    scene.run("web", 1, "changed")
    scene.end("web", 2, "skipped")
    scene.run("web", 3, "failed", error="no such user")
    scene.begin("web", 4, "apply")
    scene.end("web", 4, "failed")
    scene.begin("web", 5, "check")
    scene.begin("web", 6, "apply")
    (line,) = task_diff(store_from(scene.lines), 0, NAMES.index(name))
    assert text_of(line) == expected


def items(count: int, mode: Phase = "check") -> tuple[Store, LogReader]:
    """Return a run whose only task has ``count`` items, the first without changes."""
    scene = Scene()
    scene.start(["web"], [("files", "file")], mode=mode)
    scene.contact("web")
    scene.begin("web", 0)
    for index in range(count):
        change = Change(path=f"/srv/{index}", before=None, after="new")
        changes = [change] if index and mode == "check" else []
        scene.emit(
            ItemFinished(target="web", task="t01", index=index, status="changed", changes=changes)
        )
    scene.emit(TaskProgress(target="web", task="t01", done=count, total=count))
    scene.end("web", 0, "changed")
    record = MemoryRecord()
    for line in scene.lines:
        record.add(line)
    store = store_from(scene.lines)
    return store, LogReader(record, store.log(("web", "t01")))


def test_item_diffs_are_read_from_the_record() -> None:
    store, reader = items(3)
    lines = [text_of(line) for line in task_diff(store, 0, 0, reader.changed_items())]
    assert lines == ["item 1", "/srv/1  new", "+new", "", "item 2", "/srv/2  new", "+new", ""]


def test_item_diffs_are_limited() -> None:
    store, reader = items(MAX_DIFF_LINES)
    *shown, last = task_diff(store, 0, 0, reader.changed_items())
    assert len(shown) == MAX_DIFF_LINES
    assert text_of(last) == "More items differ: the task's output lists them."


def test_apply_explains_why_item_diffs_are_missing() -> None:
    store, reader = items(3, mode="apply")
    (line,) = task_diff(store, 0, 0, reader.changed_items())
    assert text_of(line) == "Diffs of loop items are recorded only in a dry run."


def test_unreachable_target_was_not_checked() -> None:
    scene = Scene()
    scene.start(["web"], [("one", "shell"), ("two", "shell")])
    scene.emit(TargetStarted(target="web", transport="ssh", tasks=scene.tasks))
    scene.emit(TargetUnreachableEvent(target="web", reason="connect: refused"))
    store = store_from(scene.lines)
    for column in (0, 1):
        (line,) = task_diff(store, 0, column)
        assert text_of(line) == "Nothing was checked: connect: refused"

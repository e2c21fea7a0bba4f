from __future__ import annotations

import pytest

from preflight.errors import Reason
from preflight.events import Change, Status, TaskFinished
from preflight_tui.demo.scene import Scene
from preflight_tui.views.results.script_run import OneTask
from preflight_tui.views.run_screens.detail import cell_lines, status_text, task_diff
from preflight_tui.views.run_screens.summary import exit_summary, find_problems
from preflight_tui.views.run_screens.target_filter import matching_rows
from preflight_tui.views.run_screens.task_tree import task_lines
from preflight_tui.views.run_screens.unfinished import has_unfinished
from preflight_tui.views.text.cells import cell_width
from preflight_tui.views.text.parts import text_of
from tests.unit.preflight_tui.views.ci.test_store import store_from


@pytest.mark.parametrize("status", ["changed", "failed", "ignored", "cancelled"])
def test_details_list_only_applied_changes_but_the_diff_shows_all(status: Status) -> None:
    scene = Scene()
    scene.start(["web"], [("files", "file")])
    scene.contact("web")
    scene.begin("web", 0, "apply")
    scene.end("web", 0, status, changes=[Change(path="/srv/a", before=None, after="new")])
    store = store_from(scene.lines)
    lines = [text_of(line).split() for line in cell_lines(store, 0, 0)]
    assert (["change", "/srv/a"] in lines) == (status == "changed")
    assert text_of(task_diff(store, 0, 0)[0]) == "/srv/a  new"


@pytest.mark.parametrize(("width", "shown"), [(0, 28), (60, 28), (94, 61), (200, 74)])
def test_long_task_name_leaves_room_for_the_duration(width: int, shown: int) -> None:
    scene = Scene()
    scene.start(["web"], [("とても長い名前の仕事" * 3 + "x" * 14, "file"), ("b", "file")])
    scene.contact("web")
    for number in (0, 1):
        scene.begin("web", number, "apply")
        scene.end("web", number, "changed")
    first, second = map(text_of, task_lines(store_from(scene.lines), 0, width))
    assert cell_width(first.partition("  file")[0]) == len("~ 01 ") + shown
    assert cell_width(first) == cell_width(second)


def test_exit_summary_has_full_target_names() -> None:
    name = "kiosk-in-the-upper-hall-beside-the-large-window-on-the-left-001"
    scene = Scene()
    scene.start([name], [("files", "file")])
    scene.contact(name)
    scene.end(name, 0, "failed", error="no")
    scene.finish("failed", 1, failed=1)
    assert any(f" {name} " in line for line in exit_summary(store_from(scene.lines), "r", "7f3a"))


def test_task_names_align_past_number_99() -> None:
    scene = Scene()
    scene.start(["web"], [("step", "file")] * 100)
    scene.contact("web")
    lines = task_lines(store_from(scene.lines), 0)
    assert {text_of(lines[at]).index("step") for at in (0, 98, 99)} == {6}


@pytest.mark.parametrize("status", ["failed", "skipped"])  # the second in an old record
def test_finished_target_reports_an_unapproved_change(status) -> None:
    scene = Scene()
    scene.start(["web"], [("a", "file"), ("b", "file")])
    scene.contact("web")
    scene.begin("web", 0)
    scene.end("web", 0, status, reason="not-as-reviewed")
    scene.run("web", 1)
    scene.close("web")
    store = store_from(scene.lines)
    assert status_text(store, 0) == ("≢ not as reviewed: 01 a", "warning")
    assert [problem.column for problem in find_problems(store)] == [0]
    assert matching_rows(store, "moved") == [0]
    assert not matching_rows(store, "failed")
    assert has_unfinished(store), "the retry command runs it again"


@pytest.mark.parametrize(
    ("reason", "shown"),
    [("module_error", "last line"), ("unknown_outcome", "contact was lost"), ("timeout", "cause")],
)
def test_output_explains_only_a_script_that_failed_by_itself(reason: str, shown: str) -> None:
    scene = Scene()
    scene.start(["web"], [("df", "shell")])
    scene.contact("web")
    scene.end("web", 0, "failed", reason=reason, error="cause")
    scene.close("web", "failed")
    store = store_from(scene.lines)
    store.results.script, store.grid.rows[0].answer = OneTask(), "last line"
    assert shown in status_text(store, 0)[0]


@pytest.mark.parametrize(
    ("status", "reason", "text"),
    [
        ("ignored", Reason.MODULE_ERROR, "up to date, 2 ignored"),
        ("changed", Reason.MODULE_ERROR, "2 changed, 2 ignored"),  # loops with a failed item
        ("ignored", Reason.UNKNOWN_VALUE, "up to date"),  # they only wait for earlier changes
    ],
)
def test_a_row_counts_its_own_ignored_failures(status: Status, reason: str, text: str) -> None:
    scene = Scene()
    scene.start(["a", "b"], [("one", "shell"), ("two", "shell")])
    for task in (0, 1):
        scene.run("a", task, status, error="exit 1", reason=reason)
        scene.run("b", task)
    scene.close("a")
    scene.close("b")
    store = store_from(scene.lines)
    assert [status_text(store, row)[0] for row in (0, 1)] == [text, "up to date"]


@pytest.mark.parametrize(
    ("available", "start"),
    [(40, "✗ 01 cp: "), (50, "✗ 01 Deploy the…: cp: "), (60, "✗ 01 Deploy the player: cp: ")],
)
def test_the_cause_of_a_failure_gets_room_before_the_name_of_its_task(available, start):
    scene = Scene()
    scene.start(["a"], [("Deploy the player", "shell")])
    scene.contact("a")
    scene.begin("a", 0, "apply")
    error = "cp: cannot stat 'a': No such file or directory"
    scene.emit(TaskFinished(target="a", task="t01", status="failed", error=error))
    assert status_text(store_from(scene.lines), 0, available)[0].startswith(start)


def test_the_summary_says_why_machines_with_one_error_are_apart():
    scene = Scene()
    scene.start(["a", "b"], [("Deploy", "shell")])
    error = "denied (the script ended with exit code 1)"
    failure = {"task": "t01", "status": "failed", "error": error, "reason": Reason.MODULE_ERROR}
    for name, line in (("a", "no branch"), ("b", "no compiler")):
        scene.contact(name)
        scene.begin(name, 0, "apply")
        scene.emit(TaskFinished(target=name, output_tail=["denied", line], **failure))
    reasons = [row.reason for row in find_problems(store_from(scene.lines))]
    assert reasons == [f"{error}; later: no {each}" for each in ("branch", "compiler")]

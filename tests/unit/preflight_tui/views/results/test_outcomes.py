"""The one word for each target of a run, and the status beside its row."""

from __future__ import annotations

import pytest
from msgspec.structs import replace

from preflight.events import (
    Counts,
    Line,
    PlannedTask,
    PluginFailed,
    RunStarted,
    TargetFinished,
    TargetInfo,
    TargetReady,
    TargetStarted,
    TaskFinished,
    TaskOutput,
)
from preflight_tui.demo.scenes import SCENES
from preflight_tui.views.logs.log import log_rows
from preflight_tui.views.run_screens import header
from preflight_tui.views.run_screens.detail import state_reason, status_text
from preflight_tui.views.store import Store
from preflight_tui.views.tasks.states import State
from preflight_tui.views.text.clock import EngineClock

RUN = RunStarted(mode="apply", playbook="p", path="p.yml", targets=["a"], version="1")


def store_of(*events):
    store = Store(EngineClock())
    for event in events:
        store.update(event)
    return store


@pytest.mark.parametrize("name", sorted(set(SCENES) - {"fleet", "review"}))
def test_every_target_is_counted_once_and_only_those_in_order_are_green(name):
    store = Store(EngineClock())
    for line in SCENES[name]().lines:
        store.feed(line)
        grid = store.grid
        by_outcome = store.rows_by_outcome(is_over=grid.finished is not None)
        counted = sorted(row for rows in by_outcome.values() for row in rows)
        assert counted == list(range(len(grid.rows)))
        shares = header.progress(store, is_over=grid.finished is not None)[0]
        green = sum(share.fraction for share in shares if share.style == "ok")
        quiet = {State.OK, State.SKIPPED, State.IGNORED, State.ABSENT}
        in_order = [
            row
            for row, cells in zip(grid.rows, grid.cells, strict=True)
            if row.status == "ok" and set(cells) <= quiet
        ]
        assert round(green * len(grid.rows)) == len(in_order)


@pytest.mark.parametrize(("family", "module"), [("linux", "shell"), ("windows", "powershell")])
def test_a_scripts_row_has_one_task_and_the_targets_answer(family, module):
    tasks = [PlannedTask(key=key, name="uptime", module=key) for key in ("shell", "powershell")]
    output = [Line(stream="out", text=text) for text in ("first", "\x1b[1mup 3 days", " ")]
    store = store_of(
        replace(RUN, path="/site/.preflight/commands/1.yml"),
        TargetStarted(target="a", transport="ssh", tasks=tasks),
        TargetReady(target="a", info=TargetInfo(family=family)),
        TaskOutput(target="a", task=module, lines=output),
        *(
            TaskFinished(target="a", task=key, status="changed" if key == module else "skipped")
            for key in ("shell", "powershell")
        ),
        TargetFinished(target="a", status="ok", counts=Counts(changed=1, skipped=1)),
    )
    assert [state for state in store.grid.cells[0] if state != State.ABSENT] == [State.CHANGED]
    assert status_text(store, 0)[0] == "up 3 days"


def test_a_failing_plugins_row_begins_with_the_cause():
    path = "/a/very/long/path/preflight-plugin-projector"
    error = f"{path} exited (status 3) before responding to initialize"
    failed = TaskFinished(
        target="a",
        task="on",
        module="projector",
        status="failed",
        reason="plugin_start",
        error=error,
    )
    store = store_of(
        RUN,
        PluginFailed(
            target="a",
            plugin="projector",
            path=path,
            reason="plugin_start",
            error=error,
            stderr_tail=["Traceback", "no serial port", ""],
        ),
        failed,
        TargetFinished(target="a", status="failed", counts=Counts(failed=1)),
    )
    assert status_text(store, 0, 23)[0] == "✗ 01 on: no serial port"
    assert state_reason(store, 0, 0) == "exited (status 3) before responding to initialize"
    assert [row.kind for row in log_rows(failed)] == ["result", "error"]


def test_target_beyond_the_concurrency_waits_instead_of_connecting():
    started = [TargetStarted(target=name, transport="ssh") for name in "ab"]
    store = store_of(replace(RUN, targets=["a", "b"], concurrency=1), *started)

    def second_target_after(*events):
        for event in events:
            store.update(event)
        assert 1 in store.take_changes().rows
        outcomes = store.rows_by_outcome(is_over=False)
        (outcome,) = (outcome for outcome, rows in outcomes.items() if 1 in rows)
        return status_text(store, 1)[0], outcome[0]

    assert second_target_after() == ("connecting", "running")
    assert second_target_after(TargetReady(target="a", info=TargetInfo())) == ("waiting", "waiting")
    finished = TargetFinished(target="a", status="ok", counts=Counts())
    assert second_target_after(finished) == ("connecting", "running")

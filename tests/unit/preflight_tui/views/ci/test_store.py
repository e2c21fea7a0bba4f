"""The store and the text built from it, across all scenes."""

from __future__ import annotations

from datetime import UTC

import pytest

from preflight.events import (
    Event,
    PlannedTask,
    PluginStopped,
    RunStarted,
    TargetInfo,
    TargetReady,
    TargetStarted,
    TaskFinished,
    TaskOutput,
    TaskStarted,
    encode,
)
from preflight_tui.demo.scene import Scene
from preflight_tui.demo.scenes import SCENES as ALL_SCENES
from preflight_tui.demo.scenes import review
from preflight_tui.views.plugins import capabilities, plugin_text
from preflight_tui.views.run_screens import cancel_text, detail, header, summary
from preflight_tui.views.run_screens.summary import exit_summary
from preflight_tui.views.run_screens.task_tree import task_lines
from preflight_tui.views.store import Store
from preflight_tui.views.tasks.states import APPEARANCES, State, in_ascii
from preflight_tui.views.text.clock import EngineClock
from preflight_tui.views.text.parts import text_of
from preflight_tui.views.wire import wire_text
from preflight_tui.views.wire.frames import MAX_FRAMES, Wire

# The first 43 targets of "review" cover all its changes, and "fleet" adds nothing new.
SCENES = {**ALL_SCENES, "review": lambda: review(43)}
del SCENES["fleet"]


def store_from(lines: list[bytes]) -> Store:
    store = Store(EngineClock())
    store.feed_all(lines)
    return store


def render_all(store: Store) -> list[str]:
    """Render all the text that any screen could show."""
    rows, columns = range(len(store.grid.rows)), range(-1, len(store.grid.columns))
    plugins = store.plugins
    _, words, right = header.progress(store, is_over=False)
    lines = [header.task_counts(store), header.compact_status(store)]
    lines += [item.parts for item in (*words, *right)]
    for side in header.title(store, live=True):
        lines += [item.parts for item in side]
    for row in rows:
        lines.append([detail.status_text(store, row)])
        lines += cancel_text.confirmation_lines(store, store.grid.rows[row].target)
        lines += task_lines(store, row)
        for column in columns:
            lines += detail.cell_lines(store, row, column)
            lines.append([(detail.cell_title(store, row, column), "")])
            if column >= 0:
                path = f"{store.grid.rows[row].target}/{store.grid.columns[column].key}"
                lines += cancel_text.confirmation_lines(store, path)
    for name in plugins.names:
        lines += [plugin_text.plugin_line(plugins, name), *capabilities.explain(plugins, name, 76)]
        lines += plugin_text.detail_lines(plugins, name, zone=UTC)
    lines += [
        *capabilities.table(plugins, 76),
        *capabilities.table(plugins, 999),
        *cancel_text.lines(store),
        cancel_text.heading(store),
    ]
    lines += [*cancel_text.notes(store), *cancel_text.run_confirmation_lines(store)]
    lines += summary.result_lines(store, live=False, record="somewhere")
    lines += [problem.parts for problem in summary.find_problems(store)]
    wire, now = store.wire, store.clock.now()
    for frame in wire.frames:
        for width in (40, 76, 120):
            columns = wire_text.allocate_widths(wire, width)
            lines.append(wire_text.line(wire, frame, zone=UTC, columns=columns))
        lines += wire_text.detail(wire, frame, zone=UTC)
        lines += [*wire_text.pretty(frame.event.preview)]
        lines += wire_text.timeline(wire, frame, now=now, width=60)
    lines += [*wire_text.flight_lines(wire, now), *wire_text.fault_lines(wire, zone=UTC)]
    return [*map(text_of, lines), *exit_summary(store, "somewhere", "7f3a")]


@pytest.mark.full_except("hostile", "wire", "lost")
@pytest.mark.parametrize("name", sorted(SCENES))
def test_truncated_scene_renders(name: str) -> None:
    lines = SCENES[name]().lines
    step = max(1, len(lines) // 12)
    store = store_from([])
    for end in range(0, len(lines) + 1, step):
        store.feed_all(lines[max(0, end - step) : end])
        render_all(store)


@pytest.mark.parametrize("name", sorted(SCENES))
def test_header_counts_match_the_cells(name: str) -> None:
    store = store_from(SCENES[name]().lines)
    for state in State:
        assert store.grid.counts[state] == sum(row.count(state) for row in store.grid.cells)


@pytest.mark.parametrize("name", ["green", "failures", "killed"])
def test_cells_match_the_run_totals(name: str) -> None:
    store = store_from(SCENES[name]().lines)
    finished = store.grid.finished
    assert finished is not None
    assert store.grid.done == store.grid.total
    assert finished.tasks.ok == store.grid.counts[State.OK]
    assert finished.tasks.changed == store.grid.counts[State.CHANGED]


def test_dry_run_marks_cells_as_would_change() -> None:
    from preflight_tui.demo.scene import Scene

    scene = Scene()
    scene.start(["web"], [("one", "file")], mode="check")
    scene.contact("web")
    scene.run("web", 0, "changed")
    assert store_from(scene.lines).grid.state(0, 0) is State.WOULD_CHANGE


def test_unknown_lines_are_counted_and_ignored() -> None:
    store = store_from([b"", b'{"type":"from_the_future"}', b"not json", b'{"type":"run_st'])
    assert (store.events, store.unknown) == (0, 4)
    assert (
        store.position
        == sum(map(len, [b"", b'{"type":"from_the_future"}', b"not json"])) + 3 + 15 + 1
    )


def test_unannounced_targets_and_tasks_are_added() -> None:
    started = TaskStarted(target="new", task="k", name="n", module="m", index=0, phase="apply")
    store = store_from([encode(started).rstrip(b"\n")])
    assert store.grid.rows[0].name == "new"
    assert store.grid.columns[0].name == "n"
    assert store.grid.state(0, 0) is State.APPLYING


def test_changes_are_reported_once() -> None:
    store = store_from(SCENES["running"]().lines)
    first = store.take_changes()
    assert first.reshaped
    assert first.plugins
    assert ("web-002", "t05") in first.logs
    assert not store.take_changes().any
    event = TaskOutput(target="web-002", task="t05", lines=[])
    store.feed(encode(event).rstrip(b"\n"))
    assert not store.take_changes().any


def test_grace_period_uses_the_engine_clock() -> None:
    now = [0.0]
    store = Store(EngineClock(lambda: now[0]))
    store.feed_all(SCENES["stopping"]().lines)
    row = store.cancels.rows["web-002", "t05"]
    left = row.grace_remaining_s(store.clock.now())
    now[0] += 1.0
    assert abs(left - 1.0 - row.grace_remaining_s(store.clock.now())) < 0.01
    now[0] += 5.0
    assert row.grace_remaining_s(store.clock.now()) == 0.0


def test_plugin_exit_on_another_target_does_not_affect_a_cancel() -> None:
    store = store_from(SCENES["stopping"]().lines)
    event = PluginStopped(target="web-999", plugin="signage_sync", pid=1, how="killed")
    store.feed(encode(event).rstrip(b"\n"))
    assert store.cancels.rows["web-002", "t05"].state == "sent"


def test_late_result_does_not_hide_a_kill() -> None:
    store = store_from(SCENES["killed"]().lines)
    late = TaskFinished(target="web-004", task="t06", status="ok")
    store.feed(encode(late).rstrip(b"\n"))
    assert store.grid.state(3, 5) is State.KILLED


def test_every_symbol_has_a_distinct_ascii_fallback() -> None:
    shown = [in_ascii(appearance.symbol) for appearance in APPEARANCES.values()]
    assert all(len(text) == 1 and text.isascii() for text in shown)
    assert len(set(shown)) == len(shown)
    assert in_ascii("日本") == "????"


def test_wire_evicts_and_counts_old_frames() -> None:
    from preflight.events import WireFrame

    store = Wire()
    for number in range(MAX_FRAMES + 10):
        store.frame(WireFrame(plugin="p", dir="out", kind="check", bytes=10, id=number))
    assert (store.count, store.dropped, len(store.frames)) == (
        MAX_FRAMES + 10,
        10,
        MAX_FRAMES,
    )
    assert store.get(3) is None
    store.frame(WireFrame(plugin="p", dir="in", kind="result", bytes=5, id=MAX_FRAMES))
    answer = store.frames[-1]
    request = store.get(answer.pair)
    assert request is not None
    assert request.event.id == MAX_FRAMES
    assert request.pair == answer.number
    assert [instance.event.kind for instance in store.matching("result !to-plugin")] == ["result"]


def test_cancel_may_finish_before_its_task() -> None:
    from preflight.events import CancelFinished

    lines = SCENES["finished-first"]().lines[:-2]
    store = store_from(lines)
    ended = CancelFinished(path="web-001/t01", outcome="answered", elapsed_ms=40)
    result = TaskFinished(target="web-001", task="t01", status="cancelled", reason="cancelled")
    for event in (ended, result):
        store.feed(encode(event).rstrip(b"\n"))
    assert store.grid.state(0, 0) is State.CANCELLED
    assert store.cancels.rows["web-001", "t01"].state == "cancelled"


def test_planned_plugin_is_listed_before_it_starts() -> None:
    scene = SCENES["plugins"]()
    store = Store(EngineClock(), builtins=frozenset({"shell"}))
    store.feed_all(scene.lines[:2])
    planned = sorted(task.module for task in scene.tasks)
    assert store.plugins.names == [*sorted([*planned, "copy"]), "marker_file"]
    states = {
        instance.state
        for instance in store.plugins.instances.values()
        if instance.plugin in planned
    }
    assert states == {"discovered"}


def test_refused_plan_marks_its_plugin_as_failed() -> None:
    store = Store(EngineClock(), builtins=frozenset())
    store.feed_all(SCENES["plugins"]().lines[:2])
    from preflight.events import PlanRefused, Violation

    violation = Violation(
        task="t01", module="nas_mount", reason="unknown_module", message="there is no such plugin"
    )
    refused = PlanRefused(target="web-001", violations=[violation])
    store.feed(encode(refused).rstrip(b"\n"))
    instance = store.plugins.instances["nas_mount", "web-001"]
    assert (instance.state, instance.reason) == ("failed", "unknown_module")


def test_unusable_plugin_file_is_shown_with_a_hint() -> None:
    store = Store(EngineClock(), builtins=frozenset())
    store.feed_all(SCENES["plugins"]().lines[:1])
    instance = store.plugins.instances["copy", ""]
    assert instance.state == "failed"
    assert "chmod +x" in instance.error
    assert store.plugins.names[0] == "copy"
    lines = [text_of(line) for line in plugin_text.search_path_lines(store.plugins)]
    assert ["3 found" in line for line in lines] == [True, True, False]
    assert lines[1].endswith("user  1 not usable")


def test_exit_of_an_inspected_plugin_does_not_affect_a_cancel() -> None:
    store = store_from(SCENES["stopping"]().lines)
    event = PluginStopped(plugin="signage_sync", pid=1, how="closed", exit_code=0)
    store.feed(encode(event).rstrip(b"\n"))
    assert store.cancels.rows["web-002", "t05"].state == "sent"


def test_exit_summary_of_an_unfinished_run() -> None:
    store = store_from(SCENES["running"]().lines)
    expected = ["site.yml: the run continues: preflight-tui attach 7f3a"]
    assert exit_summary(store, "record", "7f3a") == expected
    expected = ["site.yml: the run is being cancelled: preflight-tui attach 7f3a"]
    assert exit_summary(store, "record", "7f3a", cancelled=True) == expected
    expected = ["site.yml: replay closed early: preflight-tui replay 7f3a"]
    assert exit_summary(store, "record", "7f3a", replay=True) == expected


def test_exit_summary_of_a_finished_run() -> None:
    last = exit_summary(store_from(SCENES["failures"]().lines), "record", "7f3a")
    assert last[0].startswith("site.yml: finished with failures in 00:14: 2 failed, 1 refused")
    assert "  ~ changed on 4 machines: write vhost" in last
    assert any(line.startswith("  x ignored on web-002: check tls: ") for line in last)
    assert last[-1] == "retry   preflight-tui retry 7f3a"
    last = exit_summary(store_from(SCENES["green"]().lines), "record", "7f3a")
    assert last[-1] == "reopen  preflight-tui replay 7f3a"


def test_exit_summary_aligns_failures_and_lists_cancelled_targets() -> None:
    names = ["pc", *(f"museum-upper-hall-kiosk-{number:03}" for number in range(8))]
    scene = Scene()
    scene.start(names, [("install", "shell")])
    for name in names:
        scene.contact(name)
    scene.end("pc", 0, "failed", message="disk full")
    scene.end(names[1], 0, "cancelled")
    for name in names[2:]:
        scene.end(name, 0, "failed", message="no display")
    scene.finish("failed", 1, failed=8, cancelled=1)
    lines = exit_summary(store_from(scene.lines), "", "7f3a")
    assert lines[2] == f"  ✗ pc{' ' * 22}  01 install  disk full"
    assert lines[1] == f"  ✗ {', '.join(names[2:])}  01 install  no display"
    assert lines[3] == f"  ⊘ cancelled before finishing: {names[1]}"


def test_target_at_a_barrier_names_the_awaited_targets() -> None:
    tasks = [
        PlannedTask(key="one", name="one", module="shell"),
        PlannedTask(key="all", name="all", module="shell", barrier=True),
    ]
    names = ["alpha", "beta", "gamma", "delta", "late", "last"]
    run = RunStarted(mode="apply", playbook="p", path="p", targets=names, version="1")
    events: list[Event] = [run]
    for name in names[:4]:
        events.append(TargetStarted(target=name, transport="local", tasks=tasks))
        events.append(TargetReady(target=name, info=TargetInfo()))
        events.append(
            TaskStarted(target=name, task="one", name="one", module="shell", index=0, phase="check")
        )
    done = TaskFinished(target="alpha", task="one", name="one", status="ok")
    store = store_from([encode(event).rstrip(b"\n") for event in (*events, done)])
    assert detail.status_text(store, 0) == ("waiting for other machines", "muted")
    assert detail.status_text(store, 1)[0] == "one"
    shown = [text_of(line) for line in detail.cell_lines(store, 0, 1)]
    assert "reason     waiting for beta, gamma, delta and 2 more" in shown
    assert "waiting for beta" in text_of(detail.cell_lines(store, 0, -1)[0])
    assert not any("waiting for" in text_of(line) for line in detail.cell_lines(store, 0, 0))


def test_status_counts_concurrent_tasks() -> None:
    run = RunStarted(mode="apply", playbook="p", path="p", targets=["alpha"], version="1")
    tasks = [PlannedTask(key=key, name=key, module="shell") for key in ("one", "two")]
    events: list[Event] = [run, TargetStarted(target="alpha", transport="local", tasks=tasks)]
    for index, task in enumerate(tasks):
        started = TaskStarted(
            target="alpha", task=task.key, name=task.name, module="", index=index, phase="apply"
        )
        events.append(started)
    store = store_from([encode(event).rstrip(b"\n") for event in events])
    assert detail.status_text(store, 0)[0] == "two +1"
    done = TaskFinished(target="alpha", task="two", name="two", status="ok")
    store.feed(encode(done).rstrip(b"\n"))
    assert detail.status_text(store, 0)[0] == "one"

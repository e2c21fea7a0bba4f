"""Indexing, reading and searching output lines."""

from __future__ import annotations

import pytest

from preflight.events import (
    AnyEvent,
    CancelRequested,
    Change,
    Counts,
    Diagnostic,
    ItemFinished,
    Line,
    TargetFinished,
    TargetOpCancelled,
    TaskFinished,
    TaskOutput,
    TaskStarted,
    encode,
)
from preflight_tui.console.feed.feeds import MemoryRecord
from preflight_tui.demo.scenes import SCENES
from preflight_tui.views.logs.log import (
    CACHED_EVENTS,
    LineIndex,
    LogReader,
    LogRow,
    count_rows,
    log_rows,
)
from preflight_tui.views.logs.search import Search
from preflight_tui.views.store import Store
from preflight_tui.views.text.clock import EngineClock

KEY = ("web", "t1")


def recorded(*batches: list[str]) -> tuple[Store, LogReader]:
    """Record output in batches, with output of another task between them."""
    record, store = MemoryRecord(), Store(EngineClock())
    for batch in batches:
        for task, texts in (("t1", batch), ("t2", ["other"])):
            lines = [Line("out", text) for text in texts]
            line = encode(TaskOutput(target="web", task=task, lines=lines, ts="t")).rstrip(b"\n")
            record.add(line)
            store.feed(line)
    return store, LogReader(record, store.log(KEY))


def test_index_uses_sixteen_bytes_per_event() -> None:
    index = LineIndex()
    for number in range(1000):
        index.append(number * 100, 100, 300)
    assert len(index) == 300_000
    assert index.locate(299_999) == (999, 299_700)
    assert index.extent(999) == (99_900, 100)
    arrays = [index._offsets, index._lengths, index._ends]  # pyright: ignore[reportPrivateUsage]
    assert sum(array.itemsize for array in arrays) == 16


def test_reader_cache_is_bounded() -> None:
    _, reader = recorded(*[[str(number)] for number in range(CACHED_EVENTS * 2)])
    assert [reader.row(line).text for line in range(len(reader))][-1] == str(CACHED_EVENTS * 2 - 1)
    assert reader.row(0).text == "0"
    cache = reader._cache  # pyright: ignore[reportPrivateUsage]
    assert len(cache) <= CACHED_EVENTS


def test_unwritten_line_has_a_placeholder() -> None:
    store, _ = recorded(["one"])
    reader = LogReader(MemoryRecord(), store.log(KEY))
    assert reader.row(0).kind == "missing"
    assert reader.rows(0) == (0, [])


@pytest.mark.parametrize("name", sorted(SCENES))
def test_count_rows_agrees_with_log_rows(name: str) -> None:
    from preflight.events import decode

    for line in SCENES[name]().lines:
        event = decode(line)
        assert event is not None
        assert count_rows(event) == len(log_rows(event))


@pytest.mark.parametrize(
    ("event", "rest"),
    [
        (TaskFinished(status="changed", elapsed_ms=334), " after 334 ms"),
        (ItemFinished(index=1, status="changed", label="x"), "  x"),
    ],
)
def test_dry_run_reports_would_change(event: AnyEvent, rest: str) -> None:
    assert [row.text for row in log_rows(event)] == [f"changed{rest}"]
    assert [row.text for row in log_rows(event, dry_run=True)] == [f"would change{rest}"]


def test_failed_task_does_not_list_planned_changes() -> None:
    planned = [Change(path="/new", before=None, after="x")]
    applied = TaskFinished(status="changed", changes=planned)
    failed = TaskFinished(status="failed", changes=planned)
    assert [len(log_rows(applied)), len(log_rows(failed))] == [2, 1]


def find_all(reader: LogReader, needle: str) -> Search:
    search = Search(reader, needle)
    search.step(lambda: True)
    return search


@pytest.mark.parametrize(
    ("needle", "lines"),
    [("fox", [0, 3]), ("Fox", [3]), ("a fox", [0, 3]), ("jump", [1]), ("ö", [2]), ("none", [])],
)
def test_search_uses_smart_case(needle: str, lines: list[int]) -> None:
    _, reader = recorded(["a fox", "ju\x1b[31mmp"], ["öl"], ["a Fox"])
    search = find_all(reader, needle)
    hits = [line for line in range(len(reader)) if search.number(line)]
    assert hits == lines
    assert search.count == len(lines)
    assert search.done


def test_search_wraps_in_both_directions() -> None:
    _, reader = recorded(["x1", "no"], ["x2"], ["x3"])
    search = find_all(reader, "x")
    assert search.next_match(4, newer=False) == 3
    assert search.next_match(3, newer=False) == 2
    assert search.next_match(0, newer=False) == 3
    assert search.next_match(3, newer=True) == 0
    assert [search.number(line) for line in (0, 1, 2, 3)] == [1, 0, 2, 3]
    assert find_all(reader, "absent").next_match(0, newer=True) is None


def test_search_scans_incrementally_including_new_lines() -> None:
    record, store = MemoryRecord(), Store(EngineClock())

    def add(text: str) -> None:
        event = TaskOutput(target="web", task="t1", lines=[Line("out", text)])
        line = encode(event).rstrip(b"\n")
        record.add(line)
        store.feed(line)

    for text in ("needle 0", "hay", "needle 2"):
        add(text)
    search = Search(LogReader(record, store.log(KEY)), "needle")
    left = [1]

    def once() -> bool:
        left[0] -= 1
        return left[0] >= 0

    search.step(once)
    assert (search.count, search.done) == (1, False)
    add("needle 3")
    search.step(lambda: True)
    assert (search.count, search.done) == (3, True)
    assert search.span(LogRow("", "out", "a needle, a needle")) == [(2, 8), (12, 18)]


def test_search_covers_non_output_events() -> None:
    record, store = MemoryRecord(), Store(EngineClock())
    event = TaskStarted(
        target="web", task="t1", name="write vhost", module="file", index=0, phase="check"
    )
    line = encode(event).rstrip(b"\n")
    record.add(line)
    store.feed(line)
    assert find_all(LogReader(record, store.log(KEY)), "vhost").count == 1


def test_an_unknown_pid_is_left_out() -> None:
    event = TargetOpCancelled(
        target="web", task="t1", op="exec", pid=0, how="unconfirmed", elapsed_ms=140
    )
    (row,) = log_rows(event)
    assert row.text == "exec may still run on the target, which is not responding, 140 ms"


@pytest.mark.parametrize(
    ("how", "survivors", "end"),
    [
        ("SIGTERM", [], "SIGTERM in 140 ms, no survivor found"),
        ("exited", [], "exited in 140 ms, no survivor found"),
        ("SIGKILL", [17, 18], "SIGKILL in 140 ms, still running: 17, 18"),
        ("unknown: the link is gone", [], "unknown: the link is gone in 140 ms"),
    ],
)
def test_log_and_cancel_steps_describe_survivors_identically(
    how: str, survivors: list[int], end: str
) -> None:
    event = TargetOpCancelled(
        target="web", task="t1", op="exec", pid=9, how=how, elapsed_ms=140, survivors=survivors
    )
    (row,) = log_rows(event)
    assert row.text.endswith(f", pid 9,{end.partition(' in')[2]}")
    store, _ = recorded([])
    started = TaskStarted(target="web", task="t1", name="n", module="m", index=0, phase="apply")
    requested = CancelRequested(path="web/t1", by="operator", target="web", task="t1")
    for each in (started, requested, event):
        store.update(each)
    assert store.cancels.rows["web", "t1"].steps[-1].text.endswith(end)


@pytest.mark.parametrize(
    ("error", "result"), [("pull first", "failed"), ("x", "failed pull first")]
)
def test_a_refusal_is_not_repeated_as_the_result(error: str, result: str) -> None:
    record, store = MemoryRecord(), Store(EngineClock())
    end = {"status": "failed", "counts": Counts(), "elapsed_ms": 1.0, "warning": "newer_commit"}
    for event in (
        Diagnostic(target="web", level="error", code="newer_commit", summary=error),
        TargetFinished(target="web", message="pull first", **end),  # pyright: ignore
    ):
        record.add(line := encode(event).rstrip(b"\n"))
        store.feed(line)
    reader = LogReader(record, store.log(("web", "")))
    assert [reader.row(line).text for line in range(len(reader))] == [error, result]

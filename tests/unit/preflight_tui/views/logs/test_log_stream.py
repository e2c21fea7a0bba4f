"""The output of all targets as one stream."""

from __future__ import annotations

from preflight.events import Diagnostic, Line, RunStarted, TaskOutput, encode
from preflight_tui.console.feed.feeds import MemoryRecord
from preflight_tui.views.logs.log import StreamReader
from preflight_tui.views.logs.search import Filter, Search
from preflight_tui.views.store import Store
from preflight_tui.views.text.clock import EngineClock
from preflight_tui.views.text.sanitize import plain_output


def stream(*messages: tuple[str, str]) -> StreamReader:
    record, store = MemoryRecord(), Store(EngineClock())
    start = RunStarted(
        mode="apply",
        playbook="x",
        path="x",
        version="1",
        targets=["db", "web-1"],
        concurrency=2,
        cancel_grace_ms=1,
    )
    outputs = [
        TaskOutput(target=target, task="t", lines=[Line("out", text)]) for target, text in messages
    ]
    for event in (start, *outputs, Diagnostic(level="warning", summary="of the run")):
        line = encode(event).rstrip(b"\n")
        record.add(line)
        store.feed(line)
    return StreamReader(record, store.stream, store.grid)


def texts(reader: StreamReader | Filter) -> list[str]:
    return [plain_output(reader.row(line).text) for line in range(len(reader))]


def test_lines_are_in_arrival_order_with_target_names() -> None:
    reader = stream(("web-1", "a"), ("db", "b"), ("web-1", "c"))
    assert texts(reader) == ["web-1  a", "db     b", "web-1  c", "       of the run"]


def test_target_names_are_searchable() -> None:
    reader = stream(("web-1", "a"), ("db", "b"), ("web-1", "db"))
    kept = Filter(reader, "db")
    kept.step(lambda: True)
    assert texts(kept) == ["db     b", "web-1  db"]
    search = Search(reader, "web")
    search.step(lambda: True)
    assert search.count == 2

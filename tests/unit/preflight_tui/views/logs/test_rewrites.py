"""A line that the record holds in parts is one line for the reader, the filter and the search."""

from __future__ import annotations

import random

from preflight.events import Line, LinePart, TaskOutput, TaskStarted, encode
from preflight.events.types import Event
from preflight_tui.console.feed.feeds import MemoryRecord
from preflight_tui.console.screens.exports import text_lines
from preflight_tui.views.logs.log import Lines, LogReader
from preflight_tui.views.logs.search import Filter, Search
from preflight_tui.views.store import Store
from preflight_tui.views.text.clock import EngineClock


class Run:
    """A record with one task on the targets ``a`` and ``b``."""

    def __init__(self) -> None:
        self.record, self.store = MemoryRecord(), Store(EngineClock())
        self.of_a = LogReader(self.record, self.store.log(("a", "t")))
        self.of_all = LogReader(self.record, self.store.stream)

    def emit(self, event: Event) -> None:
        line = encode(event).rstrip(b"\n")
        self.record.add(line)
        self.store.feed(line)

    def write(self, *lines: Line, target: str = "a") -> None:
        self.emit(TaskOutput(target=target, task="t", lines=list(lines)))


def part(text: str, line: int = 1, *, redraws: bool = False) -> Line:
    return Line("out", text, LinePart(line, redraws))


def texts(lines: Lines) -> list[str]:
    return [lines.row(line).text for line in range(len(lines))]


def test_parts_rewrite_their_line_where_it_began() -> None:
    run = Run()
    run.write(Line("out", "first"), part("Testing... "))
    run.write(part("5%"), target="b")
    assert texts(run.of_a) == ["first", "Testing... "]
    revision = run.of_a.revision

    run.write(Line("err", "hot"), part("WORN"), Line("out", "last"))
    run.write(part("60%", redraws=True), target="b")

    assert texts(run.of_a) == ["first", "Testing... WORN", "hot", "last"]
    assert texts(run.of_all) == ["first", "Testing... WORN", "60%", "hot", "last"]
    assert [line[20:] for line in text_lines(run.of_all)] == texts(run.of_all)
    assert run.of_a.rewritten_since(revision) == [0]
    assert run.of_all.rewritten_since(revision) == [0, 1]
    assert run.of_all.rewritten_since(run.of_all.revision) == []


def test_grid_shows_the_whole_line_and_a_rewrite_is_a_change() -> None:
    run = Run()
    run.emit(TaskStarted(target="a", task="t", name="t", module="shell", index=0, phase="apply"))
    run.write(part("Testing... "))
    run.store.take_changes()

    run.write(part("WORN"))

    assert run.store.grid.detail(0, 0).last_line == "Testing... WORN"
    assert run.store.take_changes().logs == {("a", "t")}


def test_running_filter_and_search_agree_with_the_latest_lines() -> None:
    chance, run = random.Random(1), Run()
    filtered, search = Filter(run.of_all, "ab"), Search(run.of_all, "ab")
    for step in range(300):
        number = step // 10 + chance.randrange(3)
        piece = part(chance.choice("abc"), number, redraws=chance.random() < 0.3)
        run.write(piece, *[Line("err", "ab")] * (step % 7 == 0), target=chance.choice("ab"))
        texts(filtered)  # a pane may paint before the next step
        filtered.step(lambda: True)
        search.step(lambda: True)

        lines = texts(run.of_all)
        matches = [line for line, text in enumerate(lines) if "ab" in text]
        assert texts(filtered) == [lines[line] for line in matches]
        assert search.count == len(matches)
        assert [search.number(line) for line in matches] == list(range(1, len(matches) + 1))

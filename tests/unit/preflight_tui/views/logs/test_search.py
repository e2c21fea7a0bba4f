"""Output filters: matching, renumbering and memory use."""

from __future__ import annotations

import re
from itertools import count

import pytest
from hypothesis import given
from hypothesis import strategies as st

from preflight.events import Line, TaskOutput, encode
from preflight_tui.console.feed.feeds import MemoryRecord
from preflight_tui.views.logs.log import LogReader
from preflight_tui.views.logs.search import CACHED_EVENTS, Filter, Search, matches_all, parse_query
from preflight_tui.views.store import Store
from preflight_tui.views.text.clock import EngineClock
from preflight_tui.views.text.sanitize import plain_output


class Log:
    """A record of one task to which output is added."""

    def __init__(self, *batches: list[str]) -> None:
        self.record, self.store = MemoryRecord(), Store(EngineClock())
        self.reader = LogReader(self.record, self.store.log(("web", "t1")))
        self.add(*batches)

    def add(self, *batches: list[str]) -> None:
        for batch in batches:
            lines = [Line("out", text) for text in batch]
            line = encode(TaskOutput(target="web", task="t1", lines=lines)).rstrip(b"\n")
            self.record.add(line)
            self.store.feed(line)


def scanned_filter(reader: LogReader, text: str) -> Filter:
    filtered = Filter(reader, text)
    filtered.step(lambda: True)
    return filtered


def texts(filtered: Filter) -> list[str]:
    return [filtered.row(line).text for line in range(len(filtered))]


LINES = [["a fox", "ju\x1b[31mmp"], ["öl", "!"], ["a Fox", "zero"]]


@pytest.mark.parametrize(
    ("text", "lines"),
    [
        ("fox", [0, 4]),
        ("Fox", [4]),
        ("a !Fox", [0]),
        ("!fox", [1, 2, 3, 5]),
        ("!fox !zero", [1, 2, 3]),
        ("jump", [1]),
        ("ö", [2]),
        ("!", [3]),
        ("absent", []),
        ("!absent", [0, 1, 2, 3, 4, 5]),
    ],
)
def test_terms_are_required_and_negated_terms_excluded(text: str, lines: list[int]) -> None:
    filtered = scanned_filter(Log(*LINES).reader, text)
    assert [filtered.origin(line) for line in range(len(filtered))] == lines
    assert filtered.done
    assert filtered.scanned_lines == 6


@given(
    st.lists(st.lists(st.text("ab\r\b\x1bé​Z", max_size=4), max_size=4), max_size=12),
    st.text("ab!Z ", max_size=5),
)
def test_filter_agrees_with_a_naive_scan(batches: list[list[str]], text: str) -> None:
    reader = Log(*batches).reader
    filtered = scanned_filter(reader, text)
    all_lines = [reader.row(line).text for line in range(len(reader))]
    expected = [
        at
        for at, line in enumerate(all_lines)
        if matches_all(parse_query(text), plain_output(line))
    ]
    assert [filtered.origin(line) for line in range(len(filtered))] == expected
    assert texts(filtered) == [all_lines[at] for at in expected]
    by_event = [row.text for event in range(filtered.events) for row in filtered.rows(event)[1]]
    assert by_event == texts(filtered)
    for origin in range(len(all_lines)):
        later = [at for at, match in enumerate(expected) if match >= origin]
        assert filtered.nearest(origin) == (later[0] if later else max(0, len(expected) - 1))


def test_scans_incrementally_including_new_lines() -> None:
    log = Log(["x 1"], ["y"], ["x 2"])
    filtered = Filter(log.reader, "x")
    assert (len(filtered), filtered.done) == (0, False)
    left = [2]

    def twice() -> bool:
        left[0] -= 1
        return left[0] >= 0

    filtered.step(twice)
    assert (texts(filtered), filtered.scanned_lines, filtered.done) == (["x 1"], 2, False)
    log.add(["x 3", "no"])
    filtered.step(lambda: True)
    assert texts(filtered) == ["x 1", "x 2", "x 3"]


def test_search_works_on_filtered_lines() -> None:
    filtered = scanned_filter(Log(["a 1", "b 1"], ["a 2"], ["b 2", "a 1 again"]).reader, "a")
    find = Search(filtered, "1")
    find.step(lambda: True)
    assert find.count == 2
    assert [line for line in range(len(filtered)) if find.number(line)] == [0, 2]


def test_filter_uses_four_bytes_per_event() -> None:
    batch = [f"line {number}" for number in range(30)]
    log = Log(*[batch] * (CACHED_EVENTS + 50))
    filtered = scanned_filter(log.reader, "line !absent-from-all")
    assert len(filtered) == 30 * (CACHED_EVENTS + 50)
    for line in range(0, len(filtered), 30):
        assert filtered.row(line).text == "line 0"
    ends, cache = filtered._ends, filtered._lines.cache_info()  # pyright: ignore[reportPrivateUsage]
    assert ends.itemsize * len(ends) == 4 * (CACHED_EVENTS + 50)
    assert cache.currsize <= CACHED_EVENTS


def test_marks_are_sorted_and_toggle() -> None:
    reader = Log(["a", "b", "c"]).reader
    assert reader.mark(2)
    assert reader.mark(0)
    assert reader.marks == [0, 2]
    assert not reader.mark(2)
    assert reader.marks == [0]


@pytest.mark.parametrize(
    ("query", "expected"),
    [
        ("ERROR|WARN", ["ERROR disk", "WARN timed out"]),
        ("error|warn !disk", ["WARN timed out", "[error] x"]),
        ("timed out|no route", ["WARN timed out", "no route"]),
        (r"!^\w+\s", ["[error] x", r"C:\logs\a"]),
        ("[error", ["[error] x"]),
        ("[error]", ["[error] x"]),
        ("[[", []),
        (r"C:\logs", [r"C:\logs\a"]),
        ("|", []),
        ("a{99999999999}", []),
    ],
)
def test_a_filter_is_plain_text_and_a_regular_expression(query: str, expected: list[str]) -> None:
    log = Log(["ERROR disk", "WARN timed out"], ["no route"], ["[error] x", r"C:\logs\a"])
    assert texts(scanned_filter(log.reader, query)) == expected


def found(reader: LogReader, needle: str) -> tuple[Search, list[str]]:
    search = Search(reader, needle)
    while not search.done:
        search.step(lambda: True)
    return search, [reader.row(line).text for line in range(len(reader)) if search.number(line)]


@pytest.mark.parametrize(
    ("needle", "expected"),
    [
        ("ERROR|W:", ["ERROR disk", "W: timed out"]),
        ("error|no route", ["ERROR disk", "no route", "[error] x*"]),
        ("out timed", []),  # not words, as in a filter
        ("^w:.*t$", ["W: timed out"]),
        (r"disk\sW", []),
        (r"disk(?!\s)", ["ERROR disk"]),
        (r"\AW", ["W: timed out"]),
        ("[error]", ["[error] x*"]),
        ("x*", ["[error] x*"]),
        (r"C:\logs", [r"C:\logs\a"]),
        ("(a{999}){999}", []),
    ],
)
def test_a_search_is_plain_text_and_one_expression(needle: str, expected: list[str]) -> None:
    log = Log(["ERROR disk", "W: timed out"], ["no route"], ["[error] x*", r"C:\logs\a"])
    assert found(log.reader, needle)[1] == expected


@given(
    st.lists(st.lists(st.text("ab ", max_size=4), max_size=4), max_size=3),
    st.lists(
        st.sampled_from([*"ab .*+|^$", r"\s", r"\b", "[^a]", "(?!b)"]), min_size=1, max_size=4
    ),
)
def test_a_search_agrees_with_pythons_expressions(batches: list[list[str]], parts: list[str]):
    needle, lines = "".join(parts), [line for batch in batches for line in batch]
    try:
        pattern = None if re.search(needle, "") else re.compile(needle)
    except re.error:
        pattern = None
    expected = [line for line in lines if needle in line or (pattern and pattern.search(line))]
    assert found(Log(*batches).reader, needle)[1] == expected


def test_many_slow_lines_share_one_time_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    reader = Log(["ab"] * 100).reader
    monkeypatch.setattr("time.process_time", count(step=0.02).__next__)
    assert found(reader, "a.")[0].is_too_slow


def test_an_expression_that_is_too_slow_counts_only_as_typed() -> None:
    needle = "(a|aa)+$"
    search, lines = found(Log(["a" * 80 + "!"], ["a", f"see {needle}."]).reader, needle)
    assert (lines, search.count, search.is_too_slow) == ([f"see {needle}."], 1, True)

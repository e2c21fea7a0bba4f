"""Measuring, aligning and abbreviating text."""

from __future__ import annotations

import pytest
from rich.cells import cell_len

from preflight_tui.views.tasks.states import in_ascii
from preflight_tui.views.text.cells import abbreviate, aligned, cell_width, fit_width


@pytest.mark.parametrize(
    ("pattern", "first"),
    [
        ("museum-ground-floor-pc-{:03}", "museum-grou…oor-pc-001"),
        ("pc-{:03}.ground-floor.museum.example", "pc-001.grou…um.example"),
        ("pc-of-the-museum-{:03}.ground-floor.example", "pc-of-the-museum-001…e"),
        ("博物館の一階にあるパソコン{:03}", "博物館の一…ソコン001"),
        ("lobby-{:03}", "lobby-001"),
    ],
)
def test_abbreviated_names_stay_distinct(pattern: str, first: str) -> None:
    names = abbreviate([pattern.format(number) for number in range(1, 81)], 22)
    assert names[0] == first
    assert len(set(names)) == 80
    assert max(map(cell_len, names)) <= 22


def test_abbreviates_an_empty_list() -> None:
    assert abbreviate([], 6) == []


@pytest.mark.parametrize(
    "text", ["lobby", "展示室", "박물관", "é", "e\u0301", "कि", "👨👩👧", "كشك", "ﾊﾝ"]
)
def test_width_matches_rich_and_the_ascii_fallback(text: str) -> None:
    assert cell_width(text) == cell_len(text) == len(in_ascii(text))


def test_aligned_names_have_equal_width() -> None:
    assert aligned(["展示室", "lobby", "a"], 20) == ["展示室", "lobby ", "a     "]
    assert {cell_len(name) for name in aligned(["展示室その一", "展示室その二", "a"], 7)} == {7}
    assert aligned([], 7) == []
    assert aligned(["lobby"], 0) == ["…"]  # before there is a size


@pytest.mark.parametrize(
    ("available", "text"),
    [(8, "展示室  "), (6, "展示室"), (5, "展示…"), (4, "展… "), (1, "…"), (0, ""), (-3, "")],
)
def test_truncated_text_ends_in_an_ellipsis(available: int, text: str) -> None:
    assert fit_width("展示室", available) == text

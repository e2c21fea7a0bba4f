"""The expensive tests of ``../ci/test_log.py``."""

from __future__ import annotations

from hypothesis import given
from hypothesis import strategies as st

from tests.unit.preflight_tui.views.logs.ci.test_log import recorded


@given(st.lists(st.lists(st.text(max_size=5), max_size=4), max_size=20))
def test_every_line_is_found_by_its_number(batches: list[list[str]]) -> None:
    _, reader = recorded(*batches)
    expected = [text for batch in batches for text in batch]
    assert len(reader) == len(expected)
    assert [reader.row(line).text for line in range(len(reader))] == expected

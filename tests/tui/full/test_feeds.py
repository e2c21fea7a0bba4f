"""The expensive tests of ``../test_feeds.py``."""

from __future__ import annotations

from hypothesis import given
from hypothesis import strategies as st

from preflight_tui.views.store import Store
from preflight_tui.views.text.clock import EngineClock
from tests.tui.harness import scene_lines


@given(st.lists(st.integers(min_value=0, max_value=400), max_size=8))
def test_a_record_cut_at_any_byte_opens(cuts: list[int]) -> None:
    whole = b"\n".join(scene_lines("lost")) + b"\n"
    for cut in cuts:
        store = Store(EngineClock())
        store.feed_all(whole[: len(whole) * cut // 400].split(b"\n"))
        assert store.unknown <= 2

"""The scheduling of full garbage collections."""

from __future__ import annotations

import gc

import pytest

from preflight_tui.console import gc_scheduler


@pytest.mark.parametrize(
    ("young_count", "since_key_s", "collected"),
    [(0, 9.0, False), (3, 9.0, True), (3, 0.1, False), (59, 0.1, False), (60, 0.1, True)],
)
def test_collects_when_due_and_input_is_idle(
    young_count: int, since_key_s: float, collected: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    done: list[int] = []
    monkeypatch.setattr(gc, "collect", lambda: done.append(1))
    monkeypatch.setattr(gc, "get_count", lambda: (0, 0, young_count))
    gc_scheduler.collect_if_due(since_key_s)
    assert bool(done) is collected


def test_automatic_full_collections_are_disabled() -> None:
    before = gc.get_threshold()
    try:
        gc_scheduler.install()
        assert gc.get_threshold()[:2] == before[:2]
        assert gc.get_threshold()[2] > 100_000
        assert gc.get_freeze_count() > 0
    finally:
        gc.set_threshold(*before)  # no unfreeze: it would undo the session's freeze as well

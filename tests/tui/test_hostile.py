"""Every view sanitizes the text that comes from targets and plugins."""

from __future__ import annotations

import re

import pytest

from preflight.events import decode
from preflight_tui.command.shared.formats.event_text import TextView
from preflight_tui.views.run_screens.header import window_title
from preflight_tui.views.run_screens.summary import exit_summary
from preflight_tui.views.store import Store
from preflight_tui.views.text.clock import EngineClock
from tests.tui.hostile_run import harmful, hostile_run


@pytest.mark.parametrize("finished", [False, True])
def test_title_and_exit_summary_are_sanitized(finished: bool) -> None:
    store = Store(EngineClock())
    store.feed_all(hostile_run(finished=finished))
    title = window_title(store, live=not finished)
    last = exit_summary(store, "record", "7f3a")
    assert r"playbook\x1b]0;\x07" in title
    assert "host1" in "\n".join(last) or not finished
    for text in (title, *last):
        assert text.isprintable(), text


@pytest.mark.parametrize("colour", [False, True])
def test_headless_output_is_sanitized(colour: bool) -> None:
    lines: list[str] = []
    view = TextView(lines.append, colour=colour, verbose=True)
    for line in hostile_run(finished=True):
        event = decode(line)
        assert event is not None
        view(event)
    text = "\n".join(lines)
    text = re.sub("\x1b\\[[0-9;]*m", "", text) if colour else text
    assert harmful(text) == set()
    for word in ("playbook", "host1", "task1", "printed", "errorwords", "noroute", "refused"):
        assert word in text, word
    for word in ("summary", "asked", "ended"):
        assert word in text, word

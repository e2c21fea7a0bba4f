"""The engine clock estimate and time formatting."""

from __future__ import annotations

import time

import pytest

from preflight_tui.views.text.clock import (
    EngineClock,
    format_duration,
    format_stopwatch,
    parse_timestamp,
    time_of_day,
)


def test_invalid_timestamp_is_the_epoch() -> None:
    assert parse_timestamp("") == 0.0
    assert parse_timestamp("yesterday") == 0.0
    assert parse_timestamp("1970-01-01T00:00:01.500000Z") == 1.5
    assert parse_timestamp("1970-01-01T00:00:02") == 2.0


def test_clock_advances_between_events() -> None:
    now = [10.0]
    clock = EngineClock(lambda: now[0])
    assert clock.now() == 0.0
    clock.observe(1000.0)
    now[0] = 12.0
    assert clock.now() == 1002.0


def test_delayed_event_does_not_rewind_the_clock() -> None:
    now = [10.0]
    clock = EngineClock(lambda: now[0])
    clock.observe(1000.0)
    now[0] = 15.0
    clock.observe(1001.0)
    assert clock.now() == 1005.0


def test_clock_starts_at_the_time_of_attaching() -> None:
    now = [10.0]
    clock = EngineClock(lambda: now[0], started=4600.0)
    assert clock.now() == 0.0
    clock.observe(1000.0)
    now[0] = 12.0
    assert clock.now() == 4602.0


def test_stopped_clock_stays_at_the_last_event() -> None:
    now = [10.0]
    clock = EngineClock(lambda: now[0])
    clock.observe(1000.0)
    now[0] = 20.0
    clock.stop()
    assert clock.now() == 1000.0
    past = EngineClock()
    past.observe(5.0)
    past.observe(3.0)
    assert past.now() == 5.0


@pytest.mark.parametrize(
    ("elapsed_s", "expected"),
    [
        (-1, "0 ms"),
        (0.412, "412 ms"),
        (0.9996, "1.0 s"),
        (2.64, "2.6 s"),
        (134, "02:14"),
        (3734, "1:02:14"),
    ],
)
def test_duration_uses_a_suitable_unit(elapsed_s: float, expected: str) -> None:
    assert format_duration(elapsed_s) == expected


def test_stopwatch_formats_minutes_and_hours() -> None:
    assert (format_stopwatch(0), format_stopwatch(59.9), format_stopwatch(3600)) == (
        "00:00",
        "00:59",
        "1:00:00",
    )


def test_formats_the_time_of_day() -> None:
    ts = "2026-03-02T12:03:41.201999Z"
    assert time_of_day(ts) == "12:03:41.201"
    assert time_of_day("") == " " * 12


def test_local_time_uses_the_offset_at_the_event(monkeypatch) -> None:
    monkeypatch.setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3")
    time.tzset()
    try:
        assert time_of_day("2026-03-02T12:03:41.201999Z", None) == "13:03:41.201"
        assert time_of_day("2026-07-02T12:03:41.201999Z", None) == "14:03:41.201"
        assert time_of_day("", None) == " " * 12
    finally:
        monkeypatch.undo()
        time.tzset()

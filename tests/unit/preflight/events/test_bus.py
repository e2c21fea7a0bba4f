"""The bus numbers, timestamps, masks and orders events, and never raises."""

from __future__ import annotations

import logging
import sys
import time
from datetime import datetime, timedelta

import pytest

from preflight import debug_log
from preflight.events import (
    Change,
    Diagnostic,
    Event,
    Line,
    PluginStopped,
    RunStarted,
    TargetInfo,
    TargetReady,
    TaskFinished,
    TaskOutput,
    TaskStarted,
    decode,
    encode,
)
from preflight.events.bus import Bus
from preflight.events.masking import MASK
from preflight.events.masking.process_secrets import PROCESS_SECRETS


def note(summary: str) -> Diagnostic:
    return Diagnostic(level="info", summary=summary)


def collecting(bus: Bus) -> list[Event]:
    events: list[Event] = []
    bus.add_sink(events.append)
    return events


def test_events_are_numbered_without_gaps_and_time_never_runs_backwards() -> None:
    now = [100.0]
    bus = Bus("run", clock=lambda: now[0])
    events = collecting(bus)
    for step in range(3):
        now[0] += step
        bus.emit(note(str(step)))
    assert [event.seq for event in events] == [1, 2, 3]
    assert [event.run_id for event in events] == ["run"] * 3
    assert [event.ts for event in events] == sorted(event.ts for event in events)


@pytest.mark.skipif(sys.platform != "linux", reason="the other systems have no clock of this name")
def test_timestamps_include_time_spent_suspended(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    slept, real = {time.CLOCK_BOOTTIME: 0.0}, time.clock_gettime
    monkeypatch.setattr(time, "clock_gettime", lambda which: real(which) + slept.get(which, 0.0))
    bus = Bus("run")
    events = collecting(bus)
    bus.emit(note("at night"))
    slept[time.CLOCK_BOOTTIME] = 8 * 3600.0
    bus.emit(note("in the morning"))
    night, morning = (datetime.fromisoformat(event.ts) for event in events)
    assert morning - night >= timedelta(hours=8)


def test_failing_sink_is_removed_and_reported() -> None:
    bus = Bus()

    def full_disk(_: Event) -> None:
        raise OSError("no space left")

    bus.add_sink(full_disk)
    events = collecting(bus)
    bus.emit(note("a"))
    bus.emit(note("b"))
    assert [event.summary for event in events if isinstance(event, Diagnostic)][0::2] == ["a", "b"]
    (reported,) = [
        event for event in events if isinstance(event, Diagnostic) and event.level == "error"
    ]
    assert "full_disk" in reported.summary
    assert "no space left" in reported.summary


def test_events_emitted_by_a_sink_keep_their_order() -> None:
    bus = Bus()

    def echo(event: Event) -> None:
        if isinstance(event, Diagnostic) and event.summary == "first":
            bus.emit(note("second"))

    bus.add_sink(echo)
    events = collecting(bus)
    bus.emit(note("first"))
    assert [event.seq for event in events] == [1, 2]


def test_removed_sink_receives_no_events() -> None:
    bus = Bus()
    events = collecting(bus)
    other = collecting(bus)
    bus.remove_sink(other.append)
    bus.remove_sink(print)
    bus.emit(note("a"))
    assert (len(events), other) == (1, [])


def test_secrets_are_masked_in_all_text_fields() -> None:
    bus = Bus()
    bus.hide("hunter2")
    bus.hide("hunter2")
    bus.hide("hunter2-long")
    events = collecting(bus)
    bus.emit(TaskOutput(target="box", lines=[Line("out", "pw hunter2-long, hunter2!")]))
    bus.emit(
        TaskFinished(
            status="failed",
            error="hunter2",
            output_tail=["hunter2"],
            changes=[Change(path="/hunter2", before=None, after="x=hunter2")],
        )
    )
    bus.emit(TargetReady(info=TargetInfo(hostname="hunter2")))
    text = b"".join(encode(event) for event in events)
    assert b"hunter2" not in text
    assert b"pw ******, ******!" in text
    assert all(decode(encode(event)) == event for event in events)


def test_attribute_of_a_change_is_masked_but_not_its_kinds() -> None:
    bus = Bus()
    bus.hide("hidden")
    events = collecting(bus)
    change = Change.of("crontab", "hidden", before="x").with_old_value_hidden()
    bus.emit(TaskFinished(status="changed", changes=[change]))
    (masked,) = decode(encode(events[0])).changes
    assert (masked.subject, masked.attribute, masked.before_kind) == ("crontab", "******", "hidden")


def test_literal_fields_are_not_masked() -> None:
    bus = Bus("failed-run")
    for word in ("failed", "task_finished", "killed", "check", "2026", "error"):
        bus.hide(word)
    events = collecting(bus)
    bus.emit(TaskFinished(status="failed", error="it failed"))
    bus.emit(PluginStopped(plugin="demo", pid=2, how="killed", stderr_tail=["killed"]))
    bus.emit(RunStarted(mode="check", playbook="p", path="p", targets=["check"], version="1"))
    assert [decode(encode(event)) for event in events] == events
    assert [event.run_id for event in events] == ["failed-run"] * 3
    assert events[0].ts.startswith("20")
    assert isinstance(events[0], TaskFinished)
    assert events[0].error == "it ******"


def test_a_very_short_secret_is_not_masked() -> None:
    bus = Bus()
    bus.hide("abc")
    events = collecting(bus)
    bus.emit(note("abc"))
    assert events[0] == decode(encode(events[0]))
    assert isinstance(events[0], Diagnostic)
    assert events[0].summary == "abc"


def test_target_names_are_not_masked() -> None:
    bus, seen = Bus("r"), list[Event]()
    bus.add_sink(seen.append)
    bus.hide("kiosk-7")
    bus.emit(TaskFinished(target="kiosk-7", task="kiosk-7", status="ok", message="kiosk-7"))
    (event,) = seen
    assert isinstance(event, TaskFinished)
    assert (event.target, event.task, event.message) == ("kiosk-7", "kiosk-7", MASK)


def test_a_secret_in_two_events_and_at_the_end_of_an_output_is_masked() -> None:
    bus, seen = Bus("r"), list[Event]()
    bus.add_sink(seen.append)
    bus.hide("hunter2-long")
    for text in ("hunt", "er2-long"):
        lines = [Line("out", text), Line("err", "x")]
        bus.emit(TaskOutput(target="a", task="b", lines=lines))
    tail = ["hunt", "er2-long", "x"]
    bus.emit(TaskFinished(target="a", task="b", status="failed", output_tail=tail))
    output, finished = seen[1:]
    assert isinstance(output, TaskOutput)
    assert isinstance(finished, TaskFinished)
    assert output.lines == [Line("out", MASK), Line("err", "x")]
    assert finished.output_tail == [MASK, MASK, "x"]


def test_values_of_maps_are_masked() -> None:
    bus = Bus()
    bus.hide("hunter2")
    events = collecting(bus)
    params = {"name": "x hunter2"}
    bus.emit(TaskStarted(name="", module="", index=0, phase="check", params=params))
    assert events[0].params == {"name": f"x {MASK}"}


def test_a_secret_that_continues_in_the_same_stream_is_masked() -> None:
    bus = Bus()
    bus.hide("hunter2-long")
    masked = [bus.mask(text, "wire") for text in ("a hunter2-lo", "ng b")]
    assert masked == [f"a {MASK}", f"{MASK} b"]


def test_the_debug_log_masks_what_the_bus_hides(monkeypatch: pytest.MonkeyPatch) -> None:
    formatter = debug_log._MaskingFormatter("%(message)s")
    monkeypatch.setattr(PROCESS_SECRETS, "_secrets", None)
    PROCESS_SECRETS.start()
    Bus().hide("hunter2")
    record = logging.makeLogRecord({"msg": "login with %s", "args": ("hunter2",)})
    assert formatter.format(record) == f"login with {MASK}"

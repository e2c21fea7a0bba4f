from __future__ import annotations

import asyncio
import io
import time

import pytest
from msgspec import structs

from preflight.events import Counts, RunFinished, RunStarted, TargetCounts, TaskStarted
from preflight_tui.command.shared.formats import event_output
from preflight_tui.command.shared.formats.event_output import json_sink, text_sink, use_colour
from tests.support.waiting import default_timeout, yield_to_loop

STARTED = RunStarted(seq=1, mode="apply", playbook="p", path="p.yml", targets=["a"], version="1")
FINISHED = RunFinished(seq=2, status="ok", tasks=Counts(), targets=TargetCounts(ok=1), exit_code=0)


class WatchedStream(io.StringIO):
    """A stream that sets ``seen`` when ``word`` is written."""

    def __init__(self) -> None:
        super().__init__()
        self.word = ""
        self.seen = asyncio.Event()

    def write(self, s: str, /) -> int:
        if self.word and self.word in s:
            self.seen.set()
        return super().write(s)


async def test_silent_run_prints_heartbeats_until_it_ends(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(event_output, "_HEARTBEAT_S", 0.0)
    stream = WatchedStream()
    stream.word = " s: Fetch films on a"
    sink = text_sink(stream, colour=False, verbose=False)
    sink(STARTED)
    sink(TaskStarted(target="a", task="t", name="Fetch films", module="m", index=0, phase="apply"))
    async with default_timeout():
        await stream.seen.wait()
        stream.seen.clear()
        await stream.seen.wait()
    sink(FINISHED)
    count = stream.getvalue().count("still running")
    await yield_to_loop(9)  # each turn would print a heartbeat
    assert stream.getvalue().count("still running") == count


@pytest.mark.parametrize(
    ("ts", "output"),
    [("2026-01-02T23:04:05.678901Z", "00:04:05.678 "), ("2026-07-02T23:04:05.678901Z", "01:04:05")],
)
def test_timestamps_are_in_local_time(
    monkeypatch: pytest.MonkeyPatch, ts: str, output: str
) -> None:
    monkeypatch.setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3")
    time.tzset()
    try:
        stream = WatchedStream()
        text_sink(stream, colour=False, verbose=False)(structs.replace(STARTED, ts=ts))
    finally:
        monkeypatch.undo()
        time.tzset()
    assert stream.getvalue().startswith(output)


def test_json_is_one_event_per_line() -> None:
    raw = io.BytesIO()
    out = io.TextIOWrapper(raw, encoding="utf-8")
    sink = json_sink(out)
    sink(STARTED)
    sink(FINISHED)
    lines = raw.getvalue().splitlines()
    assert [line[:24] for line in lines] == [
        b'{"type":"run_started","s',
        b'{"type":"run_finished","',
    ]


class Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


@pytest.mark.parametrize(
    ("out", "choice", "env", "expected"),
    [
        (Terminal(), "auto", {}, True),
        (io.StringIO(), "auto", {}, False),
        (Terminal(), "auto", {"NO_COLOR": "1"}, False),
        (Terminal(), "auto", {"NO_COLOR": ""}, True),
        (io.StringIO(), "auto", {"FORCE_COLOR": "1"}, True),
        (io.StringIO(), "auto", {"FORCE_COLOR": "1", "NO_COLOR": "1"}, False),
        (io.StringIO(), "never", {"FORCE_COLOR": "1"}, False),
        (Terminal(), "auto", {"TERM": "dumb"}, False),
        (Terminal(), "never", {}, False),
        (io.StringIO(), "always", {"NO_COLOR": "1"}, True),
    ],
)
def test_colour_depends_on_flag_environment_and_terminal(
    out: io.StringIO,
    choice: str,
    env: dict[str, str],
    expected: bool,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.delenv("NO_COLOR", raising=False)
    monkeypatch.delenv("FORCE_COLOR", raising=False)
    monkeypatch.setenv("TERM", "xterm")
    for name, value in env.items():
        monkeypatch.setenv(name, value)
    assert use_colour(out, choice) is expected

"""A running task shows how long it has run, and how long it has been silent."""

import io
import time

import pytest

from preflight.events import (
    Diagnostic,
    TaskWaiting,
    decode,
)
from preflight.records.run_folders import RECORD_NAME
from preflight_tui.command.shared.formats.terminal_text import TerminalView
from preflight_tui.console.feed.bridge import Bridge
from preflight_tui.console.feed.feeds import MemoryFeed
from preflight_tui.console.feed.source import open_folder
from preflight_tui.demo.scene import START, Scene
from preflight_tui.views.run_screens.detail import status_text
from preflight_tui.views.run_screens.silent_tasks import silent_tasks
from preflight_tui.views.run_screens.target_filter import matching_rows
from preflight_tui.views.store import Store
from preflight_tui.views.text.clock import EngineClock
from preflight_tui.views.text.parts import text_of

ON_A = {"target": "a", "task": "t01"}


def installing(*targets):
    scene = Scene()
    scene.start(list(targets), [("Install", "cms")])
    for target in targets:
        scene.contact(target)
        scene.begin(target, 0, "apply")
        scene.output(target, 0, "working")
    return scene


def pass_time(scene, seconds):
    scene.emit(Diagnostic(level="info", summary="later"), seconds)


def store_of(scene):
    store = Store(EngineClock())
    store.feed_all(scene.lines)
    return store


def silences(store):
    return [round(task.silence.seconds) for task in silent_tasks(store)]


@pytest.mark.parametrize(("seconds", "expected"), [(29, []), (31, [31])])
def test_silence_shows_after_half_a_minute(seconds, expected):
    scene = installing("a")
    pass_time(scene, seconds)
    assert silences(store_of(scene)) == expected


@pytest.mark.parametrize("waits_for", ["rollout", "lock", "password"])
def test_the_time_of_a_wait_is_no_silence(waits_for):
    scene = installing("a")
    scene.emit(TaskWaiting(waits_for=waits_for, **ON_A), 1)
    scene.output("a", 0, "a notice")
    pass_time(scene, 600)
    assert silences(store_of(scene)) == []
    assert status_text(store_of(scene), 0)[0].startswith("Install: waiting for ")
    scene.emit(TaskWaiting(waits_for=None, **ON_A))
    pass_time(scene, 40)
    assert silences(store_of(scene)) == [40]


def test_the_filter_finds_the_silent_machines():
    scene = installing("a", "b")
    pass_time(scene, 60)
    scene.output("b", 0, "working")
    store = store_of(scene)
    queries = ("silent", "!silent", "Silent install", "silent !install")
    assert [matching_rows(store, query) for query in queries] == [[0], [1], [0], []]


def test_nothing_is_silent_in_a_record_that_has_ended():
    scene = installing("a")
    pass_time(scene, 60)
    store = store_of(scene)
    store.end()
    assert silences(store) == []


async def test_a_console_that_attaches_takes_no_unread_output_for_silence():
    scene = installing("a", "b")
    for _ in range(30):
        pass_time(scene, 0)
    scene.now_s = 595
    scene.output("b", 0, "working")
    store = Store(EngineClock(lambda: 0.0, START.timestamp() + 600))
    feed, ticks = MemoryFeed([], live=True), iter(range(1000))
    bridge = Bridge(store, feed, feed.record, monotonic=lambda: next(ticks))
    bridge._buffer.extend(scene.lines)
    bridge.drain(1.5)
    assert store.grid.running(1)
    assert silences(store) == []
    bridge.drain(100)
    assert silences(store) == [600]


def test_time_passes_between_the_events_of_a_replay(tmp_path, monkeypatch):
    (tmp_path / RECORD_NAME).touch()
    monkeypatch.setattr(time, "monotonic", lambda: 100.0)
    source = open_folder(tmp_path, speed=10)
    source.bridge.store.feed_all(installing("a").lines)
    monkeypatch.setattr(time, "monotonic", lambda: 105.0)
    assert silences(source.bridge.store) == [50]


async def test_rows_and_header_change_with_time_alone(console):
    scene = installing("a", "b")
    async with console(scene.lines, size=(80, 24)) as ui:
        await ui.sees("00:00  Install: working")
        assert "silent" not in ui.text
        scene.now_s += 65
        scene.output("a", 0, "working")
        await ui.push(scene.lines[-1:])
        await ui.sees("01:05  Install: working", "01:05  silent for 01:05 · Install", "1 silent")


async def test_the_live_lines_give_a_silent_machine_its_own_row(monkeypatch):
    scene = installing("a", "b", "c")
    scene.now_s += 65
    for target in "ab":
        scene.output(target, 0, "working")
    view = TerminalView(io.StringIO(), colour=False, fail_lines=None, invocation=None)
    for line in scene.lines:
        view(decode(line))
    view.live.stop()
    monkeypatch.setattr(time, "time", lambda: START.timestamp() + scene.now_s)
    assert [text_of(line) for line in view._live_lines(80)] == [
        "01:05 Applying: 0 of 3 machines done, 1 silent",
        "01:05   Install  c     silent for 01:05  working",
        "01:05   Install  a +1  working",
    ]

"""Every view sanitizes the text that comes from targets and plugins."""

from __future__ import annotations

import re
import subprocess
from pathlib import Path

import pytest

from preflight.events import decode
from preflight.records.run_folders import RECORD_NAME
from preflight_tui.command.shared.formats.event_text import TextView
from preflight_tui.views.run_screens.header import window_title
from preflight_tui.views.run_screens.summary import exit_summary
from preflight_tui.views.store import Store
from preflight_tui.views.text.clock import EngineClock
from tests.tui.harness import Opener
from tests.tui.hostile_run import RAW, harmful, hostile_run
from tests.tui.terminal import PYTHON

# view -> (whether the run has finished, keys that open the view, expected text)
VIEWS: dict[str, tuple[bool, tuple[tuple[str, ...], ...], list[str]]] = {
    "the header": (False, (), ["playbook"]),
    "names of targets": (False, (), ["host1", "host2", "host3", "host4"]),
    "what targets do": (False, (), ["! noroute", "refused: refused"]),
    "a cancel in a target's line": (False, (("down",),), ["s left"]),
    "tasks of a target": (False, (), ["task1", "task2", "task3", "action", "uses"]),
    "details of a task": (False, (("home", "left"), ("left",) * 3, ("right",)), ["message"]),
    "details of a target": (False, (("home",), ("left",) * 4), ["address", "osname"]),
    "a target that was refused": (False, (("end",), ("left",) * 4), ["refused"]),
    "output": (True, (("home",), ("left",) * 4, ("right",), ("2",)), ["printed", "errorwords"]),
    "output of a target": (True, (("home",), ("left",) * 4, ("2",)), ["stderrline", "warned"]),
    "an item": (True, (("home",), ("left",) * 4, ("right",), ("2",)), ["label", "item"]),
    "a filter": (False, (("2",), ("ampersand", *"nothing", "enter")), ["0 of"]),
    "the list of plugins": (False, (("3",),), ["plug", "other", "failed: lastwords"]),
    "a plugin that failed": (False, (("3",), ("home", "down")), ["startfailed", "lastwords"]),
    "a plugin that runs": (False, (("3",), ("end",)), ["stderrline", "9.9"]),
    "the search path": (False, (("3",),), ["/folder", "source", "filed", "problem"]),
    "capabilities": (False, (("4",), ("end",)), ["plugcap", "hostcap", "bothcap"]),
    "frames": (False, (("5",),), ["method", "raw", "line is not JSON", "plug"]),
    "a frame": (False, (("5",), ("home",)), ["method", "plug", "host1"]),
    "a diff": (True, (("home",), ("left",) * 4, ("right",), ("d",)), ["/changed", "before"]),
    "the question about a cancel": (False, (("down",), ("c",)), ["task2", "host2", "plug"]),
    "the question about the run": (False, (("C",),), ["Cancel the whole run"]),
    "cancels": (False, (("K",),), ["host2", "task2", "handleop", "ended"]),
    "cancels that are over": (True, (("K",),), [" on host2", "killed"]),
    "the question about quitting": (False, (("q",),), ["The run is still active."]),
    "the summary": (True, (("6",),), ["host1", "task1", "noroute"]),
    "commands": (False, (("colon",),), ["cancel the run"]),
}


@pytest.mark.full_except("a plugin that failed", "commands", "the header")
@pytest.mark.parametrize("view_name", VIEWS)
async def test_untrusted_text_is_sanitized(console: Opener, view_name: str) -> None:
    over, steps, expected = VIEWS[view_name]
    lines = hostile_run(finished=over)
    async with console(lines, size=(200, 60), live=not over) as ui:
        await ui.sees("Machines × tasks")
        for keys in steps:
            await ui.press(*keys)
        await ui.sees(*expected)
        assert harmful(ui.text) == set()


@pytest.mark.parametrize("size", [(50, 12), (80, 24), (120, 36)])
async def test_all_screens_sanitize_at_all_sizes(console: Opener, size: tuple[int, int]) -> None:
    async with console(hostile_run(finished=True), size=size, live=False) as ui:
        for key in ("1", "2", "3", "4", "5", "6"):
            await ui.press(key)
            assert harmful(ui.text) == set()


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


def write_record(project: Path, *, finished: bool) -> Path:
    folder = project / ".preflight" / "runs" / "20260302-120000-7f3a"
    folder.mkdir(parents=True)
    lines = hostile_run(finished=finished)
    (folder / RECORD_NAME).write_bytes(b"\n".join(lines) + b"\n")
    return folder


def test_run_list_and_replay_are_sanitized(tmp_path: Path) -> None:
    folder = write_record(tmp_path, finished=True)
    for command, word in ((["runs"], b"playbook"), (["--no-ui", "replay", folder.name], b"host1")):
        done = subprocess.run([*PYTHON, *command], cwd=tmp_path, capture_output=True, check=False)
        shown = done.stdout + done.stderr
        assert word in shown
        for raw in (*RAW, b"\x1b"):
            assert raw not in shown, (command, raw)

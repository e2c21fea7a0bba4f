"""The expensive tests of ``../test_hostile.py``."""

from __future__ import annotations

import re
import subprocess
import sys
from pathlib import Path

import pytest

from preflight.records.run_folders import RECORD_NAME
from tests.tui.harness import Opener
from tests.tui.hostile_run import RAW, harmful, hostile_run
from tests.tui.terminal import PYTHON, ROOT, on_pty


def write_record(project: Path, *, finished: bool) -> Path:
    folder = project / ".preflight" / "runs" / "20260302-120000-7f3a"
    folder.mkdir(parents=True)
    lines = hostile_run(finished=finished)
    (folder / RECORD_NAME).write_bytes(b"\n".join(lines) + b"\n")
    return folder


@pytest.mark.xdist_group("terminal")
def test_no_hostile_byte_reaches_a_real_terminal(tmp_path: Path) -> None:
    folder = write_record(tmp_path, finished=True)
    command = [sys.executable, "-m", "preflight_tui.console", "--folder", str(folder)]
    with on_pty(command, ROOT, (160, 60)) as terminal:
        terminal.sees("Machines", "host4")
        for key, shown in (
            ("2", " Output "),
            ("3", "problem"),
            ("4", "× capability"),
            ("5", "not JSON"),
            ("6", "Problems"),
            ("1", "host4"),
            ("K", "handleop"),
        ):
            terminal.press(key, shown)
        terminal.type("\x03")
        assert terminal.wait() == 1
    # Textual itself sets the shape of the pointer, and the console the window's title.
    data = re.sub(rb"\x1b\]22;[a-z]+\x07", b"", terminal.data)
    data, titles = re.subn(rb"\x1b\]2;[^\x00-\x1f\x7f]+\x1b\\", b"", data)
    assert titles
    assert b"playbook" in data.rpartition(b"\x1b[?1049l")[2]
    for raw in RAW:
        assert raw not in data, raw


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


def test_run_list_and_replay_are_sanitized(tmp_path: Path) -> None:
    folder = write_record(tmp_path, finished=True)
    for command, word in ((["runs"], b"playbook"), (["--no-ui", "replay", folder.name], b"host1")):
        done = subprocess.run([*PYTHON, *command], cwd=tmp_path, capture_output=True, check=False)
        shown = done.stdout + done.stderr
        assert word in shown
        for raw in (*RAW, b"\x1b"):
            assert raw not in shown, (command, raw)

"""The expensive tests of ``../test_hostile.py``."""

from __future__ import annotations

import re
import sys
from pathlib import Path

import pytest

from tests.tui.hostile_run import RAW
from tests.tui.terminal import ROOT, on_pty
from tests.tui.test_hostile import write_record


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

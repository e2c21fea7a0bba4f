"""Real runs in real terminals: screens, cancels, signals and exits."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from tests.tui.terminal import (
    PYTHON,
    on_pty,
    tmux,
    until,
)

pytestmark = [
    pytest.mark.skipif(shutil.which("tmux") is None, reason="tmux is not installed"),
    pytest.mark.xdist_group("terminal"),
]


def test_a_command_that_cannot_start_opens_no_console(tmp_path: Path) -> None:
    with tmux(tmp_path) as terminal:
        terminal.start([*PYTHON, "apply", "nothing.yml"])
        terminal.sees("nothing.yml", "exit code 2")
        terminal.assert_restored()


def test_lost_terminal_ends_the_console_without_sighup(tmp_path: Path) -> None:
    with on_pty([*PYTHON, "demo", "running"], tmp_path) as terminal:
        terminal.sees("sync content")
        terminal.hang_up()
        until(lambda: terminal.process.poll() is not None, lambda: "it is still running")

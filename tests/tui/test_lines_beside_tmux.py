"""Output ends as the same lines in the log as in a pane of tmux, wherever its writer pauses."""

from __future__ import annotations

import random
import shutil
from pathlib import Path

import pytest

from preflight.events.whole_lines import last_state
from preflight.scripting.failed_output import terminal_lines
from preflight_sdk import failed_output as sdk_output
from preflight_tui.views.text.sanitize import plain_output
from tests.tui.terminal import tmux

pytestmark = pytest.mark.skipif(not shutil.which("tmux"), reason="needs tmux")


def in_tmux(folder: Path, data: bytes) -> list[str]:
    (folder / "data").write_bytes(data)
    with tmux(folder, (200, 50)) as terminal:
        terminal.run("clear; echo BEGIN; cat data; echo THE' 'END")
        terminal.sees("THE END")
        lines = terminal.text_with_history.splitlines()
    return lines[lines.index("BEGIN") + 1 : lines.index("THE END")]


def trimmed(lines: list[str]) -> list[str]:
    return [line.rstrip() for line in lines]


def erased_line(chance: random.Random) -> str:
    """Return a line whose states have any length, and erase each other as real programs do."""
    redraws = (
        *("\r\x1b[K{}", "\r{}\x1b[K", "\x1b[2K\r{}", "\x1b[2K\x1b[1G{}", "\x1b[G\x1b[0K{}"),
        *("\r\x1b[J{}", "\x1b[1K\r{}", "\r\x1b[32m\x1b[K{}\x1b[m", "\r" + " " * 60 + "\r{}"),
        *("\r\x1b[K{}...\b\b\b!\x1b[K", "\r\x1b[K{}展\b\bx", "\r\x1b[K\r{}", "\r\x1b[K\r"),
    )
    words = ["word", " ", "展示", "e\u0301", "50%", "\x1b[?25l", "\x1b]0;title\x07", "\x1b(B"]
    states = ("".join(chance.choices(words, k=chance.randrange(6))) for _ in range(4))
    return "downloading 50%" + "".join(chance.choice(redraws).format(state) for state in states)


def test_the_log_the_report_and_errors_erase_what_a_terminal_erases(tmp_path: Path) -> None:
    chance = random.Random(1)
    lines = ["downloading 50%\r\x1b[Kdone", *(erased_line(chance) for _ in range(300))]
    output = "".join(f"{line}\n" for line in lines)
    expected = in_tmux(tmp_path, output.encode())
    assert expected[0] == "done"
    assert trimmed([plain_output(line) for line in lines]) == expected
    assert trimmed([plain_output(last_state(line)) for line in lines]) == expected
    assert terminal_lines(output) == list(filter(None, expected))
    assert sdk_output.terminal_lines(output) == list(filter(None, expected))

"""The expensive tests of ``../test_terminal_secrets.py``."""

from __future__ import annotations

from pathlib import Path

from tests.tui.terminal import tmux
from tests.tui.test_terminal_secrets import QUESTION, create_project
from tests.tui.test_terminal_secrets import pytestmark as pytestmark


def test_a_passphrase_is_asked_once_for_a_run_and_its_retries(tmp_path: Path) -> None:
    command = create_project(tmp_path)
    with tmux(tmp_path) as terminal:
        terminal.start(command)
        terminal.sees(QUESTION)
        terminal.run("wrong")
        terminal.sees(f"Wrong passphrase. {QUESTION}")
        terminal.run("open sesame")
        terminal.sees("FINISHED WITH FAILURES")
        (tmp_path / "alpha.fixed").touch()
        (tmp_path / "beta.fixed").touch()
        terminal.keys("R")
        terminal.sees("Retry all unfinished")
        terminal.keys("R")
        terminal.sees("━  2 changed", "FINISHED", "03 say")
        terminal.keys("q")
        terminal.sees("exit code 0")
        assert "hunter2" not in terminal.text
        terminal.assert_restored()
    for path in (tmp_path / ".preflight").rglob("*"):
        assert path.is_dir() or b"hunter2" not in path.read_bytes()

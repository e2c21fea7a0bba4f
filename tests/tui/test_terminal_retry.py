"""Real runs in real terminals: retries, switching runs, titles and notifications."""

from __future__ import annotations

import json
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.tui.terminal import (
    PYTHON,
    fixable_project,
    tmux,
    until,
)

pytestmark = [
    pytest.mark.skipif(shutil.which("tmux") is None, reason="tmux is not installed"),
    pytest.mark.xdist_group("terminal"),
]


def list_runs(folder: Path) -> list[dict[str, str]]:
    command = [*PYTHON, "--no-ui", "runs", "--output", "json"]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=True)
    return json.loads(done.stdout)


def test_fixed_failure_is_retried_from_the_console(tmp_path: Path) -> None:
    command = fixable_project(tmp_path)
    (tmp_path / "beta.fixed").touch()
    with tmux(tmp_path) as terminal:
        before = terminal.title
        terminal.start(command)
        terminal.sees("FINISHED WITH FAILURES", "r retry")
        until(lambda: "1 failed · Gate" in terminal.title, lambda: terminal.title)
        (tmp_path / "alpha.fixed").touch()
        terminal.keys("r")
        terminal.sees("Retry 01 gate on alpha", "Retry unfinished on alpha: 2 tasks")
        terminal.keys("t")
        terminal.sees("FINISHED", "━  1 changed")
        terminal.keys("6")
        terminal.sees("a retry of", "No problems.")
        terminal.keys("q")
        terminal.sees("finished with failures in", "exit code 0")
        terminal.sees("Gate: finished in")
        until(lambda: terminal.title == before, lambda: terminal.title)
        terminal.assert_restored()
    second, first = list_runs(tmp_path)
    assert (second["retry_of"], second["status"]) == (first["run"], "ok")
    assert (first["retry_of"], first["status"]) == ("", "failed")

"""Real runs in real terminals: retries, switching runs, titles and notifications."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.tui.terminal import (
    PYTHON,
    event_types,
    fixable_project,
    on_pty,
    project,
    record,
    tmux,
    until,
)

pytestmark = [
    pytest.mark.skipif(shutil.which("tmux") is None, reason="tmux is not installed"),
    pytest.mark.xdist_group("terminal"),
]


def make_blocking(command: list[str], folder: Path, first: str = "") -> list[str]:
    """Make the playbook run ``first`` and then wait for the ``.fixed`` file."""
    path = folder / "fixable.yml"
    script = f"'{first}until test -e $0; do sleep 0.05; done'"
    text = path.read_text(encoding="utf-8")
    path.write_text(
        text.replace("cmd: test, args: [-e,", f"cmd: sh, args: [-c, {script},"), "utf-8"
    )
    return command


def test_a_rollout_asks_the_console_that_started_it(tmp_path: Path) -> None:
    command = fixable_project(tmp_path)
    (tmp_path / "fixable.yml").write_text(
        "tasks: [{shell: {script: 'touch {{ target.name }}'}}]\n"
        'health: [{assert: {that: "[1][5] == 1"}}]\n'
    )
    with tmux(tmp_path) as terminal:
        terminal.start([*command, "--waves", "1,rest", "--soak", "0"])
        terminal.reads("alpha has unknown health", "Accept it")
        assert not (tmp_path / "beta").exists()
        terminal.keys("A")
        terminal.reads("beta has unknown health", "Accept it")
        terminal.keys("A")
        terminal.sees("FINISHED WITH FAILURES")
        assert (tmp_path / "beta").exists()


def test_retry_that_cannot_start_reopens_the_run_with_the_reason(tmp_path: Path) -> None:
    command = fixable_project(tmp_path)
    with tmux(tmp_path, (80, 24)) as terminal:
        terminal.start(command)
        terminal.sees("FINISHED WITH FAILURES")
        good = (tmp_path / "fixable.yml").read_text(encoding="utf-8")
        (tmp_path / "fixable.yml").write_text(good.replace("cmd:", "cnd:"), encoding="utf-8")
        terminal.keys("R")
        terminal.sees("Retry all unfinished: 4 tasks on 2 machines")
        terminal.keys("R")
        terminal.reads("The retry did not start", "cnd")
        terminal.keys("Escape")
        terminal.lacks("The retry did not start")
        (tmp_path / "fixable.yml").unlink()
        terminal.press_for_toast("R", "its playbook", "exists")
        terminal.keys("q")
        terminal.sees("reopen  preflight-tui replay", "\nexit code 1")
        terminal.assert_restored()


def test_a_past_run_is_retried_and_the_last_run_gives_the_exit_code(tmp_path: Path) -> None:
    command = fixable_project(tmp_path)
    (tmp_path / "alpha.fixed").touch()
    done = subprocess.run([*command, "--no-ui"], cwd=tmp_path, capture_output=True, check=False)
    assert done.returncode == 1
    (tmp_path / "beta.fixed").touch()
    with tmux(tmp_path, (80, 24)) as terminal:
        terminal.start([*PYTHON, "replay", str(record(tmp_path)[0]["run_id"])])
        terminal.sees("FINISHED WITH FAILURES")
        terminal.keys("r")
        terminal.sees("Retry")
        terminal.keys("R")
        terminal.sees("FINISHED", "━  1 changed")
        terminal.keys("q")
        terminal.sees("exit code 0")
    assert event_types(tmp_path)[-1] == "run_finished"


@pytest.mark.parametrize("focused", [False, True])
def test_unfocused_terminal_is_notified_when_the_run_ends(tmp_path: Path, focused: bool) -> None:
    command = make_blocking(fixable_project(tmp_path), tmp_path)
    with on_pty(command, tmp_path, env={"TERM_PROGRAM": "WezTerm"}) as terminal:
        terminal.sees("Machines", "\x1b]2;0% · Gate · preflight\x1b\\")
        terminal.type("\x1b[O\x1b[I" if focused else "\x1b[O")  # focus reports
        shown = len(terminal.data)

        def seconds() -> set[bytes]:
            terminal.read()
            return set(re.findall(rb"00:\d\d", terminal.data[shown:]))

        until(lambda: len(seconds()) > 2, lambda: f"the clock has stopped: {seconds()}")
        for name in ("alpha", "beta"):
            (tmp_path / f"{name}.fixed").touch()
        terminal.sees("FINISHED", "\x1b]2;finished · Gate")
        terminal.type("\x03")
        assert terminal.wait() == 0
    data = re.sub(rb"\x1b\]22;[a-z]+\x07", b"", terminal.data)  # the shape of the pointer
    assert (b"\x07" in data) is not focused
    notification = "\x1b]9;finished · Gate · preflight\x1b\\".encode()
    assert (notification in data) is not focused
    assert data.count(b"\x1b[22;0t") == data.count(b"\x1b[23;0t") == 1


def test_full_disk_stops_neither_run_nor_console(tmp_path: Path) -> None:
    many = "for n in $(seq 400); do echo line $n; done; "
    command = make_blocking(fixable_project(tmp_path), tmp_path, many)
    with tmux(tmp_path, (200, 50)) as terminal:
        terminal.run("export PYTHONDONTWRITEBYTECODE=1")  # the limit would truncate .pyc files
        terminal.run("ulimit -f 16")  # simulates a full disk
        terminal.start(command)
        terminal.sees("the record stopped accepting events: File too large; the run continues")
        for name in ("alpha", "beta"):
            (tmp_path / f"{name}.fixed").touch()
        terminal.sees("FINISHED", "━  2 changed")
        terminal.keys("q")
        terminal.sees("exit code 0")
        terminal.assert_restored()


def test_switching_runs_leaves_the_first_one_running(tmp_path: Path) -> None:
    done = [*fixable_project(tmp_path), "--no-ui", "--run-id", "before"]
    command = project(tmp_path)
    with tmux(tmp_path, (100, 30)) as terminal:
        terminal.start(done)
        terminal.sees("exit code 1")
        terminal.start([*command, "--run-id", f"long-{os.getpid()}"])
        terminal.sees("probing: ")
        terminal.keys("0")
        terminal.sees("Runs (2)", "• ", "running", "failed", "Gate")
        terminal.keys("Down", "Enter")
        terminal.sees("Gate", "FINISHED WITH FAILURES", "Machines × tasks")
        terminal.keys("0")
        terminal.sees("Runs (2)")
        terminal.keys("Enter")
        terminal.sees("Probes", "probing: ")
        terminal.keys("C-c")
        terminal.sees("Cancel the whole run?")
        terminal.keys("C-c")
        terminal.sees("CANCELLED")
        terminal.keys("C-c")
        terminal.sees("exit code 130")
        terminal.assert_restored()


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

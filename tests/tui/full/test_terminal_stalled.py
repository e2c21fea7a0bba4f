"""A terminal that stops reading blocks only the console."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.tui.terminal import (
    PROJECT,
    PYTHON,
    ROOT,
    console_pid,
    event_types,
    on_pty,
    record,
    until,
)

pytestmark = pytest.mark.xdist_group("terminal")

PLAYBOOK = """\
name: Stalled
tasks:
  - name: probe
    when: target.name == 'alpha'
    module: slow_probe
    params: {mode: stubborn, seconds: 300}
  - name: flood
    when: target.name == 'beta'
    shell: {cmd: sh, args: [-c, "i=0; while :; do i=$((i+1)); echo drop $i; sleep 0.01; done"]}
"""
EXTRA_EVENTS = 50  # at least half a second of output


def cpu_s(pid: int) -> float:
    """Return the CPU seconds of a process's main thread, which runs the event loop."""
    return int(Path(f"/proc/{pid}/schedstat").read_text("ascii").split()[0]) / 1e9


def output_events(folder: Path) -> int:
    return sum(event["type"] == "task_output" for event in record(folder))


def is_blocked(console: int, folder: Path) -> bool:
    """Return whether the console stays idle while the run produces more output."""
    used, lines = cpu_s(console), output_events(folder)
    until(
        lambda: output_events(folder) >= lines + EXTRA_EVENTS,
        lambda: "the run waits for the terminal",
    )
    return cpu_s(console) - used < 0.01


def test_stalled_terminal_blocks_the_console_but_not_the_run_or_a_kill(
    tmp_path: Path,
) -> None:
    (tmp_path / "preflight.yml").write_text(PROJECT, encoding="utf-8")
    (tmp_path / "stalled.yml").write_text(PLAYBOOK, encoding="utf-8")
    command = [*PYTHON, "apply", "stalled.yml", "--plugin-dir", str(ROOT / "plugins")]
    with on_pty(command, tmp_path, (160, 50)) as terminal:
        terminal.sees("probing: ")
        console = console_pid(tmp_path)
        terminal.type("c")
        terminal.sees("Cancel this task")
        terminal.type("c")
        terminal.sees("cancel sent to slow_probe")
        terminal.type("\x1b[B")
        terminal.sees("drop ")  # stop reading during the flood
        until(
            lambda: "cancel_finished" in event_types(tmp_path),
            lambda: str(event_types(tmp_path)[-5:]),
        )
        until(lambda: is_blocked(console, tmp_path), lambda: "the console is not blocked")
        ends = [event for event in record(tmp_path) if event["type"] == "cancel_finished"]
        assert [end["outcome"] for end in ends] == ["killed"]
        assert float(str(ends[0]["elapsed_ms"])) >= 1900
        terminal.sees("killed after")
        terminal.type("C")
        terminal.sees("Cancel the whole run?")
        terminal.type("C")
        terminal.sees("CANCELLED")
        assert "run_finished" in event_types(tmp_path)
        terminal.type("\x03")
        assert terminal.wait() == 130

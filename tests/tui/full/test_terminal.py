"""The expensive tests of ``../test_terminal.py``."""

from __future__ import annotations

import os
import re
import signal
import sys
from pathlib import Path

import pytest

from tests.tui.terminal import (
    PYTHON,
    console_pid,
    engine_pid,
    event_types,
    on_pty,
    project,
    record,
    tmux,
    until,
    wait_for_probes,
)
from tests.tui.test_terminal import pytestmark as pytestmark

SIZES = pytest.mark.parametrize("size", [(80, 24), (200, 50)], ids=["small", "large"])


@SIZES
def test_every_screen_of_a_run_is_reached_by_keys_alone(
    tmp_path: Path, size: tuple[int, int]
) -> None:
    command = project(tmp_path)
    with tmux(tmp_path, size) as terminal:
        terminal.start(command)
        terminal.sees("Probes", "APPLY", "Machines × tasks", "probing: ")
        terminal.keys("2")
        terminal.sees("alpha · 02 probe", "probing: ")
        terminal.keys("3")
        terminal.sees("slow_probe", "ready in", "ready on")
        terminal.keys("4")
        terminal.sees("It cannot", "used in this run")
        terminal.keys("5")
        terminal.sees("to the plugin")
        terminal.keys("6")
        terminal.sees("Problems (0)", "RUNNING")
        terminal.keys("8")
        terminal.sees("All machines", "plugin alpha  probing: ", "plugin beta   probing: ")
        terminal.keys("0")
        terminal.sees("Runs (1)")
        terminal.keys("?")
        terminal.sees("this pane")
        terminal.keys("Escape")
        terminal.lacks("this pane")
        terminal.keys("1")
        terminal.sees("Machines × tasks")
        terminal.keys("q")
        terminal.sees("The run is still active.")
        terminal.keys("C")
        terminal.sees("exit code 130", "cancelled in")
        terminal.assert_restored()
    assert event_types(tmp_path)[-1] == "run_finished"


@SIZES
def test_task_and_target_are_cancelled_by_keys(tmp_path: Path, size: tuple[int, int]) -> None:
    command = project(tmp_path)
    with tmux(tmp_path, size) as terminal:
        terminal.start(command)
        wait_for_probes(tmp_path)
        terminal.sees("probing: ", "─ 2 running ─")
        terminal.keys("c")
        terminal.sees("Cancel 02 probe on alpha?", "slow_probe (pid")
        terminal.keys("c")
        # A long pid wraps a line, which scrolls the cancel's first step out of a small pane.
        terminal.sees("cancelled in", "slow_probe cancels its run_command", "answered after")
        terminal.keys("Down")
        terminal.sees("beta · 02 probe")
        terminal.keys("c")
        terminal.sees("Cancel all of beta")
        terminal.keys("t", "K")
        terminal.sees("Cancelled", "2 answered", "CANCELLED")
        terminal.keys("Escape")
        terminal.lacks("2 answered")
        terminal.sees("2 cancelled")
        terminal.keys("q")
        terminal.sees("exit code")
        terminal.assert_restored()
    paths = [event["path"] for event in record(tmp_path) if event["type"] == "cancel_requested"]
    assert len(paths) == 2
    assert str(paths[0]).startswith("alpha/")
    assert paths[1] == "beta"


def test_ctrl_c_twice_cancels_the_run_and_a_stubborn_plugin_is_killed(tmp_path: Path) -> None:
    command = project(tmp_path, "stubborn")
    with tmux(tmp_path) as terminal:
        terminal.start(command)
        wait_for_probes(tmp_path)
        terminal.sees("probing: ", "2 running")
        terminal.keys("C-c")
        terminal.sees("Cancel the whole run?")
        terminal.keys("C-c")
        terminal.sees("· 2 killed", "did not finish, state unknown", "CANCELLED")
        terminal.keys("C-c")
        terminal.sees("exit code 130", "⊗ alpha, beta  02 probe")
        terminal.assert_restored()


@pytest.mark.parametrize(
    ("size", "keys"),
    [((80, 24), ["C", "C", "K"]), ((200, 50), ["C-c", "C-c", "C-c"])],
    ids=["small, by keys", "large, by ctrl-c"],
)
def test_kill_key_cuts_the_grace_period_short(
    tmp_path: Path, size: tuple[int, int], keys: list[str]
) -> None:
    command = [*project(tmp_path, "stubborn"), "--cancel-grace", "5m"]
    with tmux(tmp_path, size) as terminal:
        terminal.start(command)
        wait_for_probes(tmp_path)
        terminal.sees("probing: ", "─ 2 running ─")
        terminal.keys(keys[0])
        terminal.sees("Cancel the whole run?", "It has 05:00 to")
        terminal.keys(keys[1])
        terminal.sees("2 stopping", "s left")
        terminal.keys(keys[2])
        terminal.sees("· 2 killed", "did not finish, state unknown", "CANCELLED")
        terminal.keys("Escape")
        terminal.lacks("· 2 killed")
        terminal.keys("q")
        terminal.sees("exit code 130", "⊗ alpha, beta  02 probe")
        terminal.assert_restored()
    requests = [event for event in record(tmp_path) if event["type"] == "cancel_requested"]
    assert [request.get("kill", False) for request in requests] == [False, True]


@SIZES
def test_detached_run_continues_and_can_be_reattached(
    tmp_path: Path, size: tuple[int, int]
) -> None:
    command = project(tmp_path)
    with tmux(tmp_path, size) as terminal:
        terminal.start(command)
        wait_for_probes(tmp_path)
        terminal.sees("probing: ")
        terminal.keys("q")
        terminal.sees("Detach")
        terminal.keys("d")
        terminal.sees("exit code 0", "the run continues: preflight-tui attach")
        terminal.assert_restored()
        terminal.start([*PYTHON, "attach"])
        terminal.sees("probing: ", "─ 2 running ─")
        terminal.keys("C")
        terminal.sees("Cancel the whole run?")
        terminal.keys("C")
        terminal.sees("Cancelled", "2 answered", "CANCELLED")
        terminal.keys("C-c")
        terminal.sees("exit code 130")
        terminal.start([*PYTHON, "attach"])
        terminal.sees("CANCELLED", "2 cancelled")
        terminal.keys("q")
        terminal.sees("exit code 130")
        terminal.start([*PYTHON, "replay", "--speed", "0.001"])
        terminal.sees("REPLAY")
        terminal.keys("q")
        terminal.sees("replay closed early: preflight-tui replay", "exit code 130")
        terminal.assert_restored()


@pytest.mark.parametrize("number", [signal.SIGKILL, signal.SIGTERM, signal.SIGHUP])
def test_signalled_console_restores_the_terminal_and_the_run_continues(
    tmp_path: Path, number: signal.Signals
) -> None:
    command = project(tmp_path)
    with tmux(tmp_path) as terminal:
        terminal.start(command)
        terminal.sees("probing: ")
        os.kill(console_pid(tmp_path), number)
        terminal.sees(f"exit code {128 + number}", "the run continues: preflight-tui attach")
        terminal.assert_restored()
        assert "run_finished" not in event_types(tmp_path)
        terminal.start([*PYTHON, "attach"])
        terminal.sees("probing: ", "2 running")
        terminal.keys("q")
        terminal.sees("The run is still active.")
        terminal.keys("C")
        terminal.sees("exit code 130")


def test_closing_the_terminal_ends_the_console_but_not_the_run(
    tmp_path: Path,
) -> None:
    command = project(tmp_path)
    with tmux(tmp_path) as terminal:
        terminal.start(command)
        terminal.sees("probing: ")
        console = console_pid(tmp_path)
        terminal.close()
        until(lambda: not Path(f"/proc/{console}").exists(), lambda: f"{console} is still running")
        assert "run_finished" not in event_types(tmp_path)
        assert Path(f"/proc/{engine_pid(tmp_path)}").exists()


def test_wire_screen_shows_the_frames_of_a_cancel(tmp_path: Path) -> None:
    with tmux(tmp_path) as terminal:
        terminal.start(project(tmp_path))
        terminal.sees("probing: ")
        terminal.keys("5")
        terminal.sees("In flight now")  # the first frame comes within a second
        terminal.keys("C-c")
        terminal.sees("Cancel the whole run?")
        terminal.keys("C-c", "Escape")
        terminal.sees("to the plugin", "cancel", "run_command", "error", "CANCELLED")
        terminal.keys("q")
        terminal.sees("exit code 130")


def test_a_console_whose_launcher_is_killed_leaves_no_process_behind(tmp_path: Path) -> None:
    command = project(tmp_path)
    with on_pty(command, tmp_path) as terminal:
        terminal.sees("probing: ")
        console = console_pid(tmp_path)
        terminal.close()
        until(lambda: not Path(f"/proc/{console}").exists(), lambda: f"{console} is still running")
        assert Path(f"/proc/{engine_pid(tmp_path)}").exists()


def test_a_scenario_whose_launcher_is_killed_leaves_no_process_behind(tmp_path: Path) -> None:
    with on_pty([*PYTHON, "demo", "running"], tmp_path) as terminal:
        terminal.sees("sync content")
        launcher = terminal.process.pid
        (console,) = Path(f"/proc/{launcher}/task/{launcher}/children").read_text("ascii").split()
        terminal.close()
        until(lambda: not Path(f"/proc/{console}").exists(), lambda: f"{console} is still running")


def test_killed_engine_is_reported(tmp_path: Path) -> None:
    command = project(tmp_path)
    with tmux(tmp_path, (80, 24)) as terminal:
        terminal.start(command)
        terminal.sees("probing: ")
        engine = engine_pid(tmp_path)
        assert engine > 1, "PID 0 would signal the whole test session"
        os.kill(engine, signal.SIGKILL)
        terminal.sees("engine exited, last event", "INCOMPLETE")
        terminal.keys("q")
        terminal.sees("Probes: the record ends at", "exit code 70")
        terminal.assert_restored()


BROKEN = """\
import sys
if "preflight_tui.console" in sys.orig_argv:
    from preflight_tui.console.app import ConsoleApp
    ConsoleApp.action_help = lambda self: 1 / 0
"""


@pytest.mark.parametrize("width", [80, 100])
def test_crash_prints_the_report_path_and_the_attach_command(tmp_path: Path, width: int) -> None:
    (tmp_path / "sitecustomize.py").write_text(BROKEN, encoding="utf-8")
    with tmux(tmp_path, (width, 24)) as terminal:
        terminal.run(f"export PYTHONPATH={tmp_path}")
        terminal.start(project(tmp_path))
        terminal.sees("─ 2 running ─")
        terminal.keys("?")
        terminal.sees("the run continues: preflight-tui attach", "exit code 70")
        text = terminal.text.replace("\n", "")
        (report,) = (tmp_path / ".preflight" / "runs").glob("*/console-error.txt")
        assert f"the console crashed with an internal error: {report}" in text
        assert "ZeroDivisionError" in report.read_text(encoding="utf-8")
        terminal.assert_restored()


def test_the_demo_has_something_to_show_on_every_screen(tmp_path: Path) -> None:
    for name in ("queue", "yaml"):  # files in the working directory must not shadow modules
        (tmp_path / f"{name}.py").write_text("raise SystemExit(9)\n")
    with tmux(tmp_path) as terminal:
        terminal.run(f"export XDG_STATE_HOME={tmp_path}")
        terminal.start([*PYTHON, "demo", "--concurrency", "3"])
        terminal.sees("Three kiosks", "FINISHED", "3 changed", "▾ Show the slides")
        terminal.keys("-")
        terminal.sees("▸ Show the slides")
        for key, shown in (("3", "marker_file"), ("4", "agreed"), ("5", "✓ answered"), ("6", "0")):
            terminal.keys(key)
            terminal.sees(shown)
        terminal.keys("q")
        terminal.sees("reopen  preflight-tui replay", "exit code 0")
        terminal.assert_restored()


def test_ctrl_c_before_the_first_paint_asks_to_cancel(tmp_path: Path) -> None:
    command = project(tmp_path)
    with tmux(tmp_path) as terminal:
        terminal.start(command)
        console_pid(tmp_path)  # it has only begun to load its modules
        terminal.keys("C-c")
        terminal.sees("Cancel the whole run?")
        wait_for_probes(tmp_path)
        terminal.keys("C-c")
        terminal.sees("Cancelled", "cancelled in", "CANCELLED")
        terminal.keys("q", "q")
        terminal.sees("exit code 130")
        assert "Traceback" not in terminal.text
        terminal.assert_restored()


def test_no_byte_of_hostile_output_reaches_the_terminal_raw(tmp_path: Path) -> None:
    command = [sys.executable, "-m", "preflight_tui.console", "--scene", "hostile"]
    with on_pty(command, tmp_path, (120, 36)) as terminal:
        terminal.sees("Machines")
        for key, shown in (
            ("3", "not started"),
            ("2", "+55"),  # coming from screen 3, this can only be the output screen
            ("g", "colour 208"),
            ("4", "Capabilities"),
            ("5", "has no frames"),
            ("6", "Problems"),
            ("?", "this pane"),
        ):
            terminal.press(key, shown)
        terminal.type("\x03")
        assert terminal.wait() == 1
    # Textual itself sets the shape of the pointer, and the console the window's title.
    data = re.sub(rb"\x1b\]22;[a-z]+\x07", b"", terminal.data)
    data, titles = re.subn(rb"\x1b\]2;[^\x00-\x1f\x7f]+\x1b\\", b"", data)
    assert titles
    assert rb"hostile\x1b]0;owned\x07.yml: finished with failures" in data
    for raw in (b"\x1b]", b"\x07", b"\xc2\x9b", b"\xc2\x9d", b"\x00", b"\x1b[2J", b"\xe2\x80\xae"):
        assert raw not in data, raw


def test_a_terminal_that_stops_reading_delays_neither_cancel_nor_kill(tmp_path: Path) -> None:
    command = project(tmp_path, "stubborn")
    with on_pty(command, tmp_path, (120, 36)) as terminal:
        terminal.sees("probing: ")
        terminal.type("C")
        terminal.sees("Cancel the whole run?")
        terminal.type("C")
        until(lambda: terminal.read() or "cancel_requested" in event_types(tmp_path))
        # Stop reading. The console may block, but the engine must not.
        until(lambda: "run_finished" in event_types(tmp_path), lambda: str(event_types(tmp_path)))
        events = record(tmp_path)
        ends = [event for event in events if event["type"] == "cancel_finished"]
        assert [end["outcome"] for end in ends] == ["killed"]
        assert float(str(ends[0]["elapsed_ms"])) >= 1900
        terminal.sees("CANCELLED")
        terminal.type("\x03")
        assert terminal.wait() == 130


def test_a_plugin_that_no_task_has_used_is_started_by_a_key(tmp_path: Path) -> None:
    command = project(tmp_path)
    with tmux(tmp_path) as terminal:
        terminal.start(command)
        terminal.sees("probing: ", "2 running")
        terminal.keys("3")
        terminal.sees("version  state", "marker_file", "not started")
        terminal.keys("End", "Up", "Up", "i")
        terminal.sees("◦ stopped", "ready in")
        terminal.keys("q")
        terminal.sees("The run is still active.")
        terminal.keys("C")
        terminal.sees("exit code 130")
    events = [event for event in record(tmp_path) if event.get("plugin") == "marker_file"]
    assert [event["type"] for event in events] == [
        "plugin_spawned",
        "plugin_ready",
        "plugin_stopped",
    ]
    assert event_types(tmp_path)[-1] == "run_finished"


def test_pager_and_editor_do_not_disturb_the_run(tmp_path: Path) -> None:
    editor = tmp_path / "vi"
    editor.write_text("#!/bin/sh\necho editing: $*\nread line\n", encoding="utf-8")
    editor.chmod(0o755)
    with tmux(tmp_path) as terminal:
        terminal.run("unset VISUAL; export EDITOR='./vi -n'")
        terminal.run("""export PAGER='sh -c "trap : INT; echo paging; read line; read line" -'""")
        terminal.start(project(tmp_path))
        wait_for_probes(tmp_path)
        terminal.sees("probing: ")
        terminal.keys("o")
        terminal.sees("paging")
        terminal.keys("C-c", "C-c", "Enter", "Enter")
        terminal.sees("probing: ", "─ 2 running ─")
        terminal.keys("p")
        terminal.sees("seconds    300", "E edit")
        terminal.keys("e")
        terminal.sees(f"editing: -n +5 {tmp_path}/probes.yml")
        terminal.keys("Enter")
        terminal.sees("seconds    300")
        terminal.keys("p")
        terminal.lacks("E edit")
        terminal.keys("q")
        terminal.sees("The run is still active.")  # not the cancel dialog
        terminal.keys("d")
        terminal.sees("exit code 0")
        terminal.run("export PAGER=nothing-of-that-name")
        terminal.start([*PYTHON, "attach"])
        terminal.sees("probing: ")
        terminal.press_for_toast("o", "Cannot start the pager")
        terminal.keys("C", "C")
        terminal.sees("2 answered", "CANCELLED")
        terminal.keys("C-c")
        terminal.sees("exit code 130")
        terminal.assert_restored()


def test_ctrl_z_suspends_only_the_console(tmp_path: Path) -> None:
    command = project(tmp_path)
    with tmux(tmp_path) as terminal:
        terminal.start(command)
        terminal.sees("probing: ")
        terminal.keys("c")
        terminal.sees("Keep running")
        terminal.keys("C-z")
        terminal.sees("Stopped", "ready>")
        terminal.assert_restored()
        event_count = len(record(tmp_path))
        until(lambda: len(record(tmp_path)) > event_count, lambda: "the run makes no progress")
        terminal.run("clear; bg; echo in the background")  # it waits for the foreground
        terminal.sees("in the background")
        terminal.run("fg")
        terminal.sees("Keep running", "probing: ")
        terminal.keys("C-c")
        terminal.sees("CANCELLED")
        terminal.keys("C-c")
        terminal.sees("reopen")
        terminal.assert_restored()

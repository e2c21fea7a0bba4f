"""Launch the engine and the console as separate processes, and always restore the terminal.

This process only saves the terminal settings, waits, and restores them if the console could not.
The engine is detached, so closing the terminal does not end the run.
"""

from __future__ import annotations

import contextlib
import json
import os
import signal
import subprocess
import sys
from collections.abc import Generator, Mapping, Sequence
from pathlib import Path
from types import FrameType

from preflight.errors import EXIT_BUG
from preflight.system.duplex import pair
from preflight.system.executable import executable_location
from preflight.system.signals import HANG_UP, block_sigint
from preflight.system.spawn import module_command, start_foreground
from preflight_tui.console import engine_process
from preflight_tui.console.terminal import saved_terminal

REPORT_NAME = "console-error.txt"
"""The file that holds the traceback of a crash, without the values of variables."""


def run(
    argv: list[str], ui_args: Sequence[str] = (), answers: Mapping[str, str] | None = None
) -> int:
    """Run a command under a console.

    ``ui_args`` go to the console only, such as ``--ascii``. ``answers`` pre-fills the engine's
    prompts. Return the run's exit code, 0 after detaching, or 130 after Ctrl-C. If the engine exits
    during start-up, print its output instead of opening a console.
    """
    answers = dict(answers or {})
    with _ignore_sigint():
        started = engine_process.start(argv, answers)
        if isinstance(started, engine_process.ChildExit):
            sys.stderr.write(started.output)
            sys.stderr.flush()
            return started.code
        return _run_console(started, ui_args, answers)


def home(ui_args: Sequence[str] = ()) -> int:
    """Open the home screen of the working directory's project and return the exit code."""
    with _ignore_sigint():
        return _run_console(None, ui_args, {})


def attach(run_folder: Path, ui_args: Sequence[str] = ()) -> int:
    """Open the console on a live or finished run and return the exit code."""
    with _ignore_sigint():
        return _run_console(run_folder, ui_args, {})


def replay(run_folder: Path, speed: float, ui_args: Sequence[str] = ()) -> int:
    """Replay a past run at ``speed`` times its original pace and return its exit code."""
    return attach(run_folder, [*ui_args, "--speed", str(speed)])


def scene(name: str, ui_args: Sequence[str] = ()) -> int:
    """Show a scripted scene from :data:`preflight_tui.demo.scenes.SCENES`."""
    with _ignore_sigint():
        return _run_console(None, ["--scene", name, *ui_args], {})


def _run_console(folder: Path | None, args: Sequence[str], answers: dict[str, str]) -> int:
    """Run the console, hand it the typed secrets, and return its exit code.

    If it dies, print how to reopen the run that it displayed.
    """
    parent_end, child_end = pair()
    argv = module_command("preflight_tui.console")
    argv = [*argv, *args]
    if _has_c_locale():
        argv.append("--ascii")
    if folder:
        argv += ["--folder", str(folder)]
    argv += ["--executable-location", str(executable_location())]
    argv += ["--launcher", str(os.getpid()), "--result-fd", str(child_end.fileno())]
    reported: int | None = None
    with saved_terminal() as terminal, parent_end, parent_end.makefile("rb") as lines:
        block_sigint(True)  # the console unblocks it once its handler is installed
        try:
            console = start_foreground(argv, child_end)
        finally:
            block_sigint(False)
            child_end.close()
        with _forward_termination(console):
            with contextlib.suppress(OSError, ValueError):  # the exit code reports an early death
                parent_end.sendall(json.dumps(answers).encode() + b"\n")
                answers.clear()
                for message in map(json.loads, lines):
                    if isinstance(message, int):
                        reported = message
                        break
                    folder = Path(message) if message else None
            code = console.wait()
        # A console that exited on its own has restored the terminal. Restoring it again would move
        # the cursor back and overwrite the console's last message.
        if reported is None and not 0 <= code < 128:
            terminal.restore()
    if reported is not None:
        return reported
    if folder is not None:
        sys.stderr.write(f"{reopen_hint(folder)}\n")
    if code < 0:  # ended by a signal
        return 128 - code
    return code or EXIT_BUG


def _has_c_locale() -> bool:
    """Whether the user chose the C locale. Without any locale, a terminal usually has UTF-8.

    In that locale, Python enters UTF-8 mode and exports a UTF-8 ``LC_CTYPE`` (PEPs 540 and 538),
    so the console, as a child process, cannot tell.
    """
    chosen = os.environ.get("LC_ALL") or os.environ.get("LANG")
    return chosen in ("C", "POSIX") and bool(sys.flags.utf8_mode) and sys.platform != "win32"


def reopen_hint(folder: Path) -> str:
    """Return the command that opens a run again, with the run's state."""
    from preflight.records.run_folders import read_run  # lazy, for a fast start

    with contextlib.suppress(OSError):
        if read_run(folder).finished is not None:
            return f"the run is over: preflight-tui replay {folder.name}"
    return f"the run continues: preflight-tui attach {folder.name}"


@contextlib.contextmanager
def _ignore_sigint() -> Generator[None]:
    """Ignore Ctrl-C here, so that the engine or the console handles it as a cancel."""
    previous = signal.signal(signal.SIGINT, signal.SIG_IGN)
    try:
        yield
    finally:
        signal.signal(signal.SIGINT, previous)


@contextlib.contextmanager
def _forward_termination(console: subprocess.Popen[bytes]) -> Generator[None]:
    """Terminate the console when this process receives SIGTERM or a hangup."""

    def close(_number: int, _frame: FrameType | None) -> None:
        console.terminate()

    previous = {number: signal.signal(number, close) for number in (signal.SIGTERM, HANG_UP)}
    try:
        yield
    finally:
        for number, handler in previous.items():
            signal.signal(number, handler)

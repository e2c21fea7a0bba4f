"""Hand text to the clipboard, and the terminal to an editor, pager or shell."""

from __future__ import annotations

import asyncio
import os
import shlex
import shutil
import signal
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

from textual.app import App

from preflight_tui.views.text.wording import pluralize

_TMUX_TIMEOUT_S = 2.0
_VIEWER_START_S = 1.0
OSC_52_BYTES = 74_000
"""The largest OSC 52 payload that common terminals accept. Longer text goes to a file."""


def copy(app: App[int], text: str, folder: Path) -> None:
    """Copy ``text`` and report where it went. Long text goes to a file in ``folder``."""
    if not text:
        app.notify("Nothing to copy.")
        return
    try:
        destination = _copy(text, app.copy_to_clipboard, folder)
    except (OSError, subprocess.TimeoutExpired) as exc:
        app.notify(f"Cannot copy: {exc}", severity="error")
    else:
        size = pluralize(text.count("\n") + 1, "line")
        app.notify(f"Copied {size} {destination}", timeout=2)


def _copy(text: str, to_terminal: Callable[[str], None], folder: Path) -> str:
    """Copy ``text`` to tmux, the terminal or a file, and describe the destination.

    By default tmux (checked with 3.3a) drops OSC 52 from applications, so it is called directly.
    """
    if os.environ.get("TMUX") and shutil.which("tmux"):
        result = subprocess.run(
            ["tmux", "load-buffer", "-w", "-"],
            input=text.encode(),
            timeout=_TMUX_TIMEOUT_S,
            check=False,
            capture_output=True,
        )
        if result.returncode == 0:
            return "to tmux (prefix ] pastes)"
    if len(text.encode()) <= OSC_52_BYTES:
        to_terminal(text)
        return "to the terminal (OSC 52)"
    folder.mkdir(parents=True, exist_ok=True)
    path = folder / "clip.txt"
    path.touch(mode=0o600, exist_ok=True)
    path.write_text(text, encoding="utf-8")
    return f"to {path}"


async def open_on_desktop(path: Path) -> bool:
    """Open a file with the desktop's program for it. Return whether there is one."""
    has_display = os.environ.get("DISPLAY") or os.environ.get("WAYLAND_DISPLAY")
    if not has_display and (sys.platform == "linux" or "SSH_CONNECTION" in os.environ):
        return False
    try:
        if sys.platform == "win32":
            os.startfile(path)
            return True
        argv = ["open" if sys.platform == "darwin" else "xdg-open", str(path)]
        null = subprocess.DEVNULL
        viewer = await asyncio.to_thread(
            subprocess.Popen, argv, stdin=null, stdout=null, stderr=null, start_new_session=True
        )
        return await asyncio.to_thread(viewer.wait, _VIEWER_START_S) == 0
    except subprocess.TimeoutExpired:
        return True  # xdg-open may last as long as the viewer
    except OSError:
        return False


def split_command(command: str) -> list[str]:
    """Split a command such as ``$EDITOR`` into arguments. Windows paths keep their backslashes."""
    return shlex.split(command.replace("\\", "\\\\") if sys.platform == "win32" else command)


def run_program(app: App[int], program: str, *args: str) -> str:
    """Like :func:`run_command_line`, for a ``program`` such as ``$EDITOR`` with its own options."""
    try:
        return run_command_line(app, [*split_command(program), *args])
    except ValueError as exc:
        return str(exc)


def run_command_line(app: App[int], argv: list[str]) -> str:
    """Suspend the console to run a program. Return an error message, or "" if it started.

    Ctrl-C goes to the program and does not cancel the run.
    """
    previous = signal.signal(signal.SIGINT, lambda _number, _frame: None)
    problem = ""
    with app.suspend():  # does not restore the screen if an exception escapes
        try:
            subprocess.run(argv, check=False)
        except (OSError, ValueError) as exc:
            problem = str(exc)
    signal.signal(signal.SIGINT, previous)
    return problem

"""Hand text to the clipboard, and the terminal to an editor, pager or shell."""

from __future__ import annotations

import asyncio
import os
import shlex
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

from textual.app import App

from preflight.system.duplex import Endpoint
from preflight.system.spawn import start_foreground
from preflight_tui.views.text.wording import pluralize

_COPY_TIMEOUT_S = 5.0
# clip.exe guesses the encoding of its input, and garbles some texts.
_SET_CLIPBOARD = (
    "Set-Clipboard ([IO.StreamReader]::new([Console]::OpenStandardInput()).ReadToEnd())"
)
_VIEWER_START_S = 1.0
OSC_52_BYTES = 74_000
"""The largest OSC 52 payload that common terminals accept. Longer text goes to a file."""


def copy(app: App[int], text: str, folder: Path) -> None:
    """Copy ``text`` and report where it went. Long text goes to a file in ``folder``."""
    if not text:
        app.notify("Nothing to copy.")
        return
    app.run_worker(_copy(app, text, folder))


async def _copy(app: App[int], text: str, folder: Path) -> None:
    """Offer ``text`` to the terminal as well as the desktop, at which the user may not sit."""
    data, size = text.encode(), pluralize(text.count("\n") + 1, "line")
    message = ""
    # By default tmux (checked with 3.3a) drops OSC 52 from applications, so it is called directly.
    if os.environ.get("TMUX") and await _pipe_to(["tmux", "load-buffer", "-w", "-"], data):
        message = f"Copied {size} to tmux (prefix ] pastes)"
    elif len(data) <= OSC_52_BYTES:
        app.copy_to_clipboard(text)
        message = f"Sent {size} to the terminal, which may ignore it (OSC 52)"
    for argv in _clipboard_programs():
        if await _pipe_to(argv, data):
            message = f"Copied {size} to the clipboard"
            break
    try:
        app.notify(message or f"Copied {size} to {_save(text, folder)}", timeout=3)
    except OSError as exc:
        app.notify(f"Cannot copy: {exc}", severity="error")


def _clipboard_programs() -> Iterator[list[str]]:
    """Yield the commands that may put UTF-8 input on this desktop's clipboard."""
    if "SSH_CONNECTION" not in os.environ:
        if sys.platform == "win32":
            yield ["powershell", "-NoProfile", "-NonInteractive", "-Command", _SET_CLIPBOARD]
        elif sys.platform == "darwin":
            yield ["env", "LC_ALL=en_US.UTF-8", "pbcopy"]
    if os.environ.get("WAYLAND_DISPLAY"):
        yield ["wl-copy", "--type", "text/plain;charset=utf-8"]
    if os.environ.get("DISPLAY"):
        yield ["xclip", "-selection", "clipboard"]
        yield ["xsel", "--clipboard", "--input"]


async def _pipe_to(argv: list[str], data: bytes) -> bool:
    """Run a program with ``data`` as its input, and return whether it succeeded."""
    try:
        # A child stays to serve the clipboard: it must hold no pipe, and outlive the terminal.
        await asyncio.to_thread(
            subprocess.run,
            argv,
            input=data,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            start_new_session=True,
            creationflags=subprocess.CREATE_NO_WINDOW if sys.platform == "win32" else 0,
            timeout=_COPY_TIMEOUT_S,
            check=True,
        )
    except (OSError, subprocess.SubprocessError):
        return False
    return True


def _save(text: str, folder: Path) -> Path:
    folder.mkdir(parents=True, exist_ok=True)
    path = folder / "clip.txt"
    path.touch(mode=0o600, exist_ok=True)
    path.write_text(text, encoding="utf-8")
    return path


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


def run_command_line(app: App[int], argv: list[str], channel: Endpoint | None = None) -> str:
    """Suspend the console to run a program. Return an error message, or "" if it started.

    Ctrl-C goes to the program and does not cancel the run.
    """
    previous = signal.signal(signal.SIGINT, lambda _number, _frame: None)
    problem = ""
    with app.suspend():  # does not restore the screen if an exception escapes
        try:
            start_foreground(argv, channel).wait()
        except (OSError, ValueError) as exc:
            problem = str(exc)
    signal.signal(signal.SIGINT, previous)
    return problem

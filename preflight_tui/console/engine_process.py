"""Start a run's engine as a detached process and wait until a console can attach.

Closing the terminal therefore does not end the run.
"""

from __future__ import annotations

import contextlib
import getpass
import json
import os
import shutil
import signal
import sys
import tempfile
import threading
from collections.abc import Callable, Collection
from pathlib import Path
from typing import NamedTuple

from preflight.system.duplex import pair
from preflight.system.executable import executable_location
from preflight.system.spawn import interrupt, module_command, start_detached

LOG_NAME = "engine.log"


class ChildExit(NamedTuple):
    """The exit code and output of a command that exited without starting a run."""

    code: int
    output: str
    error_places: tuple[tuple[str, int], ...] = ()
    """The file and line of each error that has them."""


def start(argv: list[str], answers: dict[str, str]) -> Path | ChildExit:
    """Start an engine and return its run directory once a console can attach.

    Prompts are answered from ``answers``, or else on the terminal and added to it. Ctrl-C during
    start-up is forwarded to the engine, which exits or cancels the run.
    """
    pressed: list[int] = []
    previous = signal.signal(signal.SIGINT, lambda number, _frame: pressed.append(number))
    try:
        child = Child(argv, str(executable_location()))
        signal.signal(signal.SIGINT, lambda _number, _frame: child.interrupt())
        if pressed:
            child.interrupt()
        while question := child.next_question(_print_notice):
            child.answer(_answer(question, answers))
    finally:
        signal.signal(signal.SIGINT, previous)
    return child.result()


def _print_notice(text: str) -> None:
    sys.stderr.write(text)
    sys.stderr.flush()


def _with_flags(argv: list[str], *flags: str) -> list[str]:
    end = argv.index("--") if "--" in argv else len(argv)
    return [*argv[:end], *flags, *argv[end:]]


class Child:
    """A detached command, followed until its run accepts a console or it exits.

    On its channel, a line starting with ``?`` is a prompt to be answered with a line of JSON, and
    one starting with ``!`` is a JSON string to print. One starting with ``*`` is a JSON string
    about a stored host key, for ``new_keys``. One starting with ``$`` is a message about a sudo
    password, for ``on_sudo``. One starting with ``@`` is the file and line of an error, as JSON.
    Any other line is the run directory.
    """

    def __init__(
        self, argv: list[str], executable_location: str, with_login: Collection[str] = ()
    ) -> None:
        self._log = Path(tempfile.mkdtemp(prefix="preflight-")) / LOG_NAME
        self._channel, child_end = pair()
        self._lines = self._channel.makefile("rb")
        self._reading = threading.Lock()
        self.folder: Path | None = None
        self.new_keys: list[str] = []
        self._error_places: list[tuple[str, int]] = []
        self.on_sudo: Callable[[bytes], object] = lambda _message: None
        argv = _with_flags(argv, "--executable-location", executable_location)
        argv = _with_flags(argv, "--engine-ready-fd", str(child_end.fileno()))
        if with_login:  # the names of the targets whose login password a run can look up
            argv = _with_flags(argv, "--engine-logins=" + "\n".join(with_login))
        with child_end, self._log.open("wb") as log:
            command = [*module_command("preflight_tui"), "--no-ui", *argv]
            self._process = start_detached(command, child_end, log)
        # Reap the engine if it exits first. It may also outlive this process.
        threading.Thread(target=self._process.wait, daemon=True).start()

    def next_question(self, on_notice: Callable[[str], object]) -> str:
        """Wait for a prompt. Return "" once the run has started or the command has exited."""
        with self._reading:
            if self._lines.closed:
                return ""
            while (line := self._lines.readline()).startswith((b"!", b"*", b"$", b"@")):
                if line.startswith(b"*"):
                    self.new_keys.append(json.loads(line[1:]))
                elif line.startswith(b"$"):
                    self.on_sudo(line[1:])
                elif line.startswith(b"@"):
                    file, number = json.loads(line[1:])
                    self._error_places.append((file, number))
                else:
                    on_notice(json.loads(line[1:]))
            if line.startswith(b"?"):
                return line[1:].decode().rstrip("\n")
            if line.endswith(b"\n"):
                self.folder = Path(os.fsdecode(line.rstrip(b"\n")))
            return ""

    def answer(self, text: str | None) -> None:
        """Answer the prompt, or interrupt the command if ``text`` is None."""
        if text is None:
            self.interrupt()
            self._close_channel()  # the command is blocked reading it
        else:
            self.send(json.dumps(text).encode())

    def send(self, line: bytes) -> None:
        """Send a line to the command, unless it has exited."""
        with contextlib.suppress(OSError, ValueError):  # the result reports an exit
            self._channel.sendall(line + b"\n")

    def interrupt(self) -> None:
        """Make the command exit, or cancel its run."""
        interrupt(self._process)

    def _close_channel(self) -> None:
        with self._reading:
            self._lines.close()
            self._channel.close()

    def wait(self) -> ChildExit:
        """Wait for the exit code and output, even if the command has started a run."""
        self._close_channel()
        code = self._process.wait()
        output = self._log.read_bytes().decode(errors="replace")
        shutil.rmtree(self._log.parent, ignore_errors=True)
        return ChildExit(code if code >= 0 else 128 - code, output, tuple(self._error_places))

    def result(self) -> Path | ChildExit:
        """Return the run directory, or else wait for the exit code and output."""
        self._close_channel()
        if self.folder is not None:
            _move_log(self._log, self.folder)
            return self.folder
        return self.wait()


def _answer(question: str, answers: dict[str, str]) -> str | None:
    """Return the cached answer or prompt for it. Return None on Ctrl-C."""
    if question not in answers:
        previous = signal.signal(signal.SIGINT, signal.default_int_handler)
        try:
            answers[question] = getpass.getpass(question)
        except (KeyboardInterrupt, EOFError):
            return None
        finally:
            signal.signal(signal.SIGINT, previous)
    return answers[question]


def _move_log(log: Path, folder: Path) -> None:
    """Move the engine's open log file into the run directory."""
    with contextlib.suppress(OSError):
        try:
            log.rename(folder / LOG_NAME)
            log.parent.rmdir()
        except OSError:  # another file system, or a file in use on Windows
            _link_log(folder / LOG_NAME, log)


def _link_log(link: Path, log: Path) -> None:
    try:
        link.symlink_to(log)
    except OSError:  # symlinks need administrator rights on Windows
        link.hardlink_to(log)

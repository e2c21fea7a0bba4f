"""Run the console in a real terminal: tmux, or a pty that captures every byte."""

from __future__ import annotations

import contextlib
import json
import os
import pty
import select
import shlex
import signal
import struct
import subprocess
import sys
import termios
import time
from collections.abc import Generator, Mapping
from fcntl import ioctl
from functools import partial
from pathlib import Path

from preflight_tui.console.screens.dialogs import PAUSE_S
from tests.support.waiting import wait_until

until = partial(wait_until, poll_s=0.025)  # each poll makes tmux copy the screen

ROOT = Path(__file__).parents[2]
PYTHON = [sys.executable, "-P", "-m", "preflight_tui"]

PROJECT = """\
inventory:
  hosts:
    - {name: alpha, transport: local}
    - {name: beta, transport: local}
"""

PLAYBOOK = """\
name: Probes
tasks:
  - name: say hello
    shell: {cmd: sh, args: [-c, "echo hello from $0", "{{ target.name }}"]}
  - name: probe
    module: slow_probe
    params: {mode: "{{ vars.mode }}", seconds: 300}
  - name: never reached
    shell: {cmd: "true"}
"""


def project(folder: Path, mode: str = "polite") -> list[str]:
    """Create a project and return the command that applies its playbook."""
    (folder / "preflight.yml").write_text(PROJECT, encoding="utf-8")
    (folder / "probes.yml").write_text(PLAYBOOK, encoding="utf-8")
    plugins = str(ROOT / "plugins")
    command = [*PYTHON, "apply", "probes.yml", "--plugin-dir", plugins, "-e", f"mode={mode}"]
    # A cooperative plugin must not be killed because the machine stalled.
    return [*command, "--cancel-grace", "45s"] if mode == "polite" else command


FIXABLE = """\
name: Gate
tasks:
  - name: gate
    shell: {cmd: test, args: [-e, "{{ vars.folder }}/{{ target.name }}.fixed"]}
  - name: after
    shell: {cmd: "true"}
"""


def fixable_project(folder: Path) -> list[str]:
    """Create a project that fails until ``<target>.fixed`` exists, and return its command."""
    (folder / "preflight.yml").write_text(PROJECT, encoding="utf-8")
    (folder / "fixable.yml").write_text(FIXABLE, encoding="utf-8")
    return [*PYTHON, "apply", "fixable.yml", "-e", f"folder={folder}"]


def record(folder: Path) -> list[dict[str, object]]:
    """Return the events of the project's latest run."""
    records = (folder / ".preflight" / "runs").glob("*/events.ndjson")
    runs = sorted(records, key=lambda path: path.stat().st_mtime_ns)
    if not runs:
        return []
    lines = runs[-1].read_bytes().split(b"\n")[:-1]
    return [json.loads(line) for line in lines]


def event_types(folder: Path) -> list[object]:
    """Return the event types of the project's latest run."""
    return [event["type"] for event in record(folder)]


def wait_for_probes(folder: Path) -> None:
    """Wait until the probe is running on both targets."""
    until(
        lambda: len({event["target"] for event in record(folder) if "probing: " in str(event)}) == 2
    )


class Tmux:
    """A shell in a private tmux server."""

    def __init__(self, folder: Path, size: tuple[int, int]) -> None:
        self.folder = folder
        self._socket = f"/tmp/preflight-tmux-{os.getpid()}-{id(self)}"
        width, height = size
        environment = {**os.environ, "LC_ALL": "C.UTF-8", "TERM": "xterm-256color"}
        for name in ("TMUX", "CI", "NO_COLOR", "COLUMNS", "LINES"):
            environment.pop(name, None)
        line = ["tmux", "-S", self._socket]
        new = ["-f", "/dev/null", "new-session", "-d", "-x", str(width), "-y", str(height), "sh"]
        subprocess.run([*line, *new], env=environment, check=True)
        self._client = subprocess.Popen(
            [*line, "-C", "attach", "-f", "no-output,ignore-size"],
            env=environment,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            encoding="utf-8",
        )
        self.run(f"cd {shlex.quote(str(folder))}; PS1='ready> '; clear")
        until(lambda: self.text.startswith("ready>"), lambda: self.text)

    def _command(self, *args: str) -> str:
        """Send a command through the control client, which avoids a process per poll."""
        assert self._client.stdin is not None
        assert self._client.stdout is not None
        self._client.stdin.write(shlex.join(args) + "\n")
        self._client.stdin.flush()
        reply: list[str] = []
        reply_id = ""
        for line in self._client.stdout:
            if reply_id and line in (f"%end{reply_id}", f"%error{reply_id}"):
                assert line.startswith("%end"), reply
                return "".join(reply)
            if reply_id:
                reply.append(line)
            elif line.startswith("%begin") and line.endswith(" 1\n"):  # the reply to our command
                reply_id = line.removeprefix("%begin")
        raise AssertionError("tmux has ended")

    @property
    def text(self) -> str:
        """The visible text."""
        return self._command("capture-pane", "-p")

    @property
    def text_with_history(self) -> str:
        """The visible text, after that which has scrolled away."""
        return self._command("capture-pane", "-p", "-S", "-")

    def resize(self, width: int, height: int) -> None:
        self._command("resize-window", "-x", str(width), "-y", str(height))

    @property
    def title(self) -> str:
        """The window title."""
        return self._command("display-message", "-p", "#{pane_title}").rstrip("\n")

    def keys(self, *keys: str) -> None:
        """Press keys, by their tmux names."""
        self._command("send-keys", *keys)

    def click(self, text: str, right: int = 0) -> None:
        """Wait for a text, and click its last occurrence, or ``right`` cells beside its start."""
        lines: list[str] = []

        def shown() -> bool:
            lines[:] = self.text.splitlines()
            return any(text in line for line in lines)

        until(shown, lambda: f"{text!r} not in\n{self.text}")
        row = max(number for number, line in enumerate(lines) if text in line)
        report = f"\x1b[<0;{lines[row].rindex(text) + right + 1};{row + 1}"
        self._command("send-keys", "-H", *f"{report}M{report}m".encode().hex(" ").split())

    def copy_output_to(self, path: Path) -> None:
        """Write every byte that the terminal receives to a file."""
        self._command("pipe-pane", f"cat > {shlex.quote(str(path))}")

    def run(self, line: str) -> None:
        """Type a line and enter."""
        self._command("send-keys", "-l", line)
        self.keys("Enter")

    def start(self, command: list[str]) -> None:
        """Run a command; its exit code is printed after it."""
        self.run(f"clear; {shlex.join(command)}; echo exit code $?")

    def sees(self, *texts: str) -> None:
        """Wait until the terminal shows all texts."""
        until(
            lambda: all(text in self.text for text in texts),
            lambda: f"{[text for text in texts if text not in self.text]} not in\n{self.text}",
        )

    def reads(self, *texts: str) -> None:
        """Wait for a dialog that opens by itself, and make the pause that it demands."""
        self.sees(*texts)
        time.sleep(2 * PAUSE_S)

    def press_for_toast(self, key: str, *texts: str) -> None:
        """Press a key and wait for its toast. Repeat if the toast expired during a stall."""
        for _ in range(2):
            self.keys(key)
            with contextlib.suppress(AssertionError):
                until(lambda: all(text in self.text for text in texts), timeout_s=20)
                return
        self.sees(*texts)

    def lacks(self, text: str) -> None:
        """Wait until the terminal no longer shows a text."""
        until(lambda: text not in self.text, lambda: f"{text!r} still in\n{self.text}")

    def assert_restored(self) -> None:
        """Wait until the terminal is as it was before the console: screen, mouse, cursor, echo."""
        self.run("clear; echo echo is off: $(stty -a | grep -cw -e -echo)")
        self.sees("echo is off: 0")
        flags = "#{alternate_on} #{mouse_any_flag} #{cursor_flag} #{bracket_paste_flag}"
        until(
            lambda: self._command("display-message", "-p", flags).split()[:3] == ["0", "0", "1"],
            lambda: self._command("display-message", "-p", flags),
        )

    def close(self) -> None:
        """Stop the tmux server and its processes."""
        if self._client.returncode is None:  # a test may have closed it
            self._client.communicate("kill-server\n")
        Path(self._socket).unlink(missing_ok=True)


@contextlib.contextmanager
def tmux(folder: Path, size: tuple[int, int] = (120, 36)) -> Generator[Tmux]:
    """Open a terminal in a project, and cancel any remaining run afterwards."""
    terminal = Tmux(folder, size)
    try:
        yield terminal
    finally:
        terminal.close()
        stop_engine(folder)


def console_pid(folder: Path) -> int:
    """Wait for the project's console process and return its PID."""
    pids: list[int] = []

    def started() -> bool:
        pattern = f"preflight_tui.console --folder {folder}"
        listed = subprocess.run(
            ["pgrep", "-f", "--", pattern], capture_output=True, text=True, check=False
        )
        pids[:] = [int(word) for word in listed.stdout.split()]
        return len(pids) == 1

    until(started, lambda: f"consoles: {pids}")
    return pids[0]


def engine_pid(folder: Path) -> int:
    """Return the PID of the latest run's engine, or 0."""
    events = record(folder)
    if not events:
        return 0
    run_record = (folder / ".preflight/runs" / events[0]["run_id"] / "events.ndjson").resolve()
    listed = subprocess.run(
        ["pgrep", "-f", "--", "--engine-ready-fd"], capture_output=True, text=True, check=False
    )
    for pid in listed.stdout.split():
        with contextlib.suppress(OSError):  # it has exited
            if any(
                Path(os.path.realpath(fd)) == run_record for fd in Path(f"/proc/{pid}/fd").iterdir()
            ):
                return int(pid)
    return 0


def stop_engine(folder: Path) -> None:
    """Terminate the project's engine if it is still running."""
    if (pid := engine_pid(folder)) > 1:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGTERM)


class Pty:
    """A command on its own pty, with all output captured."""

    def __init__(
        self,
        command: list[str],
        folder: Path,
        size: tuple[int, int] = (80, 24),
        env: Mapping[str, str] | None = None,
    ) -> None:
        self.data = b""
        self._closed = False
        self._master, slave = pty.openpty()
        ioctl(slave, termios.TIOCSWINSZ, struct.pack("HHHH", size[1], size[0], 0, 0))
        environment = {**os.environ, "TERM": "xterm-256color", "LC_ALL": "C.UTF-8"}
        environment["PYTHONWARNINGS"] = "error"
        for name in ("CI", "NO_COLOR", "TMUX", "COLUMNS", "LINES"):
            environment.pop(name, None)
        environment.pop("TERM_PROGRAM", None)
        environment.update(env or {})
        self.process = subprocess.Popen(
            command,
            cwd=folder,
            stdin=slave,
            stdout=slave,
            stderr=slave,
            env=environment,
            start_new_session=True,
        )
        os.close(slave)

    def read(self, timeout_s: float = 0.05) -> None:
        """Read the available output, waiting up to ``for_s`` seconds."""
        with contextlib.suppress(OSError):
            if select.select([self._master], [], [], timeout_s)[0]:
                self.data += os.read(self._master, 1 << 20)

    def type(self, text: str) -> None:
        """Press keys."""
        os.write(self._master, text.encode())

    def press(self, text: str, shown: str) -> None:
        """Wait for the output to pause, press keys, and read until ``shown`` appears.

        A screen that is still opening does not accept keys.
        """
        since = -1
        while since != len(self.data):
            since = len(self.data)
            self.read(0.25)
        self.type(text)
        self.sees(shown, since=since)

    def sees(self, *texts: str, since: int = 0) -> None:
        """Read until all texts appear after byte offset ``since``."""

        def arrived() -> bool:
            self.read()
            return all(text.encode() in self.data[since:] for text in texts)

        until(arrived, lambda: f"{texts} not in {self.data[-3000:]!r}")

    def wait(self) -> int:
        """Read until the process exits and return its exit code."""

        def ended() -> bool:
            self.read()
            return self.process.poll() is not None

        until(ended, lambda: f"still running: {self.data[-500:]!r}")
        size = -1
        while size != len(self.data):  # one read returns at most 4 kB of what is left
            size = len(self.data)
            self.read()
        assert b"Exception ignored" not in self.data  # the console would paint over this
        return self.process.returncode

    def hang_up(self) -> None:
        """Close the pty. It is not a controlling terminal, so no SIGHUP is sent."""
        if not self._closed:
            self._closed = True
            os.close(self._master)

    def close(self) -> None:
        """End the command, and the terminal with it."""
        if self.process.poll() is None:
            self.process.kill()
            self.process.wait()
        self.hang_up()


@contextlib.contextmanager
def on_pty(
    command: list[str],
    folder: Path,
    size: tuple[int, int] = (80, 24),
    env: Mapping[str, str] | None = None,
) -> Generator[Pty]:
    """Run a command on a pty."""
    terminal = Pty(command, folder, size, env)
    try:
        yield terminal
    finally:
        terminal.close()
        stop_engine(folder)

"""Exchange raw bytes with a plugin process, independently of the engine's RPC code.

The driver is synchronous: it performs I/O only while one of its methods runs.
"""

from __future__ import annotations

import contextlib
import signal
import threading
import time
from collections import deque
from collections.abc import Generator, Mapping, Sequence
from typing import IO

from preflight.events.masking.excerpts import excerpt_of_end
from preflight.plugins.crash_cause import quote_stderr
from preflight.plugins.exec_errors import BUSY_RETRY_DELAYS_S, is_busy
from preflight.system import pipes
from preflight.system.process_groups import GroupLeader

_CHUNK_BYTES = 64 * 1024
_MAX_LINE_BYTES = 256 * 1024 * 1024  # stop reading at a longer line
_MAX_UNREAD_BYTES = 64 * 1024 * 1024  # apply backpressure beyond this
_LINE_COST = 64  # memory overhead per line, in bytes
_TAIL_BYTES = 64 * 1024  # more than is quoted, so that a secret is masked before it is cut
_QUOTED_CHARS = 4096
_QUOTED_LINES = 10
_KILL_S = 5.0
_POLL_S = 0.01


_started: set[GroupLeader] = set()
_kill_lock = threading.Lock()


class ProcessEndedError(Exception):
    """The plugin's stdout closed. The message describes how the process ended."""


class Driver:
    """A context manager that runs a plugin in its own process group and kills it on exit.

    Raises ``OSError`` if the plugin cannot start.
    """

    def __init__(self, command: Sequence[str], environment: Mapping[str, str]) -> None:
        with _defer_interrupts():
            self._popen = _start(command, environment)
            _started.add(self._popen)
        self.pid = self._popen.pid
        self._out: deque[memoryview] = deque()
        self._lines: deque[bytes] = deque()
        self._unread_bytes = 0
        self._rest = bytearray()
        self._tail = bytearray()
        self._open: dict[str, IO[bytes]] = {
            name: getattr(self._popen, name) for name in ("stdin", "stdout", "stderr")
        }
        for pipe in self._open.values():
            pipes.register(pipe.fileno())

    def __enter__(self) -> Driver:
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()

    @property
    def quoted_stderr(self) -> str:
        """The end of stderr, as the suffix of a message."""
        text = excerpt_of_end(self._tail.decode("utf-8", "replace").strip(), _QUOTED_CHARS)
        return quote_stderr(text.splitlines()[-_QUOTED_LINES:])

    def write(self, data: bytes) -> None:
        """Write as much as possible now, and the rest during later reads."""
        if "stdin" in self._open:
            self._out.append(memoryview(data))
            self._pump(0.0)

    def close_stdin(self) -> None:
        """Flush the queue and close the plugin's stdin."""
        deadline = time.monotonic() + _KILL_S
        while self._out and "stdin" in self._open and time.monotonic() < deadline:
            self._pump(deadline - time.monotonic())
        self._close("stdin")

    def read_line(self, timeout: float) -> bytes | None:
        """Return the next line, or None on timeout. Raises :class:`ProcessEndedError`."""
        deadline = time.monotonic() + timeout
        while not self._lines:
            remaining = deadline - time.monotonic()
            if "stdout" not in self._open:
                raise ProcessEndedError(self.describe_exit())
            if remaining <= 0:
                return None
            self._pump(remaining)
        line = self._lines.popleft()
        self._unread_bytes -= len(line) + _LINE_COST
        return line

    def wait(self, timeout: float) -> bool:
        """Wait for the process to exit while reading its output. Return False on timeout."""
        deadline = time.monotonic() + timeout
        while self._popen.poll() is None:
            remaining = deadline - time.monotonic()
            if remaining <= 0:
                return False
            self._pump(min(remaining, 0.05))  # poll, since a child may keep the pipes open
        return True

    def describe_exit(self) -> str:
        """Describe how the process ended, or that it only closed stdout."""
        if not self.wait(1.0):
            return "it closed its stdout"
        code = self._popen.returncode
        status = (
            f"it exited with status {code}" if code >= 0 else f"it was killed by signal {-code}"
        )
        return status + self.quoted_stderr

    def leftovers(self, timeout: float) -> list[int]:
        """Return the group's processes still alive after ``timeout``. Empty without ``/proc``."""
        deadline = time.monotonic() + timeout
        while (remaining := self._popen.members()) and time.monotonic() < deadline:
            time.sleep(_POLL_S)  # grandchildren can only be polled
        return remaining

    def kill(self) -> None:
        """Kill the process group and reap the plugin. Idempotent."""
        _kill_group(self._popen)
        for name in tuple(self._open):
            self._close(name)

    def _pump(self, timeout: float) -> None:
        """Wait until a pipe is ready, then read or write."""
        is_polled = {
            "stdin": bool(self._out),
            "stdout": self._unread_bytes < _MAX_UNREAD_BYTES,
            "stderr": True,
        }
        names = {pipe.fileno(): name for name, pipe in self._open.items() if is_polled[name]}
        if not names:
            time.sleep(min(timeout, 0.01))  # all pipes are closed
            return
        readers = [fd for fd, name in names.items() if name != "stdin"]
        for fd in pipes.wait(readers, names.keys() - readers, timeout):
            if names[fd] == "stdin":
                self._write_some(self._open["stdin"])
            else:
                self._read_some(names[fd], self._open[names[fd]])

    def _write_some(self, pipe: IO[bytes]) -> None:
        try:
            while self._out:
                self._out[0] = self._out[0][pipes.write(pipe.fileno(), self._out[0]) :]
                if not self._out[0]:
                    self._out.popleft()
        except BlockingIOError:
            return
        except OSError:  # its output or exit status will explain why it stopped reading
            self._close("stdin")

    def _read_some(self, name: str, pipe: IO[bytes]) -> None:
        try:
            chunk = pipes.read(pipe.fileno(), _CHUNK_BYTES)
        except BlockingIOError:
            return
        except OSError:
            chunk = b""
        if name == "stderr":
            self._tail = (self._tail + chunk)[-_TAIL_BYTES:]
        else:
            self._split_lines(chunk)
        if not chunk:
            self._close(name)

    def _split_lines(self, chunk: bytes) -> None:
        *lines, rest = chunk.split(b"\n")
        for line in lines:
            self._add(bytes(self._rest + line))
            self._rest.clear()
        self._rest += rest
        if (not chunk and self._rest) or len(self._rest) > _MAX_LINE_BYTES:
            self._add(bytes(self._rest))
            self._rest.clear()
            self._close("stdout")

    def _add(self, line: bytes) -> None:
        self._lines.append(line)
        self._unread_bytes += len(line) + _LINE_COST

    def _close(self, name: str) -> None:
        pipe = self._open.pop(name, None)
        if name == "stdin":
            self._out.clear()
        if pipe is not None:
            with contextlib.suppress(OSError):
                pipes.close(pipe)


def kill_all() -> None:
    """Kill every process group that is still running, for example after an interrupt."""
    for popen in tuple(_started):
        _kill_group(popen)


def _kill_group(popen: GroupLeader) -> None:
    """Kill a group and reap its leader exactly once, since the pid may then be reused."""
    with _kill_lock:
        if popen in _started:
            if popen.returncode is None or popen.members():
                popen.kill_group()
            popen.wait(_KILL_S)
            _started.discard(popen)


@contextlib.contextmanager
def _defer_interrupts() -> Generator[None]:
    """Defer interrupts during the block, so that a new process is always registered."""
    caught: list[int] = []
    handlers = {
        number: signal.signal(number, lambda number, _frame: caught.append(number))
        for number in signal.valid_signals()
        if threading.current_thread() is threading.main_thread()  # required by signal
        and signal.getsignal(number) is signal.default_int_handler
    }
    try:
        yield
    finally:
        for number, handler in handlers.items():
            signal.signal(number, handler)
        if caught:
            signal.raise_signal(caught[0])


def _start(command: Sequence[str], environment: Mapping[str, str]) -> GroupLeader:
    """Start the plugin, retrying while its file is open for writing."""
    for pause_s in BUSY_RETRY_DELAYS_S:
        try:
            return GroupLeader(command, env=environment)
        except OSError as exc:
            if not is_busy(exc):
                raise
        time.sleep(pause_s)
    return GroupLeader(command, env=environment)

"""The installed command, run as a user would run it.

:func:`preflight` runs it to its end, and :class:`RunningCommand` follows it while it runs. Both use
:func:`environment`. For prompts on a terminal, see ``pty_command.py``.
"""

from __future__ import annotations

import json
import os
import queue
import select
import signal
import threading
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from itertools import count
from pathlib import Path
from typing import IO, NamedTuple, Self

from tests.support.preloaded import HEADLESS as HEADLESS
from tests.support.preloaded import ROOT, PreloadedProcess, started, usual
from tests.support.waiting import TIMEOUT_S

_CLOSE_POLL_MS = 50
PLUGINS = ROOT / "plugins"

Fields = dict[str, object]

# Preludes run inside the command, and delay one of its steps until its release is called.
# This one keeps a timeout from overtaking the work that it is meant to stop.
HOLD_TIMEOUTS = """
import asyncio, os
from preflight.control import RunControl

def cancel(control, path, by, cancel_now=RunControl.cancel, **options):
    if by != "timeout" or os.path.exists("released"):
        return cancel_now(control, path, by, **options)
    asyncio.get_running_loop().call_later(0.02, control.cancel, path, by)

RunControl.cancel = cancel
"""
# This one keeps the signal handlers installed, however late a signal arrives.
HOLD_SHUTDOWN = """
import asyncio, os
from preflight.engine.lifecycle import Engine

async def shut_down(engine, *exc, shut_down_now=Engine.__aexit__):
    while not os.path.exists("released"):
        await asyncio.sleep(0.02)
    await shut_down_now(engine, *exc)

Engine.__aexit__ = shut_down
"""

# `stage` packs an engine or a Python, and `plugin verify` starts its plugin again and again. Both
# are bound by the processor, so load stretches them several times.
_LONG_COMMANDS = frozenset({"stage", "verify"})
_LONG_TIMEOUT_S = 5 * TIMEOUT_S


class Outcome(NamedTuple):
    """A command's exit code and output."""

    code: int
    out: str
    err: str


def environment(folder: Path, **extra: str) -> dict[str, str]:
    """Return an environment that is isolated from the developer's."""
    return {**usual(), "HOME": str(folder / "home"), **extra}


def preflight(
    folder: Path,
    *args: str,
    env: Mapping[str, str] | None = None,
    stdin: str = "",
    alone: bool = False,
) -> Outcome:
    """Run ``preflight`` in ``folder``. With ``alone`` it has no controlling terminal."""
    if env is None:
        env = environment(folder)
    limit_s = _LONG_TIMEOUT_S if _LONG_COMMANDS.intersection(args) else TIMEOUT_S
    with started(args, folder, env, session=alone) as process:
        try:
            out, err = process.communicate(stdin.encode(), timeout=limit_s)
        except BaseException:
            process.kill()
            raise
        outcome = Outcome(process.wait(TIMEOUT_S), _text(out), _text(err))
    assert "Traceback" not in outcome.err, outcome.err
    return outcome


def _text(data: bytes) -> str:
    return data.decode("utf-8").replace("\r\n", "\n")


class RunningCommand:
    """A command in its own session, as a context manager that kills it on exit.

    Wait for its text with :meth:`until`. With ``events`` it prints JSON, for :meth:`wait_for`.
    ``before`` is a program that starts it, ``env`` adds to its :func:`environment`, and
    ``prelude`` is Python code that runs inside it first.
    """

    def __init__(
        self,
        folder: Path,
        args: Sequence[str],
        *,
        events: bool = False,
        before: Sequence[str] = (),
        env: Mapping[str, str] | None = None,
        prelude: str = "",
    ) -> None:
        if events:
            args = [*args, "--output", "json"]
        variables = environment(folder, **(env or {}))
        if prelude:
            self.process = PreloadedProcess(args, folder, variables, session=True, first=prelude)
        else:
            self.process = started(args, folder, variables, session=True, before=before)
        self.process.stdin.close()
        self.pid = self.process.pid
        self.printed: list[str] = []
        self.events: list[Fields] = []
        self._folder, self._prints_events = folder, events
        self._stdout = _LineReader(self.process.stdout)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        if self.process.poll() is None:
            with suppress(ProcessLookupError):
                os.killpg(self.pid, signal.SIGKILL)
        self.process.wait(TIMEOUT_S)
        self.close_stdout()
        self.process.stderr.close()

    def until(self, text: str) -> str:
        """Read up to the next line that contains ``text``, and return it."""
        while self._read_line():
            if text in self.printed[-1]:
                return self.printed[-1]
        raise AssertionError(f"no line with {text!r} in {self.printed}")

    def wait_for(self, type: str, *, within_s: float = TIMEOUT_S, **fields: object) -> Fields:
        """Return the first matching event, waiting for it if necessary."""
        deadline = time.monotonic() + within_s
        for index in count():
            if index == len(self.events) and not self._read_line(deadline):
                break
            event = self.events[index]
            if event["type"] == type and all(event.get(k) == v for k, v in fields.items()):
                return event
        raise AssertionError(f"no {type} {fields}; received: {self.types()}")

    def send(self, number: int) -> None:
        """Send a signal to the command alone, not to its group."""
        self.process.send_signal(number)

    def release(self) -> None:
        """Resume the step that the command's prelude delays."""
        (self._folder / "released").touch()

    def close_stdout(self) -> None:
        """Close the reading end of stdout."""
        self._stdout.close()

    def finish(self, *, within_s: float | None = TIMEOUT_S) -> int:
        """Wait for the command, read the rest of its output, and return its exit code."""
        code = self.process.wait(within_s)
        deadline = time.monotonic() + TIMEOUT_S
        while self._read_line(deadline):
            pass
        return code

    def end(self) -> Outcome:
        """Finish, however long the command takes, and return its whole outcome."""
        err = self.stderr()
        code = self.finish(within_s=None)
        assert "Traceback" not in err, err
        return Outcome(code, "\n".join(self.printed), err)

    def types(self) -> list[object]:
        """Return the types of all events so far."""
        return [event["type"] for event in self.events]

    def lines(self) -> list[str]:
        """Return all task output lines so far."""
        batches = [event["lines"] for event in self.events if event["type"] == "task_output"]
        return [line["text"] for batch in batches for line in batch]

    def stderr(self) -> str:
        """Read stderr to its end."""
        return _text(self.process.stderr.read())

    def _read_line(self, deadline: float | None = None) -> bool:
        """Add a line to ``printed`` and ``events``. Return whether one came."""
        line = self._stdout.next(deadline)
        if line is None:
            return False
        self.printed.append(line)
        if self._prints_events:
            self.events.append(json.loads(line))
        return True


class _LineReader:
    """Reads a pipe in a thread, so that its writer never waits for the test."""

    def __init__(self, pipe: IO[bytes]) -> None:
        self._pipe = pipe
        self._lines: queue.Queue[bytes | None] = queue.Queue()
        self._is_closing = False
        self._thread = threading.Thread(target=self._read, daemon=True)
        self._thread.start()

    def next(self, deadline: float | None) -> str | None:
        """Return the next line, or ``None`` at the end of the pipe or at the deadline."""
        timeout = None if deadline is None else max(0.0, deadline - time.monotonic())
        try:
            line = self._lines.get(timeout=timeout)
        except queue.Empty:
            return None
        if line is None:
            self._lines.put(None)  # for later calls
            return None
        return line.decode("utf-8").removesuffix("\r")

    def close(self) -> None:
        self._is_closing = True
        self._thread.join()
        self._pipe.close()

    def _read(self) -> None:
        poller, rest = select.poll(), b""
        poller.register(self._pipe, select.POLLIN)
        while not self._is_closing:
            if not poller.poll(_CLOSE_POLL_MS):
                continue
            chunk = os.read(self._pipe.fileno(), 1 << 16)
            if not chunk:
                break
            *lines, rest = (rest + chunk).split(b"\n")
            for line in lines:
                self._lines.put(line)
        if rest:
            self._lines.put(rest)
        self._lines.put(None)


def is_running(pid: int) -> bool:
    """Return whether a process exists and is not a zombie."""
    try:
        stat = Path(f"/proc/{pid}/stat").read_bytes()
    except OSError:
        return False
    return stat.rpartition(b")")[2].split()[0] not in (b"Z", b"X")


def gone(pids: Sequence[int]) -> bool:
    """Return whether all processes have exited. Zombies count as exited."""
    return not any(is_running(pid) for pid in pids)

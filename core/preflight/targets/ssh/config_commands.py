"""Run the local commands that ``ssh_config`` names: ``ProxyCommand`` and ``Match exec``."""

from __future__ import annotations

import asyncio
import os
import re
import socket
import subprocess
import weakref
from collections.abc import Iterable
from contextvars import ContextVar

import msgspec

from preflight.errors import ProxyCommandError, TargetOfflineError, TargetUnreachable
from preflight.system.accounts import mode_allows, user_id
from preflight.system.cancellation import run_shielded
from preflight.system.pipe_reader import PipeReader
from preflight.system.processes import KILL_S, TERM_S, Process, describe_exit

_SHELL = "/bin/sh"
_KEPT_STDERR_BYTES = 4096
_NOT_RUN = (126, 127)  # a shell's statuses for a program that is not executable, or not found
_EXIT_S = 5.0  # for the command to exit after it has closed its socket

# Names are inserted into commands unquoted, so they must have no meaning to a shell.
_SHELL_SAFE = re.compile(
    r"[^-~#\s\x00-\x1f\\'\"`$;&<>|(){}*?!][^\s\x00-\x1f'\"`$;&<>|(){}*?!]*(?<!\\)"
)


class ProxyCommand(msgspec.Struct, frozen=True):
    """An expanded ``ProxyCommand``, its ``file:line``, and the reason not to run it, if any."""

    text: str
    location: str
    problem: str = ""


def unsafe_command_reason(location: str, names: Iterable[str]) -> str:
    """Return why a command must not run with these names, or an empty string if it may."""
    for name in names:
        if not _SHELL_SAFE.fullmatch(name):
            return f"shell metacharacters in {name!r}"
    path = location.rpartition(":")[0]
    status = os.stat(path)
    if mode_allows(status, 0o022) or status.st_uid not in (0, user_id()):
        return f"other users can write to {path}: chmod go-w {path}, and check its owner"
    return ""


class ProxyProcess:
    """A running ``ProxyCommand``. As with ``ssh``, one socket is both its stdin and stdout."""

    def __init__(self, command: ProxyCommand) -> None:
        """Start the command. Raises :class:`TargetUnreachable`."""
        shell = os.environ.get("SHELL") or _SHELL
        self.socket, child_socket = socket.socketpair()
        try:
            self._process = Process(
                [shell, "-c", f"exec {command.text}"],
                stdin=child_socket.fileno(),
                stdout=child_socket.fileno(),
            )
        except OSError as exc:
            self.socket.close()
            raise TargetUnreachable(f"{command.location}: {shell}: {exc.strerror}") from exc
        finally:
            child_socket.close()
        self._location = command.location
        self._output = b""
        self._stderr = PipeReader(self._process.stderr_fd, self._keep_tail)

    @property
    def last_error(self) -> str:
        """The last line of the command's stderr."""
        lines = self._output.decode("utf-8", "replace").strip().splitlines()
        return lines[-1] if lines else ""

    async def stop(self) -> None:
        """Stop the command's process group, with a grace period."""
        self._stop_reading()
        try:
            await self._process.stop()
        finally:
            self._process.kill_and_reap()

    def kill(self) -> None:
        """Kill the command's process group without waiting for it."""
        self._stop_reading()
        self._process.kill_and_reap()

    async def failure(self) -> TargetOfflineError | None:
        """Return an error that says how the command exited, or ``None`` if it did not fail."""
        exited = await self._process.wait_exit(_EXIT_S)
        await self.stop()
        if not exited or not self._process.returncode:
            return None
        message = f"{self._location}: ProxyCommand {describe_exit(self._process.returncode)}"
        error = ProxyCommandError if self._process.returncode in _NOT_RUN else TargetOfflineError
        return error(f"{message}: {self.last_error}" if self.last_error else message)

    def _stop_reading(self) -> None:
        """Ignore further output, which would hide the original error."""
        self._stderr.read()
        self._stderr.close()

    def _keep_tail(self, chunk: bytes) -> None:
        self._output = (self._output + chunk)[-_KEPT_STDERR_BYTES:]


_MATCH_EXEC_S = 30.0


class _Matches:
    """The results of ``Match exec``, by command."""

    def __init__(self) -> None:
        self.results: dict[str, bool] = {}
        # Per event loop, because a lock is bound to the first loop that waits for it.
        self.locks = weakref.WeakKeyDictionary[asyncio.AbstractEventLoop, dict[str, asyncio.Lock]]()


_OF_PROCESS = _Matches()
_matches = ContextVar("matches", default=_OF_PROCESS)


def renew_match_results() -> None:
    """Make this task, and those that it starts, run ``Match exec`` again: a VPN may have come up.

    Logins in progress keep their results, or one with two slow commands might never have both.
    """
    _matches.set(_Matches())


class MatchExecPendingError(TargetUnreachable):
    """A ``Match exec`` command must run before the host's settings are known."""

    def __init__(self, location: str, command: str) -> None:
        super().__init__(f"{location}: Match exec has not been run")
        self.location = location
        self.command = command


def match_exec_result(location: str, command: str) -> bool:
    """Return whether the command succeeded, or raise :class:`MatchExecPendingError`."""
    if command not in (results := _matches.get().results):
        raise MatchExecPendingError(location, command)
    return results[command]


async def run_match_exec(pending: MatchExecPendingError) -> None:
    """Run the command once for all targets. Raises :class:`TargetUnreachable` on a timeout."""
    matches = _matches.get()
    locks = matches.locks.setdefault(asyncio.get_running_loop(), {})
    async with locks.setdefault(pending.command, asyncio.Lock()):
        if pending.command not in matches.results:
            matches.results[pending.command] = await _succeeds(pending)


async def _succeeds(pending: MatchExecPendingError) -> bool:
    shell = os.environ.get("SHELL") or _SHELL
    null = subprocess.DEVNULL
    try:
        process = Process([shell, "-c", pending.command], stdin=null, stdout=null)
    except OSError as exc:
        raise TargetUnreachable(f"{pending.location}: {shell}: {exc.strerror}") from exc
    try:
        if not await process.wait_exit(_MATCH_EXEC_S):
            message = f"Match exec did not finish within {_MATCH_EXEC_S:g} s"
            raise TargetUnreachable(f"{pending.location}: {message}")
    except BaseException:
        await run_shielded(process.stop(), within_s=TERM_S + KILL_S + 1)
        raise
    finally:
        process.reap()  # its children, such as an agent, keep running
    return process.returncode == 0

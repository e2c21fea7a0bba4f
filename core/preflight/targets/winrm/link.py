"""The agent's stdin and stdout over WinRM: one command in one shell, on two connections."""

from __future__ import annotations

import asyncio
import itertools
import logging
import time
from collections import deque
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import TypeVar

from preflight.errors import PreflightError, TargetUnreachable
from preflight.system.cancellation import run_shielded
from preflight.targets.connect_steps import begin_step
from preflight.targets.pace import Pace
from preflight.targets.windows.link import LinkListener, ProcessExitedError, StartError
from preflight.targets.winrm import envelopes
from preflight.targets.winrm.config import WinrmConfig
from preflight.targets.winrm.connection import HttpConnection
from preflight.targets.winrm.errors import (
    AccessDeniedError,
    FaultError,
    NotWinrmError,
    OperationTimeoutError,
    PermanentError,
    ProfileUnloadedError,
    RequestTooLargeError,
    ShellGoneError,
    TransientError,
)

T = TypeVar("T")

RECONNECT_S = 90.0
"""The time for which Send and Receive are retried. The server keeps the shell twice as long."""

BACKOFF_S = (0.0, 0.5, 1.0, 2.0, 4.0)
"""Delays between those retries. The last one repeats."""

START_BACKOFF_S = (1.0, 2.0, 4.0)
"""Delays between attempts to start the command."""

DRAIN_S = 2.0
"""The time that one connection waits for the other after the shell has ended."""

CLOSE_S = 2.0
"""Time limit for deleting the shell."""

# Payload sizes that fit into envelopes of 500, 150 and 32 KiB.
_CHUNK_SIZES = (330_000, 90_000, 20_000)
# Even a slow connection sends this much faster than it makes another round trip.
_SHORT_LINES_BYTES = 1024

_log = logging.getLogger(__name__)


class WinrmLink:
    """A link that resends lost input and reports possible gaps in the output to its listener."""

    def __init__(self, config: WinrmConfig, listener: LinkListener) -> None:
        self.sent_bytes = 0
        self._config = config
        self._listener = listener
        self._sender = HttpConnection(config)
        self._receiver = HttpConnection(config)
        self._shell = ""
        self._command = ""
        self._queue: deque[bytes] = deque()
        self._queued_bytes = 0
        self._pace = Pace(_CHUNK_SIZES[0])
        self._chunk_sizes = list(_CHUNK_SIZES)
        self._has_input = asyncio.Event()
        self._has_room = asyncio.Event()
        self._sender_idle = asyncio.Event()
        self._sender_idle.set()
        self._receive_abandoned = False
        self._closed = False
        self._tasks: list[asyncio.Task[None]] = []

    @classmethod
    async def open(cls, config: WinrmConfig, command: str, listener: LinkListener) -> WinrmLink:
        """Log in and start ``command``. Raises :class:`PreflightError`."""
        link = cls(config, listener)
        try:
            await link._start_with_retries(command)
        except BaseException:
            await run_shielded(link.close(), within_s=CLOSE_S + 1)
            raise
        loops = (link._send_loop, link._receive_loop)
        link._tasks = [asyncio.create_task(link._supervise(loop)) for loop in loops]
        return link

    async def write(self, lines: bytes) -> None:
        """Queue whole lines, and wait while the queue is full."""
        if self._closed:
            return
        self._queue.extend(lines.splitlines(keepends=True))
        self._queued_bytes += len(lines)
        self._has_input.set()
        # Keep the queue short, because a cancel request has to wait behind it.
        while self._queued_bytes > 2 * self._pace.window_bytes and not self._closed:
            self._has_room.clear()
            await self._has_room.wait()

    async def close(self) -> None:
        """Delete the shell, which ends its processes. Waits at most ``CLOSE_S``."""
        _log.debug("closing the link to %s", self._config)
        self._stop()
        if not self._sender_idle.is_set():  # Delete must not wait behind a stalled request
            self._sender.close()
            self._sender = HttpConnection(self._config)
        try:
            await self._delete_shell()
        finally:
            self._sender.close()
            self._receiver.close()

    async def _start_with_retries(self, command: str) -> None:
        """Retry in a new shell, which is safe because the agent does nothing before its input."""
        deadline = time.monotonic() + self._config.timeout
        for attempt in itertools.count():
            try:
                await self._start(command)
            except (TransientError, FaultError) as exc:
                # Until a shell has opened, an unknown fault may be a refused login.
                if not (self._shell or isinstance(exc, TransientError | ProfileUnloadedError)):
                    raise
                if isinstance(exc, OperationTimeoutError):
                    # The server may time out earlier than we asked it to (MaxTimeoutms).
                    exhausted = time.monotonic() >= deadline
                else:
                    exhausted = attempt >= len(START_BACKOFF_S)
                if exhausted:
                    raise
                _log.debug("retrying the start: %s", exc)
                await self._delete_shell()
                await asyncio.sleep(START_BACKOFF_S[min(attempt, len(START_BACKOFF_S) - 1)])
            else:
                return

    async def _start(self, command: str) -> None:
        await self._sender.post("")
        # Only after the first login, so that a wrong password counts as one failed attempt.
        self._receiver.log_in_early()
        timeout_s = self._config.operation_timeout
        request = envelopes.create(timeout_s)
        self._shell = await self._post(self._sender, request, envelopes.shell_id)
        begin_step("shell")
        request = envelopes.command(self._shell, command, timeout_s)
        try:
            self._command = await self._post(self._sender, request, envelopes.command_id)
        except AccessDeniedError as exc:  # the account has just opened a shell
            raise StartError(f"{self._config} denies access to start PowerShell") from exc
        _log.debug("started a command in shell %s on %s", self._shell, self._config)

    async def _post(
        self, connection: HttpConnection, request: str, parse: Callable[[bytes], T]
    ) -> T:
        response = await connection.post(request)
        try:
            return parse(response)
        except ValueError as exc:
            raise NotWinrmError(self._config, exc) from exc

    async def _delete_shell(self) -> None:
        shell, self._shell = self._shell, ""
        if shell:
            with suppress(PreflightError, TimeoutError):  # the server deletes idle shells itself
                async with asyncio.timeout(CLOSE_S):
                    await self._sender.post(envelopes.delete(shell))

    async def _supervise(self, loop: Callable[[], Awaitable[None]]) -> None:
        """Run ``loop`` and report its end to the listener, so that no operation waits forever."""
        try:
            await loop()
        except PreflightError as exc:
            self._fail(exc)
        except Exception as exc:
            _log.debug("unexpected error", exc_info=True)
            self._fail(TargetUnreachable(f"the link to {self._config} failed: {exc!r}"))

    async def _send_loop(self) -> None:
        while True:
            await self._has_input.wait()
            self._has_input.clear()
            while self._queue:
                lines = self._next_batch()
                self._sender_idle.clear()
                await self._send(lines)
                self._sender_idle.set()
                self._queued_bytes -= len(lines)
                self._has_room.set()

    def _next_batch(self) -> bytes:
        """Take the lines that fit into the window. A longer line takes short ones with it."""
        batch = [self._queue.popleft()]
        size = len(batch[0])
        limit = min(self._chunk_sizes[0], max(self._pace.window_bytes, size + _SHORT_LINES_BYTES))
        while self._queue and size + len(self._queue[0]) <= limit:
            batch.append(self._queue.popleft())
            size += len(batch[-1])
        return b"".join(batch)

    async def _send(self, lines: bytes) -> None:
        """Send whole lines. After a failure, resend them all: the agent drops duplicates."""
        unsent, backoff = lines, _Backoff(self._config)
        self.sent_bytes += len(lines)
        while unsent:
            chunk = unsent[: self._chunk_sizes[0]]
            try:
                with self._pace.in_flight(len(chunk)):
                    request = envelopes.send(self._shell, self._command, chunk)
                    await self._post(self._sender, request, envelopes.parse)
            except RequestTooLargeError:
                if len(self._chunk_sizes) == 1:
                    raise
                self._chunk_sizes.pop(0)
            except ShellGoneError:
                if unsent is lines:  # nothing arrived, so the operation may safely be repeated
                    self.sent_bytes -= len(lines)
                # If the process has exited, Receive reports its output and cancels this task.
                self._sender_idle.set()
                await asyncio.sleep(DRAIN_S)
                raise
            except PreflightError as exc:
                await backoff.wait(exc)
            else:
                unsent, backoff = unsent[len(chunk) :], _Backoff(self._config)
                continue
            unsent = b"\n" + lines  # the newline ends a partly delivered line

    async def _receive_loop(self) -> None:
        while True:
            output = await self._receive()
            if output.stderr:
                self._listener.on_err(output.stderr)
            if output.stdout:
                self._listener.on_out(output.stdout)
            if output.code is not None:
                message = f"PowerShell on {self._config} exited with code {output.code}"
                raise ProcessExitedError(message, output.code)

    async def _receive(self) -> envelopes.Output:
        backoff = _Backoff(self._config)
        while True:
            try:
                request = envelopes.receive(self._shell, self._command)
                return await self._post(self._receiver, request, envelopes.output)
            except OperationTimeoutError:
                # The server may have sent output to an abandoned Receive, which has now expired.
                if self._receive_abandoned:
                    self._receive_abandoned = False
                    self._listener.on_cut()
                return envelopes.Output(b"", b"", None)
            except ShellGoneError:
                with suppress(TimeoutError):  # let a pending Send learn whether it arrived
                    async with asyncio.timeout(DRAIN_S):
                        while not self._sender_idle.is_set():
                            await self._sender_idle.wait()
                raise
            except PreflightError as exc:
                await backoff.wait(exc)
                self._receive_abandoned = True
                self._listener.on_cut()

    def _fail(self, error: PreflightError) -> None:
        _log.debug("the link ended: %s", error)
        if not self._closed:
            self._stop()
            self._listener.on_closed(error)

    def _stop(self) -> None:
        self._closed = True
        self._has_room.set()
        for task in self._tasks:
            task.cancel()


class _Backoff:
    """The retry schedule of one request."""

    def __init__(self, config: WinrmConfig) -> None:
        self._config = config
        self._deadline = time.monotonic() + RECONNECT_S
        self._retries = 0

    async def wait(self, error: PreflightError) -> None:
        """Sleep until the next attempt, or raise :class:`TargetUnreachable` if there is none."""
        expired = self._retries > 0 and time.monotonic() > self._deadline
        if expired or isinstance(error, PermanentError):
            message = f"the connection to {self._config} was lost: {error.message}"
            raise TargetUnreachable(message) from error
        _log.debug("retrying: %s", error)
        await asyncio.sleep(BACKOFF_S[min(self._retries, len(BACKOFF_S) - 1)])
        self._retries += 1

"""A session with the Windows agent: concurrent operations multiplexed over one link.

A run keeps one PowerShell process on the target, for which WinRM uses two connections. Starting the
shell gets at least 20 s, whatever the host's ``timeout``.
"""

from __future__ import annotations

import asyncio
import logging
import re
import secrets
import time
from collections.abc import AsyncGenerator, Callable, Iterable, Mapping
from contextlib import asynccontextmanager, suppress
from functools import partial
from typing import cast

from msgspec.structs import replace

from preflight.control import current_kill_event
from preflight.errors import (
    PreflightError,
    Reason,
    TargetError,
    TargetOfflineError,
    TargetUnreachable,
)
from preflight.events.masking.excerpts import excerpt_of_end
from preflight.interfaces.target import (
    UNCONFIRMED,
    UNWANTED_S,
    Call,
    ConnectionProcess,
    KillReport,
    NextChecks,
    OnKill,
    Script,
)
from preflight.scripting.antivirus import mentions_block
from preflight.system.cancellation import run_shielded, wait_at_most
from preflight.targets.posix.kill import MISSED_BEATS
from preflight.targets.windows import scripts
from preflight.targets.windows.clixml import decode_stderr
from preflight.targets.windows.frames import Frame, RequestEncoder, encode
from preflight.targets.windows.link import (
    Link,
    LinkListener,
    OpenLink,
    OperationProcessError,
    ProcessExitedError,
)
from preflight.targets.windows.receiver import FrameReceiver

START_S = 180.0
"""Time limit for PowerShell to start. A cold machine with a virus scanner takes a minute."""
CANCEL_REPLY_S = 6.0
"""Time limit for the reply to a cancel: 2 s of grace, 1 s for the kill, and the round trip."""
SHUTDOWN_S = 2.0
"""Time limit for the agent to clean up and exit."""
CLOSE_S = 5.0
"""Time limit for closing a session, and for killing an unresponsive agent."""

_TASKKILL_OK = (0, 128)  # the process was killed, or did not exist
_START_FAILURES = ("Win32Exception", "NotStarted")
_STDERR_TAIL_BYTES = 16 * 1024

_log = logging.getLogger(__name__)

OnBytes = Callable[[bytes], None]

Request = tuple[str, bytes | Mapping[str, object]]
"""A verb and its payload."""


def discard(_data: bytes) -> None:
    """Ignore output."""


class NotDeliveredError(Exception):
    """The link closed before the operation reached the agent, so it is safe to retry."""


class Operation:
    """A call, program or transfer in progress. ``ended`` resolves to its final frame."""

    def __init__(self, number: int, offset: int, on_out: OnBytes, on_err: OnBytes) -> None:
        self.number = number
        self.offset = offset  # bytes written to the link before its first request
        self.on_out = on_out
        self.on_err = on_err
        self.ended: asyncio.Future[Frame] = asyncio.get_running_loop().create_future()

    async def result(self) -> dict[str, object]:
        """Wait for the result. Raises :class:`TargetError` or :class:`NotDeliveredError`."""
        await asyncio.wait([self.ended])
        frame = self.ended.result()
        if frame.kind != "failed":
            return frame.data
        message, line = str(frame.data.get("message", "")).strip(), frame.data.get("line")
        if mentions_block(code := str(frame.data.get("code"))):  # the message may be translated
            message += f" ({code})"
        if frame.data.get("kind") in _START_FAILURES and not line:
            raise OperationProcessError(message)
        raise TargetError(f"{message} (line {line} of the script)" if line else message)


class Session:
    """One running agent. ``lost`` holds the reason once its link is closed."""

    def __init__(self, note_prefix: str = "", note_file: str = "") -> None:
        # The agent's hello brings the notes whose names begin like this.
        self._notes = {"notes": note_prefix, "note": note_file.removesuffix(".json")}
        self.hello: dict[str, object] = {}
        self.notices: list[str] = []
        self.lost: PreflightError | None = None
        self._token = secrets.token_hex(8)
        self._encoder = RequestEncoder()
        self._receiver = FrameReceiver(
            self._token, self._on_frame, self._on_stray, self._request_resend
        )
        self._link: Link | None = None
        self._open_link: OpenLink | None = None
        self._closed = asyncio.Event()
        self._written = 0
        self._operations: dict[int, Operation] = {}
        self._last_number = 0
        self._sent_scripts: set[Script] = set()
        self._has_console = False
        self._call_lock = asyncio.Lock()
        self._current_call: Operation | None = None  # receives output that bypasses the frames
        self._follower: Operation | None = None  # checks that may still be running
        self._stderr = b""
        self._heartbeat: asyncio.Task[None] | None = None

    async def open(self, open_link: OpenLink) -> None:
        """Start PowerShell, send it the agent, and wait for the handshake.

        Raises :class:`TargetUnreachable`, or :class:`TargetError` if a policy restricts PowerShell.
        """
        listener = LinkListener(
            self._receiver.feed, self._on_err, self._receiver.cut, self._on_closed
        )
        handshake = self._register(0, discard, discard)
        self._open_link = open_link
        self._link = await open_link(scripts.boot_command(), listener)
        try:
            async with asyncio.timeout(START_S):
                await self._write(
                    self._encoder.line(0, "agent", scripts.agent_source())
                    + self._encoder.line(0, "hello", encode({"token": self._token, **self._notes}))
                )
                self.hello = (await handshake.ended).data
            _log.debug("agent started: %s", self.hello)
        except TimeoutError as exc:
            await self.close()
            message = f"PowerShell did not start within {START_S:g} s"
            raise TargetOfflineError(message + self._stderr_suffix()) from exc
        except BaseException:
            await self.close()
            raise
        finally:
            self._operations.pop(0, None)

    def lock_holder(self, heartbeat_s: float) -> ConnectionProcess:
        """Return the agent's process. With a heartbeat, it gives up its locks after a silence."""
        if heartbeat_s and self._heartbeat is None:
            self._heartbeat = asyncio.create_task(self._send_heartbeats(heartbeat_s))
        return ConnectionProcess(cast("int", self.hello["pid"]), self._token)

    async def _send_heartbeats(self, interval_s: float) -> None:
        request = encode({"seconds": MISSED_BEATS * interval_s})
        while self.lost is None:
            await self._write(self._encoder.line(0, "beat", request))
            await wait_at_most(interval_s, self._closed)

    async def close(self) -> None:
        """End the session, even when cancelled. Give up on a target that does not respond."""
        with suppress(TimeoutError):
            await run_shielded(self._shut_down(), within_s=CLOSE_S)

    async def _shut_down(self) -> None:
        """Ask the agent to exit, then close the link."""
        if self._link is None:
            return
        if self.hello and self.lost is None:
            with suppress(TimeoutError):
                async with asyncio.timeout(SHUTDOWN_S):
                    await self._write(self._encoder.line(0, "bye"))
                    await self._closed.wait()
        await self._link.close()
        if self.lost is None:
            self._on_closed(TargetUnreachable("the session was closed"))

    @asynccontextmanager
    async def operation(
        self,
        on_out: OnBytes = discard,
        on_err: OnBytes = discard,
        *,
        on_kill: OnKill | None = None,
        kind: str = "exec",
    ) -> AsyncGenerator[Operation]:
        """Yield a new operation, and stop it on the target if the block raises before it ends.

        Stopping sends Ctrl-C, and kills the process tree two seconds later. ``on_kill`` receives
        the outcome. Raises :class:`NotDeliveredError` if the link is already closed.
        """
        await self._end_follower(UNWANTED_S)
        if self.lost is not None:
            raise NotDeliveredError(self.lost) from self.lost
        self._last_number += 1
        operation = self._register(self._last_number, on_out, on_err)
        try:
            yield operation
        except BaseException:
            await self._abort(operation, on_kill, kind)
            raise
        finally:
            self._operations.pop(operation.number, None)

    async def _abort(self, operation: Operation, on_kill: OnKill | None, kind: str) -> None:
        """Stop an operation unless it has ended, even during a cancel."""
        if not operation.ended.done() and self.lost is None:
            stopping = self._stop(operation, on_kill, kind)
            with suppress(TimeoutError):
                await run_shielded(stopping, within_s=CANCEL_REPLY_S + 3 * CLOSE_S)

    async def follow(self, change: Operation, checks: NextChecks | None) -> None:
        """Have the agent run ``checks`` once ``change``, which was just sent, has ended."""
        if checks is None or not isinstance(call := checks.query, Call) or self.lost is not None:
            return
        self._last_number += 1
        follower = self._follower = self._register(self._last_number, discard, discard)
        request = {"name": call.script.name, "params": call.params, "after": str(change.number)}
        try:
            await self.send(follower, ("follow", request), needs=(call.script,))
        except TargetError:  # they are too long
            follower.ended.cancel()
        checks.fetch = partial(self._answer_of, follower)

    async def _answer_of(self, follower: Operation) -> dict[str, object] | None:
        await self._end_follower(None)
        if follower.ended.cancelled() or self.lost is not None:
            return None
        frame = follower.ended.result()
        return frame.data if frame.kind == "answer" else None

    async def _end_follower(self, within_s: float | None) -> None:
        """Wait until the agent is free for a call. Stop the checks after a timeout or a cancel."""
        while (follower := self._follower) is not None:
            try:
                await asyncio.wait([follower.ended], timeout=within_s)
            finally:
                await self._abort(follower, None, "call")
                self._operations.pop(follower.number, None)
                if self._follower is follower:  # else another waiter has already sent a change
                    self._follower = None

    async def send(
        self, operation: Operation, *requests: Request, needs: Iterable[Script] = ()
    ) -> None:
        """Send an operation's requests, preceded by the scripts that the agent does not have yet.

        Raises :class:`TargetError` if a payload is too long for Windows PowerShell.
        """
        wanted = (each for script in needs for each in (*script.uses, replace(script, uses=())))
        new = [script for script in dict.fromkeys(wanted) if script not in self._sent_scripts]
        try:
            lines = [
                (0, "script", encode({"name": script.name, "text": script.text})) for script in new
            ]
            if not self._has_console and any(map(_starts_programs, new)):
                lines.insert(0, (0, "compile", encode({"text": scripts.load("console").text})))
            lines += [(operation.number, verb, encode(payload)) for verb, payload in requests]
        except ValueError as exc:
            raise TargetError(str(exc), Reason.INVALID_PARAMS) from exc
        self._has_console |= any(map(_starts_programs, new))
        self._sent_scripts.update(new)
        await self._write(b"".join(self._encoder.line(*line) for line in lines))

    async def _stop(self, operation: Operation, on_kill: OnKill | None, kind: str) -> None:
        started, force = time.monotonic(), current_kill_event()
        how, pid, survivors = UNCONFIRMED, int(str(self.hello.get("pid", 0))), list[int]()
        try:
            async with asyncio.timeout(CANCEL_REPLY_S):
                await self.send(operation, ("stop", b""))
                escalation = asyncio.ensure_future(self._escalate(operation, force))
                try:
                    frame = await operation.ended
                finally:
                    escalation.cancel()
            how = "exited"
            if frame.kind == "stopped":
                how, pid, survivors = _parse_stopped(frame.data)
        except (TimeoutError, NotDeliveredError, PreflightError):
            if await self._kill(pid):
                how = "SIGKILL"
        finally:
            if on_kill is not None and how != "none":
                elapsed_ms = round((time.monotonic() - started) * 1000, 1)
                on_kill(
                    KillReport(
                        op=kind, pid=pid, how=how, elapsed_ms=elapsed_ms, survivors=survivors
                    )
                )

    async def _kill(self, pid: int) -> bool:
        """Kill an unresponsive agent with taskkill, and return whether that is confirmed."""
        if self.lost is None:
            self._on_closed(TargetUnreachable("the agent did not respond to a cancel request"))
        exits: asyncio.Queue[PreflightError] = asyncio.Queue()
        listener = LinkListener(discard, discard, lambda: None, exits.put_nowait)
        taskkill = outcome = None
        if self._open_link is not None and pid > 1:
            with suppress(TimeoutError, PreflightError):
                async with asyncio.timeout(CLOSE_S):
                    taskkill = await self._open_link(f"taskkill.exe /T /F /PID {pid}", listener)
                    outcome = await exits.get()
        await asyncio.gather(*(link.close() for link in (taskkill, self._link) if link))
        return isinstance(outcome, ProcessExitedError) and outcome.code in _TASKKILL_OK

    async def _escalate(self, operation: Operation, force: asyncio.Event) -> None:
        await force.wait()
        await self.send(operation, ("kill", b""))

    async def call(
        self,
        script: Script,
        params: Mapping[str, object],
        on_out: OnBytes = discard,
        on_err: OnBytes = discard,
        *,
        on_kill: OnKill | None = None,
        next_checks: NextChecks | None = None,
    ) -> dict[str, object]:
        """Run a script in the agent's process and return its result. Calls run one at a time."""
        request = {"name": script.name, "params": dict(params)}
        async with (
            self._call_lock,
            self.operation(on_out, on_err, on_kill=on_kill, kind="call") as operation,
        ):
            self._current_call = operation
            try:
                await self.send(operation, ("call", request), needs=(script,))
                await self.follow(operation, next_checks)
                return await operation.result()
            finally:
                self._current_call = None

    def _register(self, number: int, on_out: OnBytes, on_err: OnBytes) -> Operation:
        operation = Operation(number, self._written, on_out, on_err)
        self._operations[number] = operation
        return operation

    async def _write(self, lines: bytes) -> None:
        self._written += len(lines)
        if self._link is not None and self.lost is None:
            await self._link.write(lines)

    def _on_frame(self, frame: Frame) -> None:
        if frame.kind == "note":
            self.notices.append(frame.payload.decode("utf-8", "replace"))
            return
        operation = self._operations.get(frame.op)
        if operation is None:
            return  # its caller stopped waiting
        if frame.kind == "out":
            operation.on_out(frame.payload)
        elif frame.kind == "err":
            operation.on_err(frame.payload)
        elif not operation.ended.done():
            operation.ended.set_result(frame)

    def _on_stray(self, line: bytes) -> None:
        if not self.hello:
            self._on_err(line + b"\n")
        elif self._current_call is not None and line:
            self._current_call.on_out(line + b"\n")

    def _on_err(self, data: bytes) -> None:
        self._stderr = (self._stderr + data)[-_STDERR_TAIL_BYTES:]

    async def _request_resend(self, number: int) -> None:
        await self._write(self._encoder.line(0, "again", encode({"from": number})))

    def _on_closed(self, error: PreflightError) -> None:
        _log.debug("agent %s disconnected: %s", self.hello.get("pid"), error)
        self.lost = error
        self._closed.set()
        self._receiver.close()
        sent_bytes = self._link.sent_bytes if self._link is not None else 0
        for operation in self._operations.values():
            if operation.ended.done():
                continue
            if operation.number == 0:
                operation.ended.set_exception(self._startup_error(error))
            elif operation.offset >= sent_bytes:
                operation.ended.set_exception(NotDeliveredError(error))
            else:
                message = f"the connection was lost, so the outcome is unknown: {error}"
                has_exited = isinstance(error, ProcessExitedError)
                kind = OperationProcessError if has_exited else TargetError
                failure = kind(message + self._stderr_suffix(), Reason.UNKNOWN_OUTCOME)
                operation.ended.set_exception(failure)
            operation.ended.exception()  # mark it retrieved: its caller may have stopped waiting

    def _startup_error(self, error: PreflightError) -> PreflightError:
        stderr = self._stderr_suffix()
        if "language mode" in stderr:
            return TargetError(
                f"PowerShell is restricted for this account{stderr}: an AppLocker or WDAC policy "
                "must allow it FullLanguage mode",
                Reason.MISSING_PREREQUISITE,
            )
        if isinstance(error, ProcessExitedError):
            return ProcessExitedError(error.message + stderr, error.code)
        return TargetUnreachable(f"{error.message}{stderr}") if stderr else error

    def _stderr_suffix(self) -> str:
        stderr = decode_stderr(self._stderr).strip()
        return f" ({excerpt_of_end(stderr, 500)})" if stderr else ""


def _starts_programs(script: Script) -> bool:
    """Return whether a script starts programs, and therefore needs ``console.ps1``.

    The DISM cmdlets, recognised by ``-Online``, start a helper program, and ``Add-Type`` with a
    definition starts the C# compiler.
    """
    pattern = r"\.exe\b|-Online\b|-(Type|Member)Definition\b"
    return script.name == "exec" or re.search(pattern, script.text) is not None


def _parse_stopped(data: dict[str, object]) -> tuple[str, int, list[int]]:
    survivors = cast("list[int]", data.get("survivors") or [])
    return str(data.get("how", "")), int(str(data.get("pid", 0))), survivors

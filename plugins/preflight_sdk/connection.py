"""Send frames and handle operations to the host, with timeouts and cancellation."""

from __future__ import annotations

import os
from queue import SimpleQueue
from threading import Lock, Thread
from time import monotonic

from preflight_sdk.codec import Envelope, Raw, encode
from preflight_sdk.context import CleanupContext, Wakeup, wait_on
from preflight_sdk.errors import (
    OP_FAILED,
    TOO_LARGE,
    Cancelled,
    ConnectionLost,
    Denied,
    HandleError,
    MessageTooLarge,
    NotFound,
    OpTimeout,
    too_large,
)
from preflight_sdk.protocol import CHUNKS, DEFAULT_LIMIT, PARENT, notification

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import Protocol

    from preflight_sdk.context import Context

    Send = Callable[[str, bytes], None]

    class Port(Protocol):
        """A transport for handle operations: the wire, or an in-memory target.

        ``limit`` is the maximum message size. With ``has_chunks``, a file may span messages.
        """

        has_chunks: bool
        limit: int

        def request(
            self, method: str, params: dict[str, object], ctx: Context, timeout: float | None
        ) -> dict[str, object]:
            """Perform an operation and return its result."""
            ...

        def turn(self, ctx: Context, timeout: float | None) -> Turn:
            """Reserve the connection for a sequence of operations."""
            ...

        def output(self, line: str, index: int | None) -> None:
            """Show a line to the operator, attributed to item ``index`` or to the whole call."""
            ...

        def progress(self, done: int, total: int, unit: str) -> None:
            """Show how far the call has come."""
            ...


_MAX_POSTED_BYTES = 8 << 20

GRACE_S = 2.0
"""Seconds that a timed-out operation gets to stop before the next one starts.

This is the protocol's grace period, capped at the operation's own timeout.
"""

_MAX_ABANDONED = 4096


class Writer:
    """A thread-safe frame writer.

    ``limit`` is the maximum frame size without the newline. ``on_broken`` is called once when the
    host closes the pipe.
    """

    def __init__(self, fd: int, on_broken: Callable[[], None]) -> None:
        self._fd = fd
        self._on_broken = on_broken
        self._lock = Lock()
        self._broken = False
        self._posting = Lock()
        self._posted: SimpleQueue[bytes | Wakeup] | None = None
        self._posted_bytes = 0
        self.limit = DEFAULT_LIMIT

    def send(self, method: str, frame: bytes) -> None:
        """Write a frame, blocking while the pipe is full.

        Raises MessageTooLarge before writing anything, or Cancelled if the host is gone.
        """
        if len(frame) > self.limit:
            raise MessageTooLarge(too_large(method, len(frame), self.limit))
        try:
            with self._lock:
                if self._broken:
                    raise BrokenPipeError
                if len(frame) < 1 << 16:
                    self._write(frame + b"\n")
                else:
                    self._write(frame)
                    self._write(b"\n")
        except OSError as exc:
            first, self._broken = not self._broken, True
            if first:
                self._on_broken()
            raise Cancelled("the host stopped reading") from exc

    def post(self, frame: bytes) -> None:
        """Queue a frame for a background thread, so that the reader never blocks.

        Frames are dropped once 8 MiB are queued for a host that does not read.
        """
        with self._posting:
            if self._posted is None:
                self._posted = SimpleQueue()
                Thread(target=self._write_posted, args=(self._posted,), daemon=True).start()
            if self._posted_bytes + len(frame) > _MAX_POSTED_BYTES:
                return
            self._posted_bytes += len(frame)
            self._posted.put(frame)

    def drain(self, seconds: float) -> None:
        """Wait up to ``seconds`` for the queued frames to be written."""
        if self._posted is not None:
            done = Wakeup()
            self._posted.put(done)
            wait_on(done, seconds)

    def _write_posted(self, posted: SimpleQueue[bytes | Wakeup]) -> None:
        while True:
            frame = posted.get()
            if isinstance(frame, Wakeup):
                frame.put(None)
                continue
            try:
                self.send("error", frame)
            except (Cancelled, MessageTooLarge):
                continue  # the host is gone, or the id is too long to echo
            finally:
                with self._posting:
                    self._posted_bytes -= len(frame)

    def _write(self, data: bytes) -> None:
        view = memoryview(data)
        while view:
            view = view[os.write(self._fd, view) :]

    def close_in_child(self) -> None:
        """Close the connection in a forked child."""
        self._broken = True
        self._lock = Lock()
        os.close(self._fd)


class _Pending:
    __slots__ = ("id", "outcome", "wakeup")

    def __init__(self, op_id: int, wakeup: Wakeup) -> None:
        self.id = op_id
        self.wakeup = wakeup
        self.outcome: Envelope | HandleError | None = None


class Turn:
    """One caller's exclusive use of the connection. ``tag`` is added to each request."""

    __slots__ = ("_ops", "_tag", "ctx", "deadline", "grace_s", "wakeup")

    def __init__(
        self, ops: Ops, ctx: Context, timeout: float | None, tag: dict[str, object]
    ) -> None:
        self._ops = ops
        self._tag = tag
        self.ctx = ctx
        self.wakeup = Wakeup()
        self.deadline = None if timeout is None else monotonic() + timeout
        self.grace_s = min(GRACE_S, timeout or 0.0)

    def wait(self) -> bool:
        """Wait for a wakeup. Return False at the deadline."""
        remaining = None if self.deadline is None else self.deadline - monotonic()
        return wait_on(self.wakeup, remaining)

    def request(self, method: str, params: dict[str, object]) -> dict[str, object]:
        """Like :meth:`Ops.request`, but the timeout covers the whole turn."""
        self.ctx.raise_if_cancelled()
        if self.deadline is not None and self.deadline <= monotonic():
            raise OpTimeout(f"{method} timed out; its next part was not started")
        return self._ops.exchange(method, {**params, **self._tag}, self)

    def end(self) -> None:
        """Release the connection to the next caller."""
        self._ops.pass_on(self)
        self.ctx.remove_wakeup(self.wakeup)


class Ops:
    """A thread-safe client for handle operations. Request ids count up from 1."""

    def __init__(self, send: Send) -> None:
        self._send = send
        self._mutex = Lock()
        self._queue: list[Turn] = []
        self._pending: dict[int, _Pending] = {}
        self._abandoned: set[int] = set()
        self._last_id = 0
        self._is_closed = False

    def request(
        self, method: str, params: dict[str, object], ctx: Context, timeout: float | None
    ) -> dict[str, object]:
        """Send an operation and return its result, or ``{}`` if the host sent none.

        ``timeout`` is in seconds and includes time spent queued. Raises HandleError, OpTimeout or
        MessageTooLarge. On cancellation, notifies the host, raises Cancelled immediately and drops
        any late response.
        """
        turn = self.turn(ctx, timeout, {})
        try:
            return self.exchange(method, params, turn)
        finally:
            turn.end()

    def turn(self, ctx: Context, timeout: float | None, tag: dict[str, object]) -> Turn:
        """Wait for exclusive use of the connection. Raises OpTimeout or Cancelled."""
        ctx.raise_if_cancelled()
        turn = Turn(self, ctx, timeout, tag)
        ctx.add_wakeup(turn.wakeup)
        try:
            self._acquire(turn)
        except BaseException:
            turn.end()
            raise
        return turn

    def resolve(self, op_id: object, envelope: Envelope) -> bool:
        """Deliver a response. Return False if its id is unknown."""
        return self._complete(op_id, envelope)

    def fail(self, op_id: object, failure: HandleError) -> bool:
        """Fail an operation, or the oldest if ``op_id`` is None. Return False if none matches."""
        with self._mutex:
            oldest = min(self._pending, default=None)
        return self._complete(oldest if op_id is None else op_id, failure)

    def close(self) -> None:
        """Cancel all present and future operations, even clean-up: no response can arrive."""
        with self._mutex:
            self._is_closed = True
            turns = self._queue.copy()
        for turn in turns:
            turn.ctx.cancel()

    def _complete(self, op_id: object, outcome: Envelope | HandleError) -> bool:
        if type(op_id) is not int:  # True and 1.0 equal 1 but are not valid ids
            return False
        with self._mutex:
            pending = self._pending.pop(op_id, None)
            if pending is None:
                was_abandoned = op_id in self._abandoned
                self._abandoned.discard(op_id)
                return was_abandoned
            pending.outcome = outcome
        pending.wakeup.put(None)
        return True

    def _acquire(self, turn: Turn) -> None:
        with self._mutex:
            self._queue.append(turn)
        while self._queue[0] is not turn:
            if not turn.wait():
                raise OpTimeout("timed out behind an earlier op; it was not started")
            turn.ctx.raise_if_cancelled()

    def pass_on(self, turn: Turn) -> None:
        """Remove a turn from the queue and wake the next one."""
        with self._mutex:
            if turn in self._queue:
                self._queue.remove(turn)
            next_turn = self._queue[0] if self._queue else None
        if next_turn is not None:
            next_turn.wakeup.put(None)

    def exchange(self, method: str, params: dict[str, object], turn: Turn) -> dict[str, object]:
        """Send an operation within an acquired turn and return its result."""
        if isinstance(turn.ctx, CleanupContext):
            params = {**params, "cleanup": True}
        with self._mutex:
            if self._is_closed:
                raise Cancelled("the host has closed the connection")
            self._last_id += 1
            pending = self._pending[self._last_id] = _Pending(self._last_id, turn.wakeup)
        frame = {"jsonrpc": "2.0", "id": pending.id, "method": method, "params": params}
        try:
            self._send(method, encode(frame))
        except BaseException:
            with self._mutex:
                self._pending.pop(pending.id, None)
            raise
        while pending.outcome is None:
            if turn.ctx.cancelled:
                if self._abandon(pending):
                    self._send_cancel(pending)
                    raise Cancelled(f"{method} was cancelled")
            elif not turn.wait():
                self._time_out(method, pending, turn)
        if isinstance(pending.outcome, HandleError):
            raise pending.outcome
        return _result_of(pending.outcome)

    def _abandon(self, pending: _Pending) -> bool:
        """Stop waiting for an operation. Return False if its response has already arrived."""
        with self._mutex:
            if self._pending.pop(pending.id, None) is None:
                return False
            if len(self._abandoned) >= _MAX_ABANDONED:
                self._abandoned.clear()
            self._abandoned.add(pending.id)
        return True

    def _time_out(self, method: str, pending: _Pending, turn: Turn) -> None:
        self._send_cancel(pending)
        turn.deadline = monotonic() + turn.grace_s
        while pending.outcome is None and not turn.ctx.cancelled:
            if not turn.wait():
                break
        self._abandon(pending)
        turn.ctx.raise_if_cancelled()
        raise OpTimeout(f"{method} timed out and was cancelled")

    def _send_cancel(self, pending: _Pending) -> None:
        self._send("cancel", notification("cancel", {"id": pending.id}))


def _result_of(response: Envelope) -> dict[str, object]:
    try:
        error, result = response.value("error"), response.value("result")
    except ValueError as exc:
        raise HandleError(f"the host's response can't be read: {exc}") from exc
    if error is not None:
        raise _failure(error)
    if result is None:
        return {}
    if not isinstance(result, dict):
        raise HandleError("the host's response is not an object")
    return result  # pyright: ignore[reportUnknownVariableType]


def _failure(error: object) -> HandleError:
    members: dict[str, object] = error if isinstance(error, dict) else {}  # pyright: ignore[reportUnknownVariableType]
    code, message = members.get("code"), members.get("message")
    if not isinstance(message, str) or not message:
        message = f"the host returned the error {error!r}"[:500]
    if code == TOO_LARGE:
        return MessageTooLarge(message)
    data = members.get("data")
    kind = str(data.get("kind")) if isinstance(data, dict) else ""  # pyright: ignore[reportUnknownMemberType, reportUnknownArgumentType]
    failures = {"not_found": NotFound, "denied": Denied, "connection_lost": ConnectionLost}
    failure = failures.get(kind, HandleError)
    return failure(message, code if isinstance(code, int) else OP_FAILED)


class Call:
    """A request from the host. ``id_text`` is its id exactly as it was sent."""

    __slots__ = ("_envelope", "ctx", "id_text", "key", "method", "started")

    def __init__(self, method: str, key: int | str, envelope: Envelope, ctx: Context) -> None:
        self.method = method
        self.key = key
        self.id_text = envelope.id_text
        self._envelope: Envelope | None = envelope
        self.ctx = ctx
        self.started = False

    def take_params(self) -> object:
        """Decode the params and release the frame. Raises ValueError for invalid JSON."""
        envelope, self._envelope = self._envelope, None
        return None if envelope is None else envelope.value("params")


class WirePort:
    """A port that sends operations to the host, tagged with their parent call."""

    def __init__(self, ops: Ops, writer: Writer, call: Call) -> None:
        self._ops = ops
        self._writer = writer
        self._tag: dict[str, object] = {}
        if call.ctx.has_capability(PARENT):
            self._tag["parent"] = Raw(call.id_text.encode())
        self.has_chunks = call.ctx.has_capability(CHUNKS)
        self.limit = writer.limit

    def request(
        self, method: str, params: dict[str, object], ctx: Context, timeout: float | None
    ) -> dict[str, object]:
        """Perform an operation and return its result."""
        return self._ops.request(method, {**params, **self._tag}, ctx, timeout)

    def turn(self, ctx: Context, timeout: float | None) -> Turn:
        """Reserve the connection for a sequence of operations."""
        return self._ops.turn(ctx, timeout, self._tag)

    def output(self, line: str, index: int | None) -> None:
        """Send an ``output`` notification."""
        params: dict[str, object] = {"line": line, **self._tag}
        if index is not None:
            params["index"] = index
        self._writer.send("output", notification("output", params))

    def progress(self, done: int, total: int, unit: str) -> None:
        """Send a ``task_progress`` notification."""
        params: dict[str, object] = {"done": done, "total": total, "unit": unit, **self._tag}
        self._writer.send("task_progress", notification("task_progress", params))

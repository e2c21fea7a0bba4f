"""Drive the JSON-RPC state machine over two non-blocking pipes.

Reading and writing are independent, so simultaneous writes cannot deadlock. A cancel is sent ahead
of queued frames.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable
from typing import Literal, Protocol

import msgspec

from preflight.plugins.rpc.messages import (
    CANCELLED,
    INTERNAL_ERROR,
    PARSE_ERROR,
    Id,
    Notification,
    Request,
    Response,
    RpcError,
)
from preflight.plugins.rpc.state import (
    Incoming,
    LargeMessage,
    StateMachine,
    UnknownIdResponse,
    Violation,
    response_label,
)
from preflight.system import pipes

# One pipe buffer per loop iteration, so a flood cannot starve other tasks. Larger buffers double
# the CPU cost of small messages (tests/bench/wire.py).
_CHUNK_BYTES = 64 * 1024
# The most that an exited process can leave in a pipe on a default system.
_DRAIN_BYTES = 1024 * 1024
# Seconds to wait for the correct response after one with an unknown id.
UNKNOWN_ID_WAIT_S = 2.0

Direction = Literal["out", "in"]
Trace = Callable[[Direction, bytes, int], None]
"""A hook that receives each frame, or an oversized one's prefix, and its size. Must not raise."""

# Limits the backlog for a peer that sends requests but never reads.
_MAX_QUEUED = 10_000


class ConnectionClosedError(Exception):
    """The connection was closed by end of file or an I/O error."""


class Call(msgspec.Struct, frozen=True):
    """An outgoing request. ``response`` resolves to its raw result."""

    id: int
    method: str
    response: asyncio.Future[msgspec.Raw]


class Handler(Protocol):
    """The peer's callbacks. They are called in wire order and must not block."""

    def on_request(self, request: Request) -> None:
        """Handle a request, responding later with ``send_result`` or ``send_error``."""
        ...

    def on_notification(self, notification: Notification) -> None:
        """Handle a notification."""
        ...

    def on_violation(self, violation: Violation) -> None:
        """Report a non-fatal protocol violation."""
        ...

    def on_large(self, large: LargeMessage) -> None:
        """Report a message near the size limit."""
        ...

    def on_bug(self, exc: Exception) -> None:
        """Report an exception from another callback. The session continues."""
        ...


class Peer:
    """A JSON-RPC endpoint on two non-blocking descriptors, which the caller must close."""

    def __init__(
        self, read_fd: int, write_fd: int, machine: StateMachine, handler: Handler
    ) -> None:
        self.machine = machine
        self.closed = ""
        self._trace: Trace | None = None
        self._read_fd = read_fd
        self._handler = handler
        self._calls: dict[Id, Call] = {}
        self._writer = _Writer(write_fd, self._on_write_error)
        self._loop = asyncio.get_running_loop()
        pipes.add_reader(self._loop, read_fd, self._read_some)

    def trace(self, trace: Trace) -> None:
        """Pass every later frame to ``trace`` when it is read or queued."""
        self._trace = trace
        self.machine.tap = lambda frame, size: trace("in", frame, size)

    def start(self, method: str, params: bytes) -> Call:
        """Send or queue a request.

        Raises :class:`ConnectionClosedError` or :class:`MessageTooLargeError`.
        """
        if self.closed or self._writer.ended:
            raise ConnectionClosedError(self.closed or "the connection is closed for writing")
        id, frame = self.machine.request(method, params)
        call = self._calls[id] = Call(id, method, self._loop.create_future())
        self._track_size(method, frame)
        self._send(frame, call_id=id)
        return call

    def cancel(self, call: Call) -> asyncio.Future[None]:
        """Send a cancel ahead of queued frames. The returned future resolves once it is written.

        A request that is still entirely unsent is withdrawn and fails as cancelled instead.
        """
        written: asyncio.Future[None] = self._loop.create_future()
        if self._writer.withdraw(call.id):
            self._fail(call.id, CANCELLED, "the request was never sent")
            written.set_result(None)
            return written
        frame = self.machine.notification("cancel", b'{"id":%d}' % call.id)
        self._send(frame, written=written, urgent=True)
        return written

    def waits_for(self, id: int) -> bool:
        """Return whether request ``id`` is still waiting for its response to be dispatched."""
        return id in self._calls

    def abandon(self, call: Call) -> None:
        """Ignore any later response to ``call``."""
        self.machine.abandon(call.id)
        self._calls.pop(call.id, None)
        call.response.cancel()

    def send_result(self, id: Id, result: bytes) -> asyncio.Future[None]:
        """Respond to a request, unless it was already answered.

        The returned future resolves once the frame is written, or is cancelled if it never will be.
        """
        written: asyncio.Future[None] = self._loop.create_future()
        method = self.machine.method_of(id)
        frame = self.machine.result(id, result)
        if frame is not None:
            self._track_size(response_label(method), frame)
            self._send(frame, written=written)
        if frame is None or self._writer.ended:
            written.cancel()
        return written

    def send_error(self, id: Id, code: int, message: str, kind: str = "") -> None:
        """Respond to a request with an error, unless it was already answered."""
        frame = self.machine.error(id, code, message, kind)
        if frame is not None:
            self._send(frame)

    def end_writing(self) -> None:
        """Stop writing, so that the write descriptor can be closed. Reading continues."""
        self._writer.end()

    def close(self, reason: str = "closed") -> None:
        """Release the descriptors and fail the pending calls. Idempotent."""
        if self.closed:
            return
        self.closed = reason
        pipes.remove_reader(self._loop, self._read_fd)
        self._writer.end()
        for call in self._calls.values():
            if not call.response.done():
                call.response.set_exception(ConnectionClosedError(reason))
                call.response.exception()  # mark as retrieved, in case the caller is gone
        self._calls.clear()

    def drain(self) -> None:
        """Read an exited process's remaining output. Bounded, since a child may keep writing."""
        total = 0
        while not self.closed and total < _DRAIN_BYTES and (size := self._read_some()):
            total += size

    def _resolve(self, response: Response) -> None:
        """Deliver a response, or drop it if nothing is waiting."""
        call = self._calls.pop(response.id, None)
        if call is None or call.response.done():
            return
        if response.error is not None:
            code, message = response.error
            call.response.set_exception(RpcError(code, message))
        else:
            call.response.set_result(response.result)

    def _fail(self, id: int, code: int, message: str) -> None:
        """Fail a call as if the peer had sent this error, and ignore its real response."""
        self.machine.abandon(id)
        self._resolve(Response(id, msgspec.Raw(), (code, message)))

    def _read_some(self) -> int:
        try:
            chunk = pipes.read(self._read_fd, _CHUNK_BYTES)
        except BlockingIOError:
            return 0
        except OSError as exc:
            self.close(f"read error: {exc.strerror}")
            return 0
        if not chunk:
            self._dispatch(self.machine.receive_end())
            self.close("it closed its stdout")
            return 0
        self._dispatch(self.machine.receive(chunk))
        return len(chunk)

    def _dispatch(self, messages: list[Incoming]) -> None:
        for message in messages:
            try:
                self._handle(message)
            except Exception as exc:  # a bug in one callback must not lose later messages
                self._handler.on_bug(exc)
                if isinstance(message, Request):
                    self.send_error(
                        message.id, INTERNAL_ERROR, f"internal error in preflight: {exc}"
                    )

    def _handle(self, message: Incoming) -> None:
        handler = self._handler
        match message:
            case Response():
                self._resolve(message)
            case Notification():
                handler.on_notification(message)
            case Request():
                handler.on_request(message)
            case Violation():
                handler.on_violation(message)
            case LargeMessage():
                handler.on_large(message)
            case UnknownIdResponse():
                self._schedule_failure(message)
            case _:
                self._send(message.frame)

    def _schedule_failure(self, message: UnknownIdResponse) -> None:
        """Fail the suspected call unless its response follows the last unknown id in time."""
        count = self.machine.unknown_id_count
        self._loop.call_later(UNKNOWN_ID_WAIT_S, self._fail_if_unanswered, message, count)

    def _fail_if_unanswered(self, message: UnknownIdResponse, count: int) -> None:
        self.drain()  # it may have arrived while the loop was busy
        if message.id not in self._calls:
            return
        if count != self.machine.unknown_id_count:
            self._schedule_failure(message)
            return
        self._fail(message.id, PARSE_ERROR, message.text)

    def _track_size(self, method: str, frame: bytes) -> None:
        large = self.machine.track_outgoing(method, frame)
        if large is not None:
            self._handler.on_large(large)

    def _send(
        self,
        frame: bytes,
        *,
        call_id: int = 0,
        written: asyncio.Future[None] | None = None,
        urgent: bool = False,
    ) -> None:
        if self._writer.ended:
            return
        if self._trace is not None:
            self._trace("out", frame[:-1], len(frame) - 1)
        self._writer.send(_QueuedFrame(memoryview(frame), call_id, written), urgent=urgent)

    def _on_write_error(self, reason: str) -> None:
        # The peer's final messages are more informative than a broken pipe.
        self.drain()
        self.close(reason)


class _QueuedFrame(msgspec.Struct, eq=False):
    """A frame to write. ``written`` resolves afterwards, or is cancelled if it is dropped."""

    unsent: memoryview
    call_id: int
    written: asyncio.Future[None] | None
    started: bool = False


class _Writer:
    """A bounded frame queue for a non-blocking descriptor, which the caller must close.

    If writing fails, ``on_error`` is scheduled once with the reason.
    """

    def __init__(self, fd: int, on_error: Callable[[str], None]) -> None:
        self._fd = fd
        self._on_error = on_error
        self._queue: deque[_QueuedFrame] = deque()
        self._waiting = False
        self.ended = False
        self._loop = asyncio.get_running_loop()

    def send(self, outgoing: _QueuedFrame, *, urgent: bool) -> None:
        """Write or queue a frame. Must not be called once :attr:`ended` is true.

        An ``urgent`` frame overtakes all unstarted ones.
        """
        if urgent and self._queue:
            self._queue.insert(1 if self._queue[0].started else 0, outgoing)
        else:
            self._queue.append(outgoing)
        if not self._waiting:
            self._writable()
        elif len(self._queue) > _MAX_QUEUED:
            self._fail("it is not reading its responses")

    def withdraw(self, call_id: int) -> bool:
        """Remove a queued request. Return False if any of it has been written."""
        for outgoing in self._queue:
            if outgoing.call_id == call_id and not outgoing.started:
                self._queue.remove(outgoing)
                return True
        return False

    def end(self) -> None:
        """Drop the queue and stop writing. Idempotent."""
        self.ended = True
        dropped, self._queue = self._queue, deque()
        for outgoing in dropped:
            if outgoing.written is not None:
                outgoing.written.cancel()
        self._stop_waiting()

    def _writable(self) -> None:
        try:
            while self._queue:
                first = self._queue[0]
                while first.unsent:
                    first.unsent = first.unsent[pipes.write(self._fd, first.unsent) :]
                    first.started = True
                self._queue.popleft()
                if first.written is not None and not first.written.done():
                    first.written.set_result(None)
        except BlockingIOError:
            if not self._waiting:
                self._waiting = True
                pipes.add_writer(self._loop, self._fd, self._writable)
        except OSError as exc:
            self._fail(f"write error: {exc.strerror}")
        else:
            self._stop_waiting()

    def _fail(self, reason: str) -> None:
        self.end()
        # Deferred, because the caller may still be handling earlier messages.
        self._loop.call_soon(self._on_error, reason)

    def _stop_waiting(self) -> None:
        if self._waiting:
            self._waiting = False
            pipes.remove_writer(self._loop, self._fd)

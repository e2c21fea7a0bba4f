"""The plugin's entry point, and the reader thread that receives the host's messages."""

from __future__ import annotations

import os
import sys
from queue import SimpleQueue
from threading import Thread
from time import sleep

from preflight_sdk import errors, protocol
from preflight_sdk.codec import Envelope, Framer, Oversize, peek, split
from preflight_sdk.connection import Call, Ops, Writer
from preflight_sdk.context import Context
from preflight_sdk.dispatch import Calls, Dispatcher
from preflight_sdk.errors import Cancelled, HandleError, InvalidMessage, MessageTooLarge
from preflight_sdk.handlers import describe, show_traceback
from preflight_sdk.process import (
    claim_stdio,
    guard_forks,
    log,
    next_chunk,
    terminate_group,
    watch_termination,
)
from preflight_sdk.protocol import DEFAULT_LIMIT, Handshake, error_frame, negotiate, result_frame

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from preflight_sdk.dispatch import Module

    Jobs = SimpleQueue[Callable[[], None] | None]

    Job = Callable[[], None]

EXIT_S = 2.0
"""Seconds that a handler gets to finish after stdin closes, before the process exits."""

_NO_ID = "null"
_CALLS = ("check", "apply")

_MAX_LOGGED = 20
_EXCERPT_BYTES = 200


def serve(
    module: Module | type[Module],
    *,
    capabilities: Iterable[str] = (),
    max_message_bytes: int = DEFAULT_LIMIT,
) -> None:
    """Serve a plugin until the host closes stdin. Call this last, on the main thread.

    ``capabilities`` lists the plugin's own feature names. ``max_message_bytes`` limits the size of
    a line in either direction.
    """
    dispatcher = Dispatcher(module, capabilities=capabilities, limit=max_message_bytes)
    if os.isatty(0):
        _print_usage(dispatcher)
        raise SystemExit(2)
    wire_in, wire_out = claim_stdio()
    jobs: Jobs = SimpleQueue()
    writer = Writer(wire_out, lambda: _host_gone(session, jobs))
    writer.limit = dispatcher.limit
    dispatcher.writer = writer
    session = Session(dispatcher, writer, jobs.put)
    wake = watch_termination(session.interrupt)
    guard_forks(lambda: _leave_wire(writer, wire_in))
    Thread(target=_read, args=(session, jobs, wire_in, wake), daemon=True).start()
    _run_jobs(jobs)
    writer.drain(EXIT_S)


def _run_jobs(jobs: Jobs) -> None:
    while (job := jobs.get()) is not None:
        try:
            job()
        except Cancelled:
            continue  # the host is gone, so no response can be sent


def _read(session: Session, jobs: Jobs, wire_in: int, wake: int) -> None:
    """Read from the host until end of file, then make sure that the process exits."""
    try:
        while chunk := next_chunk(wire_in, wake, session.interrupt):
            session.feed(chunk)
        session.end()
    except BaseException:  # without its reader, the plugin would hang
        show_traceback()
        os._exit(70)
    jobs.put(None)
    _end_process()


def _leave_wire(writer: Writer, wire_in: int) -> None:
    writer.close_in_child()
    os.close(wire_in)


def _host_gone(session: Session, jobs: Jobs) -> None:
    session.interrupt()
    jobs.put(None)
    Thread(target=_end_process, daemon=True).start()


def _end_process() -> None:
    """After the grace period, terminate this process and any process group that it leads."""
    sleep(EXIT_S)
    log(f"the handler was still running {EXIT_S:g} s after the host disconnected: exiting")
    terminate_group()
    os._exit(1)


def _print_usage(dispatcher: Dispatcher) -> None:
    sys.stderr.write(
        f"{dispatcher.name} {dispatcher.version} is a plugin for preflight.\n"
        "It is started by preflight, which speaks JSON-RPC with it over stdin and stdout;\n"
        f'use it in a playbook as "module: {dispatcher.name}".\n'
    )


class Session:
    """The protocol state of the connection to the host.

    It runs on the reader thread and never blocks: writes go through ``Writer.post``, and plugin
    code is queued on ``jobs``.
    """

    def __init__(self, served: Dispatcher, writer: Writer, jobs: Callable[[Job], None]) -> None:
        self._dispatcher = served
        self._writer = writer
        self._jobs = jobs
        self._framer = Framer(served.limit)
        self._pending_handshake: Callable[[], None] | None = None
        self._first_line = True
        self._called = False
        self.agreement: Handshake | None = None
        self.calls = Calls()
        self.ops = Ops(writer.send)
        self.violations = Violations()

    def feed(self, chunk: bytes) -> None:
        """Process a chunk of input.

        The handshake takes effect after the chunk. A request in the same chunk as ``initialize``
        was sent before the response, so it is out of order.
        """
        self._on_lines(self._framer.feed(chunk))
        opening, self._pending_handshake = self._pending_handshake, None
        if opening is not None:
            opening()

    def end(self) -> None:
        """Handle end of input: process an unterminated last line, then cancel all calls."""
        self._on_lines(self._framer.end())
        if self._pending_handshake is not None:
            self._pending_handshake()
        self.interrupt()
        self.ops.close()

    def interrupt(self) -> None:
        """Cancel all calls, after SIGTERM or the loss of the host."""
        for call in self.calls.cancel_all():
            self._reject_queued(call)

    def _reject_queued(self, call: Call) -> None:
        message = f"{call.method} was cancelled in the queue"
        self._send_error(call.id_text, errors.CANCELLED, message)

    def _on_lines(self, lines: list[bytes | Oversize]) -> None:
        for line in lines:
            if isinstance(line, Oversize):
                self._on_oversize(line)
                continue
            if self._first_line:
                self._first_line = False
                line = line.removeprefix(b"\xef\xbb\xbf")
            if line.strip(b" \t\r"):
                self._on_line(line)

    def _on_line(self, line: bytes) -> None:
        try:
            envelope = split(line)
        except InvalidMessage as exc:
            self.violations.count(str(exc), line)
            partial = peek(line[:4096])
            error = HandleError(f"the host's response can't be read: {exc}")
            if "method" in partial or not self.ops.fail(partial.value("id"), error):
                self._send_error(_NO_ID, exc.code, str(exc))
            return
        if "method" not in envelope:
            self._on_response(envelope, line)
        elif "id" in envelope:
            self._on_request(envelope)
        else:
            self._on_notification(envelope, line)

    def _on_oversize(self, line: Oversize) -> None:
        self.violations.count(f"a line of {line.size} bytes is over the limit", line.head)
        partial = peek(line.head)
        method, key = partial.members.get("method"), partial.members.get("id")
        name = method if isinstance(method, str) else "the host's message"
        text = errors.too_large(name[:80], line.size, self._dispatcher.limit)
        if "method" not in partial and self.ops.fail(key, MessageTooLarge(text)):
            return
        self._send_error(partial.id_text if _is_id(key) else _NO_ID, errors.TOO_LARGE, text)

    def _on_response(self, envelope: Envelope, line: bytes) -> None:
        if "id" not in envelope:
            self.violations.count("neither a request nor a response", line)
            self._send_error(
                _NO_ID, errors.INVALID_REQUEST, "a message must have a method, an id or both"
            )
        elif not self.ops.resolve(envelope.members["id"], envelope):
            self.violations.count("a response to an unknown request", line)

    def _on_notification(self, envelope: Envelope, line: bytes) -> None:
        if envelope.members.get("jsonrpc") != "2.0":
            self.violations.count("jsonrpc is not 2.0", line)
        elif envelope.members["method"] == "cancel":
            self._cancel(envelope)

    def _cancel(self, envelope: Envelope) -> None:
        try:
            params = envelope.value("params")
        except ValueError:
            return
        members: dict[str, object] = params if isinstance(params, dict) else {}  # pyright: ignore[reportUnknownVariableType]
        key = members.get("id")
        if _is_id(key) and (call := self.calls.cancel(key)):
            self._reject_queued(call)

    def _on_request(self, envelope: Envelope) -> None:
        key, method = envelope.members["id"], envelope.members["method"]
        if not _is_id(key):
            self._send_error(_NO_ID, errors.INVALID_REQUEST, "an id must be an integer or a string")
            return
        error = self._validate_request(envelope, method)
        if error is not None:
            self._send_error(envelope.id_text, *error)
        elif method == "initialize":
            self._initialize(envelope)
        elif self.agreement is not None:
            assert isinstance(key, int | str)
            ctx = Context(self.agreement.version, self.agreement.capabilities)
            self._call(Call(str(method), key, envelope, ctx), self.agreement)

    def _validate_request(self, envelope: Envelope, method: object) -> tuple[int, str] | None:
        if envelope.members.get("jsonrpc") != "2.0":
            return errors.INVALID_REQUEST, 'jsonrpc must be "2.0"'
        if not isinstance(method, str):
            return errors.INVALID_REQUEST, "method is not a string"
        name = method[:80].replace('"', "'")
        if method == "initialize":
            if self.agreement is None and not self._dispatcher.opening:
                return None
            return errors.OUT_OF_ORDER, 'method "initialize" called a second time'
        if self.agreement is None:
            return errors.OUT_OF_ORDER, f'method "{name}" called before initialize completed'
        needed = protocol.OPTIONAL_METHODS.get(method)
        if method not in _CALLS and needed not in self.agreement.capabilities:
            return errors.METHOD_NOT_FOUND, f'unknown method "{name}"'
        if method == "configure" and self._called:
            return errors.OUT_OF_ORDER, 'method "configure" must be the first call, and sent once'
        return None

    def _call(self, call: Call, agreement: Handshake) -> None:
        if not self.calls.add(call):
            self._send_error(call.id_text, errors.INVALID_REQUEST, "this id is already in flight")
            return
        self._called = True
        self._jobs(lambda: self._dispatcher.run(call, agreement, self.calls, self.ops))

    def _initialize(self, envelope: Envelope) -> None:
        try:
            params = envelope.value("params")
            if not isinstance(params, dict):
                raise InvalidMessage(errors.INVALID_PARAMS, "params is not an object")
            agreement = negotiate(params, self._dispatcher.capabilities)  # pyright: ignore[reportUnknownArgumentType]
        except (InvalidMessage, ValueError) as exc:
            code = exc.code if isinstance(exc, InvalidMessage) else errors.INVALID_PARAMS
            self._send_error(envelope.id_text, code, str(exc))
            return
        self._dispatcher.opening = True
        id_text = envelope.id_text
        if self._dispatcher.start is None:
            self._pending_handshake = lambda: self._complete_handshake(id_text, agreement)
        else:
            self._pending_handshake = lambda: self._jobs(lambda: self._start(id_text, agreement))

    def _start(self, id_text: str, agreement: Handshake) -> None:
        """Run the plugin's ``start`` hook on the main thread, then respond to ``initialize``."""
        failure = self._dispatcher.run_start(agreement)
        if failure:
            self._dispatcher.opening = False
            self._send_error(id_text, errors.INTERNAL_ERROR, failure)
        else:
            self._complete_handshake(id_text, agreement)

    def _complete_handshake(self, id_text: str, agreement: Handshake) -> None:
        try:
            schemas = self._dispatcher.schemas(agreement)
        except Exception as exc:  # a bad schema must not end the reader thread without a response
            show_traceback()
            self._dispatcher.opening = False
            message = f"cannot build the plugin's schema: {describe(exc)}"
            self._send_error(id_text, errors.INTERNAL_ERROR, message)
            return
        result = {
            "protocol_version": agreement.version,
            "min_protocol_version": agreement.version,
            "capabilities": self._dispatcher.capabilities,
            "name": self._dispatcher.name,
            "version": self._dispatcher.version,
            "max_message_bytes": self._dispatcher.limit,
        }
        if description := _description(self._dispatcher.module):
            result["description"] = description
        has_own_batch = callable(getattr(self._dispatcher.module, "apply_batch", None))
        if has_own_batch and protocol.RECHECK in agreement.capabilities:
            result["applies_together"] = True
        if getattr(self._dispatcher.module, "becomes_on_demand", False):
            result["becomes_on_demand"] = True
        frame = result_frame(id_text, {**result, **schemas})
        if len(frame) > agreement.peer_limit:
            message = errors.too_large("initialize result", len(frame), agreement.peer_limit)
            frame = error_frame(id_text, errors.TOO_LARGE, message)
        else:
            self._writer.limit = min(self._dispatcher.limit, agreement.peer_limit)
            self.agreement = agreement
        self._dispatcher.opening = False
        self._writer.post(frame)

    def _send_error(self, id_text: str, code: int, message: str) -> None:
        self._writer.post(error_frame(id_text, code, message))


def _description(module: Module) -> str:
    """Return the first line of the plugin's docstring, or else of its file's."""
    for owner in (module, sys.modules.get("__main__")):
        kind, text = type(owner), (owner.__doc__ or "").strip()
        # A SimpleNamespace has Python's docstring, and a dataclass without one gets its signature.
        is_standard = kind.__module__ in ("builtins", "types") and owner.__doc__ == kind.__doc__
        if text and not is_standard and not text.startswith(f"{kind.__name__}("):
            return text.splitlines()[0]
    return ""


def _is_id(key: object) -> bool:
    return isinstance(key, int | str) and not isinstance(key, bool)


class Violations:
    """A violation counter that logs only the first twenty, to keep the log bounded."""

    def __init__(self) -> None:
        self.total = 0

    def count(self, reason: str, line: bytes) -> None:
        """Record a violation. Called on the reader thread."""
        self.total += 1
        if self.total <= _MAX_LOGGED:
            excerpt = ascii(line[:_EXCERPT_BYTES])[1:]
            suffix = "; further violations are not shown" if self.total == _MAX_LOGGED else ""
            log(f"protocol violation by the host: {reason}: {excerpt}{suffix}")

"""Long-lived shells that run one script after another, and the pool that lends them out."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Callable
from contextlib import asynccontextmanager
from typing import Generic, Protocol, TypeVar

from preflight.errors import PreflightError
from preflight.interfaces.target import DEFAULT_KEEP_BYTES, ExecResult
from preflight.scripting.lines import LineReader
from preflight.targets.posix.kill import new_operation_id
from preflight.targets.posix.shell import new_token


class MarkerParser:
    """Split a byte stream into output and markers: lines that start with 0x1e and ``token``.

    ``on_output`` receives bytes as they arrive, except for a possible start of a marker.
    ``on_marker`` receives each marker's fields.
    """

    def __init__(
        self,
        token: str,
        on_output: Callable[[bytes], None],
        on_marker: Callable[[list[str]], None],
    ) -> None:
        self._token = b"\x1e" + token.encode()
        self._on_output = on_output
        self._on_marker = on_marker
        self._pending = b""

    def feed(self, chunk: bytes) -> None:
        data = self._pending + chunk if self._pending else chunk
        self._pending = b""
        while data:
            start = data.find(self._token)
            if start < 0:
                start = self._partial_token_offset(data)
            end = data.find(b"\n", start)
            if start:
                self._on_output(data[:start])
            if start == len(data):
                return
            if end < 0:
                self._pending = data[start:]
                return
            self._on_marker(data[start + len(self._token) : end].decode("ascii", "replace").split())
            data = data[end + 1 :]

    def close(self) -> None:
        """Flush an incomplete marker as output."""
        if self._pending:
            self._on_output(self._pending)
            self._pending = b""

    def _partial_token_offset(self, data: bytes) -> int:
        """Return the offset of a partial token at the end of ``data``, or its length."""
        start = data.rfind(b"\x1e", max(0, len(data) - len(self._token) + 1))
        return start if start >= 0 and self._token.startswith(data[start:]) else len(data)


class Operation:
    """The state of one script in a work shell, parsed from the markers around its output.

    ``ended`` is set when both streams end or the shell exits. ``code`` stays ``None`` if the
    outcome is unknown.
    """

    def __init__(self, token: str) -> None:
        self.token = token
        self.pid = 0
        self.on_begin: Callable[[], None] = ignore
        self.on_clock: Callable[[str], None] = ignore  # receives readings of the target's clock
        self.on_late: Callable[[], None] = ignore  # it missed its deadline, and has not started
        self.code: int | None = None
        self.is_output_held = False  # by a process that the script has left running
        self.has_printf = False
        self.started = asyncio.Event()
        self.ended = asyncio.Event()
        self.wants_data = asyncio.Event()  # also set when it has ended
        self.err_ended = False
        self._code: int | None = None

    @property
    def out_ended(self) -> bool:
        return self._code is not None

    def end(self) -> None:
        """Wake all waiters, because the script has finished or its shell has exited."""
        self.started.set()
        self.wants_data.set()
        self.ended.set()

    def on_stdout_marker(self, fields: list[str]) -> None:
        match fields:
            case ["S", *clock]:
                self.on_clock("".join(clock))
                self.on_begin()
            case ["W", pid, *flags] if pid.isdigit():
                self.pid, self._code, self.has_printf = int(pid), 0, "B" in flags
                self.started.set()
            case ["L", clock]:
                self.on_clock(clock)
                self.on_late()
            case ["P", pid, *clock] if pid.isdigit():
                self.on_clock("".join(clock))
                self.pid = int(pid)
                self.started.set()
            case ["R"]:
                self.wants_data.set()
            case ["E", code, *flags] if code.isdigit():
                self.is_output_held = "H" in flags
                self._code = int(code)
            case _:
                pass
        self._check_ended()

    def on_stderr_marker(self, _fields: list[str]) -> None:
        self.err_ended = True
        self._check_ended()

    def _check_ended(self) -> None:
        if self._code is not None and self.err_ended:
            self.code = self._code
            self.end()


class Follower:
    """A short script that a work shell runs right after an operation, if that succeeds."""

    def __init__(self, script: str) -> None:
        self.script = script
        self.op = new_operation_id()
        self.operation = operation = Operation(new_token())
        self._out = LineReader("out", None, DEFAULT_KEEP_BYTES)
        self._err = LineReader("err", None, DEFAULT_KEEP_BYTES)
        self.stdout = MarkerParser(operation.token, self._out.feed, operation.on_stdout_marker)
        self.stderr = MarkerParser(operation.token, self._err.feed, operation.on_stderr_marker)

    @property
    def result(self) -> ExecResult | None:
        """Its result, if it has succeeded and all of its output is kept."""
        if self.operation.code != 0 or self._out.truncated or self._err.truncated:
            return None
        return ExecResult(stdout=self._out.captured, stderr=self._err.captured)


def ignore(*_args: object) -> None:
    """Do nothing; the callback for output and events that are not needed."""


class WorkShell:
    """Route a shell's output to its current operation. The transport owns the process."""

    def __init__(self) -> None:
        self.usable = True
        """False once the shell has exited, or something has written to it between operations."""
        self._exited = False
        self._operation: Operation | None = None
        self._follower: Follower | None = None
        self._out: MarkerParser | None = None
        self._err: MarkerParser | None = None

    def begin(
        self,
        on_stdout: Callable[[bytes], None] = ignore,
        on_stderr: Callable[[bytes], None] = ignore,
        token: str = "",
        follower: Follower | None = None,
    ) -> Operation:
        """Return an operation that receives all output until it ends. A follower gets the rest."""
        operation = self._operation = Operation(token or new_token())
        self._follower = follower

        def route_stdout(data: bytes) -> None:
            (follower.stdout.feed if follower and operation.out_ended else on_stdout)(data)

        def route_stderr(data: bytes) -> None:
            (follower.stderr.feed if follower and operation.err_ended else on_stderr)(data)

        self._out = MarkerParser(operation.token, route_stdout, operation.on_stdout_marker)
        self._err = MarkerParser(operation.token, route_stderr, operation.on_stderr_marker)
        if self._exited:
            operation.end()
        return operation

    def detach(self) -> None:
        """Stop routing output. A shell whose operation has not ended cannot be reused."""
        if self._operation is not None and not self._operation.ended.is_set():
            self.usable = False
        self._operation = self._follower = self._out = self._err = None

    def feed_stdout(self, data: bytes) -> None:
        """Process the next chunk of stdout."""
        if self._out is None:
            self.usable = False
        else:
            self._out.feed(data)

    def feed_stderr(self, data: bytes) -> None:
        """Process the next chunk of stderr."""
        if self._err is None:
            self.usable = False
        else:
            self._err.feed(data)

    def on_exit(self) -> None:
        self.usable, self._exited = False, True
        for parser in filter(None, (self._out, self._err)):
            parser.close()
        if self._operation is not None:
            self._operation.end()
        if self._follower is not None:
            self._follower.operation.end()


class PooledShell(Protocol):
    """A shell that starts on demand, and restarts after it has exited."""

    async def start(self) -> None:
        """Start the shell unless it is running."""
        ...


S = TypeVar("S", bound=PooledShell)


class ShellPool(Generic[S]):
    """The shells of one account. The pool grows up to ``limit`` while all of them are busy."""

    def __init__(self, create: Callable[[], S], limit: int) -> None:
        self.first = create()
        self.shells = [self.first]
        self._create = create
        self._limit = limit
        self._idle: asyncio.LifoQueue[S] = asyncio.LifoQueue()
        self._idle.put_nowait(self.first)

    @asynccontextmanager
    async def borrow(self) -> AsyncGenerator[S]:
        """Lend a shell for the duration of the block."""
        shell = await self._grow() or await self._idle.get()
        try:
            yield shell
        finally:
            self._idle.put_nowait(shell)

    async def _grow(self) -> S | None:
        if not self._idle.empty() or len(self.shells) >= self._limit:
            return None
        shell = self._create()
        self.shells.append(shell)
        try:
            await shell.start()
        except BaseException as exc:
            self.shells.remove(shell)
            if not isinstance(exc, PreflightError):
                raise
            self._limit = len(self.shells)  # the target allows no more
            return None
        return shell

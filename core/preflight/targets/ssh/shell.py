"""Remote shells: a work shell runs scripts, and a control shell beside it kills them.

Each target keeps one connection for the whole run, with these two shells; see
docs/internals/adr/0006. A login shell that times out is killed. For root, that needs OpenSSH 9.8 on
the target.

The state is kept in four places:

- :class:`_Work` holds what lasts as long as one process of the work shell. A new process replaces
  the whole object. :class:`_WorkState` says whether that is needed.
- :class:`_Request` holds one command, from its sending to its :class:`_Outcome`.
- ``RemoteShell._leftover`` is what may still occupy the work shell between two commands.
- :class:`_ControlState` says how far the control shell has started.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Generator, Mapping
from contextlib import AsyncExitStack, contextmanager, nullcontext, suppress
from enum import Enum, auto
from functools import partial

import msgspec

from preflight.control import current_kill_event
from preflight.errors import CommandLostError, PreflightError, TargetError, TargetUnreachable
from preflight.events.masking.excerpts import excerpt
from preflight.interfaces.target import (
    UNCONFIRMED,
    UNWANTED_S,
    Become,
    ConnectionProcess,
    ExecResult,
    KillReport,
    NextChecks,
    OnKill,
)
from preflight.scripting.posix import find_operation
from preflight.system.cancellation import (
    run_shielded,
    unwrap_exception_group,
    wait_at_most,
    wait_unless,
)
from preflight.system.processes import KILL_S, TERM_S
from preflight.targets.posix.background import SHARE_OUTPUT
from preflight.targets.posix.kill import (
    MISSED_BEATS,
    KillResult,
    control_program,
    kill_with_grace,
    new_operation_id,
    strongest_signal,
)
from preflight.targets.posix.lease import Lease, TargetClock
from preflight.targets.posix.shell import (
    MAX_SCRIPT_BYTES,
    boot_text,
    cleanup_text,
    new_token,
    operation_text,
    start_text,
)
from preflight.targets.posix.sudo import SudoAuthLock
from preflight.targets.posix.work_shell import Follower, MarkerParser, Operation, WorkShell, ignore
from preflight.targets.ssh.connection import RESTORE_LOCALE, Channel, Connection, ConnectionPool
from preflight.targets.ssh.streams import ShellFeeder

_OPEN_S = 20.0  # for slow login files
_CONTROL_READY_S = 5.0  # after the work shell is ready
_REGISTER_S = 0.1  # shorter operations are found as children of the work shell
_REGISTER_SHORT_S = 1.0  # our own scripts normally end by themselves, even on a busy target
_START_S = 2.0  # for the pid of an operation that was just sent
_KILL_REPLY_S = TERM_S + KILL_S + 0.5
_FALLBACK_S = 4.0  # to open a second connection for a kill, and again for its reply
_FALLBACK_CLOSE_S = 6.0  # to close that connection and its ProxyCommand
_INQUIRY_S = 5.0  # to reconnect and look for an interrupted operation
_REUSE_S = 0.5  # for the work shell to notice that its operation was killed
_DISCARD_S = 2.0  # for a script to notice that its data has ended early, and to clean up
_STOP_S = _START_S + _KILL_REPLY_S + 2 * _FALLBACK_S + _FALLBACK_CLOSE_S + _REUSE_S + 1
_QUOTED_OUTPUT_CHARS = 2000

MAX_LOGIN_OUTPUT_BYTES = 1024 * 1024
SUDO_SHELL = f"{RESTORE_LOCALE}; exec /bin/sh"
"""What sudo runs: a shell that reads its commands from stdin."""


class Command(msgspec.Struct, frozen=True):
    """A script and its input. ``stdin_file`` and ``script_file`` are paths on the target."""

    script: str
    env: Mapping[str, str] | None = None
    stdin: bytes = b""
    stdin_file: str = ""
    script_file: str = ""
    short: bool = False
    codes_after_data: tuple[int, ...] = ()  # see operation_text


class _Work(msgspec.Struct, frozen=True):
    """One process of the work shell. The defaults stand for a shell that has never started."""

    shell: WorkShell = msgspec.field(default_factory=WorkShell)
    channel: Channel = msgspec.field(default_factory=partial(Channel, ignore))
    connection: Connection | None = None
    pid: int = 0
    has_printf: bool = False
    stored: dict[bytes, bytes] = msgspec.field(default_factory=dict[bytes, bytes])
    """The parts of scripts that the process keeps, so that each is sent once."""

    def detach(self, operation: Operation) -> None:
        """Stop reading the output of ``operation``. If it has not ended, give up the shell."""
        self.shell.detach()
        if not operation.ended.is_set():
            self.close()

    def close(self) -> None:
        self.shell.usable = False
        self.channel.close()


class _WorkState(Enum):
    DOWN = auto()  # never started, exited, disconnected, or a background process has its output
    OUTDATED = auto()  # it runs under sudo, and the accounts may have changed since it started
    READY = auto()


class _Outcome(Enum):
    """What became of a command whose operation has ended."""

    EXITED = auto()  # its exit code has arrived
    INCOMPLETE = auto()  # the shell was lost before all data was sent, so it replaced nothing
    UNKNOWN = auto()  # the shell was lost: it may have run, be running, or still be on its way


class _Request(msgspec.Struct, frozen=True, kw_only=True):
    """A command that has been sent, with everything that is needed to await or stop it."""

    command: Command
    op: str
    operation: Operation
    lease: Lease
    feeder: ShellFeeder | None
    follower: Follower | None
    on_kill: OnKill | None

    @property
    def lacks_data(self) -> bool:
        return self.feeder is not None and self.feeder.is_midway

    @property
    def outcome(self) -> _Outcome:
        if self.operation.code is not None:
            return _Outcome.EXITED
        return _Outcome.INCOMPLETE if self.lacks_data else _Outcome.UNKNOWN

    async def wait_until_it_cannot_start(self) -> None:
        """Outwait whatever a lost connection may still deliver."""
        if not self.operation.pid:  # the script may still be on its way
            await self.lease.wait_until_expired()
        if self.feeder and self.feeder.is_complete:  # and so may its last bytes
            await self.feeder.lease.wait_until_expired()


class _Cleanup(msgspec.Struct, frozen=True):
    """A clean-up command that has been sent. Unlike a follower, it is never killed."""

    operation: Operation


class _ControlState(Enum):
    STARTING = auto()  # requests are queued, and a disconnect kills nothing
    READY = auto()
    NO_PROC = auto()  # the program has exited, because it cannot find processes without /proc


class RemoteShell:
    """A work shell and its control shell. Runs one command at a time and never retries one."""

    def __init__(
        self,
        connections: ConnectionPool,
        become: Become | None,
        sudo: SudoAuthLock,
        heartbeat_s: float,
    ) -> None:
        self.become = become
        self.notice = ""
        """A limitation of the control shell that the operator should know about."""
        self.temporary_paths: set[str] = set()
        """Paths that the work shell removes when it exits, as it does on a disconnect."""
        self.clock = TargetClock()
        self._connections = connections
        self._sudo = sudo
        self._generation = sudo.generation
        self._heartbeat_s = heartbeat_s
        self._lock = asyncio.Lock()
        self._work = _Work()
        self._control: ControlShell | None = None
        self._leftover: Follower | _Cleanup | None = None
        self._sent_paths = False

    @property
    def pid(self) -> int:
        """The process id of the work shell, or 0 if it has never started."""
        return self._work.pid

    @property
    def has_printf(self) -> bool:
        """Whether ``printf`` is built in, so that other accounts cannot see its arguments."""
        return self._work.has_printf

    async def open(self, script: str = "") -> str:
        """Open both shells, and return the output of ``script``."""
        await self._drop_control()
        become = self.become
        untried_password = become and become.password and become not in self._sudo.accepted
        try:
            with unwrap_exception_group():
                async with asyncio.TaskGroup() as group:
                    output = group.create_task(self._open_work(script))
                    if untried_password:
                        await output
                    group.create_task(self._open_control())
            if self._control is not None and await self._control.wait_ready():
                self._control.send(f"W {self.pid}")
                return output.result()
        except BaseException:
            self._work.close()
            await self._drop_control()
            raise
        if self._control is not None and self._control.state is _ControlState.NO_PROC:
            self.notice = "no /proc on the target: cancelled commands can't be found or killed"
        else:
            self.notice = "no control shell on the target: commands may outlive a lost connection"
        await self._drop_control()
        return output.result()

    async def start(self) -> None:
        """Open the shells unless they are running."""
        async with self._lock:
            await self._ensure_open()

    async def start_with(self, script: str) -> str:
        """Open the shells for the first time, and return the output of ``script``."""
        async with self._lock:
            self._generation = self._sudo.generation
            with suppress(TargetUnreachable):  # this may only discover a disconnect
                return await self.open(script)
            return await self.open(script)

    async def connection_process(self) -> ConnectionProcess | None:
        """Return the process of the control shell, which is replaced if it has ended."""
        control = self._control
        if control is not None and not (self._connections.is_open and control.is_alive):
            async with self._lock:
                await self._ensure_open()
                if self._control is control and not control.is_alive:
                    await self._replace_control()
        return self._control.process if self._control is not None else None

    async def run(
        self,
        command: Command,
        on_stdout: Callable[[bytes], None],
        on_stderr: Callable[[bytes], None],
        on_kill: OnKill | None = None,
        feeder: ShellFeeder | None = None,
        next_checks: NextChecks | None = None,
    ) -> int:
        """Run a command and return its exit code. ``feeder`` sends the data that it asks for.

        If it succeeds, the shell goes on with the ``next_checks``.

        Raises :class:`TargetUnreachable` if it was not sent, and :class:`TargetError` with
        ``UNKNOWN_OUTCOME`` if the shell or the connection was lost afterwards. By then, the command
        can no longer start.
        """
        async with self._lock:
            await self._ensure_open()
            request = self._send_request(
                command, on_stdout, on_stderr, on_kill, feeder, _follower_for(next_checks)
            )
            await self._wait_for_end(request, next_checks)
            if request.outcome is _Outcome.INCOMPLETE:
                raise self._transfer_error()
            if request.outcome is _Outcome.UNKNOWN and self._connections.is_open:
                await self._stop(request.op, request.operation, on_kill)
        operation = request.operation
        if operation.code is None:  # the inquiry takes seconds, and needs no work shell
            raise await self._lost_command_error(request)
        return operation.code

    async def run_cleanup(self, command: Command, *, within_s: float) -> Operation | None:
        """Run a clean-up command, and return its operation if it could be sent in time.

        It has no lease, because it is wanted however late it arrives. After a timeout or a forced
        kill, it keeps running and the next command waits for it.
        """
        sent = None
        with suppress(TimeoutError):
            async with asyncio.timeout(within_s), self._lock:
                await self._ensure_open(may_be_outdated=True)
                sent = self._send(new_operation_id(), command, ignore, ignore)
                self._leftover = _Cleanup(sent)
                await wait_unless(current_kill_event(), sent.ended.wait())
        return sent

    def close(self) -> asyncio.Event | None:
        """Let both shells exit. Returns the event of :meth:`ControlShell.close`, if any.

        A follower that is still running is killed, because no task will ever ask for its answer.
        """
        follower, control = self._leftover, self._control
        if control and isinstance(follower, Follower) and not follower.operation.ended.is_set():
            control.request_kill(follower.op, follower.operation.pid, round(TERM_S * 100))
        self._work.close()
        return control.close() if control is not None else None

    def _send_request(
        self,
        command: Command,
        on_stdout: Callable[[bytes], None],
        on_stderr: Callable[[bytes], None],
        on_kill: OnKill | None,
        feeder: ShellFeeder | None,
        follower: Follower | None,
    ) -> _Request:
        """Send a command with a lease, which is renewed whenever the command arrives too late."""
        op, lease = new_operation_id(), Lease(self.clock)
        operation = self._send(op, command, on_stdout, on_stderr, lease.deadline, follower)

        def renew() -> None:
            lease.renew()
            self._work.channel.write(start_text(operation.token, lease.deadline))

        operation.on_clock = self.clock.update
        operation.on_late = renew
        return _Request(
            command=command,
            op=op,
            operation=operation,
            lease=lease,
            feeder=feeder,
            follower=follower,
            on_kill=on_kill,
        )

    def _send(
        self,
        op: str,
        command: Command,
        on_stdout: Callable[[bytes], None],
        on_stderr: Callable[[bytes], None],
        deadline: str = "",
        follower: Follower | None = None,
    ) -> Operation:
        token, text, stored = new_token(), b"", self._work.stored
        if self._sent_paths or self.temporary_paths:
            text = cleanup_text(self.temporary_paths)
        fields = msgspec.structs.asdict(command)
        own = operation_text(
            token, op, stored=stored, deadline=deadline, has_follower=bool(follower), **fields
        )
        if follower is not None:
            names = follower.operation.token, follower.op
            text += operation_text(
                *names, follower.script, short=True, stored=stored, is_follower=True
            )
        self._sent_paths = bool(self.temporary_paths)
        operation = self._work.shell.begin(on_stdout, on_stderr, token, follower)
        self._work.channel.write(text + own)
        return operation

    async def _wait_for_end(self, request: _Request, next_checks: NextChecks | None) -> None:
        """Send a request's data and wait for its end, while the control shell knows of it."""
        work, control, operation = self._work, self._control, request.operation
        delay_s = _REGISTER_SHORT_S if request.command.short else _REGISTER_S
        with control.tracking(request.op, operation, delay_s) if control else nullcontext():
            try:
                if request.feeder and work.connection:
                    await request.feeder.run(operation, work.channel, work.connection)
                await operation.ended.wait()
            except (asyncio.CancelledError, PreflightError):
                await self._abandon(request)
                raise
            finally:
                self._release(request, next_checks)

    async def _abandon(self, request: _Request) -> None:
        """End a request that was cancelled, or whose upload has failed."""
        request.operation.on_late = ignore  # without a new lease, a late command never starts
        if request.lacks_data:
            await run_shielded(self._end_data(request.operation), within_s=_STOP_S)
        else:
            await self._stop(request.op, request.operation, request.on_kill)

    async def _end_data(self, operation: Operation) -> None:
        """Stop a script that still lacks data. It cannot do its work, so it needs no kill."""
        self._work.channel.write_eof()
        with suppress(TimeoutError):
            async with asyncio.timeout(_DISCARD_S):
                await wait_unless(current_kill_event(), operation.ended.wait())

    def _release(self, request: _Request, next_checks: NextChecks | None) -> None:
        """Leave the work shell to the request's follower, or to the next command."""
        code = request.operation.code
        if request.operation.is_output_held:
            self._retire_work()
        elif next_checks and request.follower and code == 0:
            self._leftover = request.follower
            next_checks.fetch = partial(self._answer_of, request.follower)
        else:
            self._work.detach(request.operation)
        if request.feeder and code not in request.command.codes_after_data:
            self._work.close()  # the shell exits, since data may be left in its input

    def _retire_work(self) -> None:
        """Leave the shell's output to a background process, which must not reach later commands."""
        self._work.shell.detach()
        self._work.shell.usable = False
        if not self.temporary_paths:  # the shell's exit would remove those of a running upload
            self._work.close()

    def _transfer_error(self) -> TargetUnreachable:
        connection = self._work.connection
        if connection and not connection.is_open:
            return connection.lost_error()
        return TargetUnreachable("the transfer was aborted")

    async def _lost_command_error(self, request: _Request) -> CommandLostError:
        """Wait until a lost command can no longer start, and find out whether it still runs."""
        with _unconfirmed_if_cancelled(request.op, request.operation.pid, request.on_kill):
            await request.wait_until_it_cannot_start()
            status = await self._describe_interrupted(request.op)
        message = f"the connection was lost while the task ran: {status}"
        return CommandLostError(f"{message}. Only a retry or an apply runs it again", request.op)

    async def _answer_of(self, follower: Follower) -> ExecResult | None:
        async with self._lock:
            if isinstance(self._leftover, Follower):
                await self._end_follower(self._leftover, None)
        return follower.result

    async def _end_leftover(self) -> None:
        """Wait until the work shell is free, or give it up."""
        match self._leftover:
            case Follower() as follower:
                await self._end_follower(follower, UNWANTED_S)
            case _Cleanup(operation):
                await wait_at_most(_OPEN_S, operation.ended)
                self._work.detach(operation)
                self._leftover = None  # only now: after a cancel, the next command waits again
            case None:
                pass

    async def _end_follower(self, follower: Follower, within_s: float | None) -> None:
        """Wait for the end of a follower. Stop it after a timeout or a cancel."""
        self._leftover = None
        try:
            await wait_at_most(within_s, follower.operation.ended)
        finally:
            try:
                if not follower.operation.ended.is_set():
                    await self._stop(follower.op, follower.operation, None)
            finally:
                self._work.detach(follower.operation)

    @property
    def _work_state(self) -> _WorkState:
        if not (self.pid and self._connections.is_open and self._work.shell.usable):
            return _WorkState.DOWN
        if self.become and self._generation != self._sudo.generation:
            return _WorkState.OUTDATED
        return _WorkState.READY

    async def _ensure_open(self, *, may_be_outdated: bool = False) -> None:
        """Make the work shell ready for a command. The caller holds the lock."""
        await self._end_leftover()
        generation = self._sudo.generation  # it may advance again while a shell starts
        if self.become and self._work_state is _WorkState.OUTDATED:
            if may_be_outdated:
                return
            await self._sudo.try_again(self.become, self._replace_work)
        if self._work_state is _WorkState.DOWN:
            try:
                await self._reopen()
            except TargetUnreachable:  # the first attempt may only have discovered the disconnect
                await self._reopen()
        self._generation = generation

    async def _replace_work(self) -> None:
        """Start a new work shell, and only then let the old one exit."""
        old_channel = self._work.channel
        await self._open_work("")
        if self._control is not None:
            self._control.send(f"W {self.pid}")
        if not self.temporary_paths:  # its exit would remove those of a running upload
            old_channel.write_eof()  # the server closes it once no daemon writes to it

    async def _reopen(self) -> None:
        # The old channel stays open: closing it would send SIGPIPE to a daemon that writes to it.
        self._work.shell.usable = False
        if self._connections.is_open and self._control is not None and self._control.usable:
            await self._open_work("")
            self._control.send(f"W {self.pid}")
        else:
            await self.open()

    async def _open_work(self, script: str) -> str:
        return await self._connections.with_free_channel(partial(self._boot, script))

    async def _boot(self, script: str, connection: Connection) -> str:
        shell, output = WorkShell(), bytearray()

        def collect(data: bytes) -> None:
            if len(output) < MAX_LOGIN_OUTPUT_BYTES:
                output.extend(data)

        boot = shell.begin(collect, collect)
        boot.on_begin = output.clear  # drop what the login files printed
        boot.on_clock = self.clock.update
        channel = await _open_shell(connection, self.become, boot_text(boot.token, script), shell)
        limit_s = connection.endpoint.step_timeout(_OPEN_S)
        try:
            await wait_at_most(limit_s, boot.ended)
        finally:
            shell.detach()
            if boot.code is None:
                await channel.kill()
        text = output.decode("utf-8", "replace")
        if boot.code is not None:
            self._work = _Work(shell, channel, connection, boot.pid, boot.has_printf)
            return text
        if not connection.is_open:
            raise connection.lost_error()
        text = excerpt(text, _QUOTED_OUTPUT_CHARS).strip()
        if "syntax error" in text.lower():  # the start of our script is missing
            text += "; does a login file such as ~/.bashrc read its input?"
        if boot.ended.is_set():
            raise TargetError(
                f"the login shell did not start /bin/sh: {text or 'it exited without a message'}"
            )
        raise TargetUnreachable(
            f"no response from /bin/sh within {limit_s:g} s: the machine is busy, a login file "
            "such as ~/.bashrc is slow, or the account has no POSIX login shell"
            + (f"; its shell printed: {text}" if text else "")
        )

    async def _open_control(self) -> None:
        async def open_on(connection: Connection) -> None:
            self._control = await ControlShell.open(connection, self.become, self._heartbeat_s)
            if connection is not main:
                self.notice = (
                    "the server allows only one channel (MaxSessions): a second connection is "
                    "used to cancel commands"
                )

        with suppress(PreflightError):  # commands can run without it
            main = await self._connections.main()
            await self._connections.with_free_channel(open_on)

    async def _replace_control(self) -> None:
        await self._drop_control()
        await self._open_control()
        if self._control is not None and await self._control.wait_ready():
            self._control.send(f"W {self.pid}")

    async def _drop_control(self) -> None:
        control, self._control = self._control, None
        if control is not None:
            await control.discard()

    async def _stop(self, op: str, operation: Operation, on_kill: OnKill | None) -> None:
        """Kill an operation and report how it ended. A cancel does not interrupt this."""
        await run_shielded(self._kill_and_report(op, operation, on_kill), within_s=_STOP_S)

    async def _kill_and_report(self, op: str, operation: Operation, on_kill: OnKill | None) -> None:
        start = time.monotonic()
        await wait_at_most(_START_S, operation.started)
        result: KillResult | None = None
        if operation.code is None:
            result = await self._kill(op, operation.pid)
            await wait_at_most(_REUSE_S, operation.ended)
        if result is not None and result.how != "none":
            how = result.how
        elif operation.code is not None:
            how = "exited"
        else:
            how = UNCONFIRMED if result is None else "no process found"
        if on_kill is not None:
            elapsed_ms = round((time.monotonic() - start) * 1000, 1)
            survivors = result.survivors if result is not None else []
            on_kill(
                KillReport(
                    op="exec",
                    pid=operation.pid,
                    how=how,
                    elapsed_ms=elapsed_ms,
                    survivors=survivors,
                    operation_id=op,
                )
            )

    async def _kill(self, op: str, pid: int) -> KillResult | None:
        """Kill through the control shell, or through a new connection if it does not reply."""
        result = None
        if self._control is not None and self._connections.is_open:
            result = await self._control.kill(op, pid, within_s=_KILL_REPLY_S)
        connection = None if result else await self._connections.open_separate(within_s=_FALLBACK_S)
        if connection is None:
            return result
        async with AsyncExitStack() as stack:
            stack.push_async_callback(connection.close)
            with suppress(PreflightError, TimeoutError):
                async with asyncio.timeout(_FALLBACK_S):
                    control = await ControlShell.open(connection, self.become, self._heartbeat_s)
                    stack.push_async_callback(control.discard)
                    result = await control.kill(op, pid, within_s=_FALLBACK_S)
        # An empty result is inconclusive if the command may still be in transit.
        return result if result and (pid or result.how != "none") else None

    async def _describe_interrupted(self, op: str) -> str:
        """Reconnect, and describe whether an interrupted operation is still running."""
        fields: list[bytes] = []
        if not self._connections.is_open and self.become is None:  # sudo's processes are hidden
            command = f"exec /bin/sh -c '{find_operation(op)}'"
            fields = (await self._connections.try_command(command, within_s=_INQUIRY_S)).split()
        outcome = "it may or may not have finished; if not, any daemon that it started ends with it"
        if b"searched" not in fields:
            return outcome
        if pids := [field.decode() for field in fields if field.isdigit()]:
            return f"it may still be running on the target (pid {', '.join(pids)})"
        return f"it is no longer running on the target; {outcome}"


class ControlShell:
    """The client of :func:`control_program`. Requests are queued until the program is ready."""

    def __init__(self, heartbeat_s: float, ready_s: float) -> None:
        self.state = _ControlState.STARTING
        self.process: ConnectionProcess | None = None
        self._beat_at = time.time()  # the monotonic clock stops while a laptop sleeps
        self._has_missed_beats = False
        self._ready_s = ready_s
        self._heartbeat_s = heartbeat_s
        self._token = new_token()
        self._channel = Channel(ignore)
        self._started = asyncio.Event()
        self._queued: list[str] = []
        self._replies: dict[str, list[KillResult]] = {}
        self._replied = asyncio.Event()
        self._unregistered: dict[str, asyncio.TimerHandle] = {}
        self._heartbeat: asyncio.TimerHandle | None = None
        self.feed_stdout = MarkerParser(self._token, ignore, self._on_marker).feed
        self.feed_stderr = ignore

    @classmethod
    async def open(
        cls, connection: Connection, become: Become | None, heartbeat_s: float
    ) -> ControlShell:
        """Start a control shell, without waiting until it is ready."""
        shell = cls(heartbeat_s, connection.endpoint.step_timeout(_CONTROL_READY_S))
        program = control_program(shell._token, heartbeat_s=heartbeat_s).encode()
        shell._channel = await _open_shell(connection, become, program, shell)
        shell._schedule_heartbeat()  # the program's start counts as the first one
        return shell

    @property
    def usable(self) -> bool:
        """Whether the shell can serve requests."""
        return self.state is not _ControlState.NO_PROC and not self._channel.closed.is_set()

    @property
    def is_alive(self) -> bool:
        """Whether it is usable, and has not given up on a controller that was suspended."""
        return self.usable and not (self._has_missed_beats or self._is_beat_overdue())

    def _is_beat_overdue(self) -> bool:
        return time.time() - self._beat_at > (MISSED_BEATS - 1) * self._heartbeat_s

    async def wait_ready(self) -> bool:
        """Return whether the shell became ready. Until then, a disconnect kills nothing."""
        await wait_at_most(self._ready_s, self._started)
        return self.state is _ControlState.READY and self.usable

    def send(self, request: str) -> None:
        """Send one request line."""
        if self.state is _ControlState.READY:
            self._channel.write(f"{request}\n".encode("ascii"))
        else:
            self._queued.append(request)

    @contextmanager
    def tracking(self, op: str, operation: Operation, delay_s: float) -> Generator[None]:
        """Register the operation once it has run for ``delay_s``, and unregister it afterwards."""
        self._register_later(op, operation, delay_s)
        try:
            yield
        finally:
            if timer := self._unregistered.pop(op, None):
                timer.cancel()
            else:
                self.send(f"E {op}")

    def _register_later(self, op: str, operation: Operation, delay_s: float) -> None:
        loop = asyncio.get_running_loop()
        self._unregistered[op] = loop.call_later(delay_s, self._register, op, operation)

    def _register(self, op: str, operation: Operation) -> None:
        if operation.pid:
            del self._unregistered[op]
            self.send(f"R {op} {operation.pid}")
        else:
            self._register_later(op, operation, _REGISTER_S)

    def request_kill(self, op: str, leader: int, grace: int) -> None:
        """Start a kill, which goes on even if this shell is closed. ``grace`` is in 1/100 s."""
        self.send(f"K {op} {leader if leader > 1 else '-'} {grace}")

    async def kill(self, op: str, leader: int, *, within_s: float) -> KillResult | None:
        """Kill an operation's processes, or return ``None`` if there is no reply in time."""
        replies = self._replies[op] = list[KillResult]()
        requests = 0

        async def request(grace: int) -> None:
            nonlocal requests
            requests += 1
            self.request_kill(op, leader, grace)
            while len(replies) < requests and self.usable:
                self._replied.clear()
                await self._replied.wait()

        with suppress(TimeoutError):
            async with asyncio.timeout(within_s):
                await kill_with_grace(request)
        del self._replies[op]
        if not replies or len(replies) < requests:
            return None
        return KillResult(strongest_signal(replies[-1].how, replies[0].how), replies[-1].survivors)

    def close(self) -> asyncio.Event:
        """Make the shell exit without killing anything.

        Wait for the returned event before disconnecting, or the server may drop the request.
        """
        self.send("Q")
        self._channel.close()
        return self._channel.closed

    async def discard(self) -> None:
        """Close the shell, or kill it if it never became ready."""
        if self.state is _ControlState.READY:
            self.close()
        else:
            await self._channel.kill()

    def on_exit(self) -> None:
        """Stop the heartbeat and wake all waiters."""
        if self._heartbeat is not None:
            self._heartbeat.cancel()
        self._started.set()
        self._replied.set()

    def _send_heartbeat(self) -> None:
        if self.usable:
            self.send("H")
            self._schedule_heartbeat()

    def _schedule_heartbeat(self) -> None:
        self._has_missed_beats |= self._is_beat_overdue()
        self._beat_at = time.time()
        self._heartbeat = asyncio.get_running_loop().call_later(
            self._heartbeat_s, self._send_heartbeat
        )

    def _on_marker(self, fields: list[str]) -> None:
        match fields:
            case ["C", *pid]:
                if "".join(pid).isdigit():
                    self.process = ConnectionProcess(int(pid[0]), self._token)
                self.state = _ControlState.READY
                if self._queued:
                    self.send("\n".join(self._queued))
                    self._queued.clear()
                self._started.set()
            case ["N"]:
                self.state = _ControlState.NO_PROC
                self._started.set()
            case ["D", op, *report] if op in self._replies:
                self._replies[op].append(KillResult.parse(report))
                self._replied.set()
            case _:
                pass


def _follower_for(checks: NextChecks | None) -> Follower | None:
    """Leave a script that a shell cannot take in one piece to its own turn."""
    script = checks.query if checks and isinstance(checks.query, str) else ""
    size = len(script.encode(errors="replace"))
    return Follower(script) if 0 < size <= MAX_SCRIPT_BYTES and "\0" not in script else None


@contextmanager
def _unconfirmed_if_cancelled(op: str, pid: int, on_kill: OnKill | None) -> Generator[None]:
    """Report a cancel as unconfirmed, while the fate of a lost operation is still open."""
    try:
        yield
    except asyncio.CancelledError:
        if on_kill is not None:
            on_kill(KillReport(op="exec", pid=pid, how=UNCONFIRMED, elapsed_ms=0, operation_id=op))
        raise


async def _open_shell(
    connection: Connection, become: Become | None, program: bytes, shell: WorkShell | ControlShell
) -> Channel:
    """Start ``/bin/sh``, through sudo if needed, and send it ``program``."""
    channel = Channel(shell.feed_stdout, shell.feed_stderr, shell.on_exit)
    if become is None:
        await channel.open(connection, "exec /bin/sh", partial(channel.write, program))
    else:
        shares_output = isinstance(shell, WorkShell) and become.user != "root"
        before = SHARE_OUTPUT if shares_output else ""
        await channel.open_with_sudo(connection, become, SUDO_SHELL, before)
        channel.write(program)
    return channel

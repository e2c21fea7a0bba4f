"""Remote shells: a work shell runs scripts, and a control shell beside it kills them.

Each target keeps one connection for the whole run, with these two shells; see
docs/internals/adr/0006. A login shell that times out is killed. For root, that needs OpenSSH 9.8 on
the target.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Generator, Mapping
from contextlib import AsyncExitStack, contextmanager, nullcontext, suppress
from functools import partial

import msgspec

from preflight.control import current_kill_event
from preflight.errors import CommandLostError, PreflightError, TargetError, TargetUnreachable
from preflight.events.masking.excerpts import excerpt
from preflight.interfaces.target import (
    UNCONFIRMED,
    UNWANTED_S,
    Become,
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
from preflight.targets.posix.kill import (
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
from preflight.targets.ssh.connection import Channel, Connection, ConnectionPool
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
_MAX_LOGIN_OUTPUT_BYTES = 1024 * 1024
_QUOTED_OUTPUT_CHARS = 2000


class Command(msgspec.Struct, frozen=True):
    """A script and its input. ``stdin_file`` and ``script_file`` are paths on the target."""

    script: str
    env: Mapping[str, str] | None = None
    stdin: bytes = b""
    stdin_file: str = ""
    script_file: str = ""
    short: bool = False
    codes_after_data: tuple[int, ...] = ()  # see operation_text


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
        self.pid = 0
        self.has_printf = False
        """Whether ``printf`` is built in, so that other accounts cannot see its arguments."""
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
        self._work = WorkShell()
        self._channel = Channel(ignore)
        self._connection: Connection | None = None  # that of the channel
        self._control: ControlShell | None = None
        self._cleanup: Operation | None = None
        self._follower: Follower | None = None  # it may still be running
        self._sent_paths = False
        self._stored: dict[bytes, bytes] = {}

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
            self._close_work()
            await self._drop_control()
            raise
        if self._control is not None and not self._control.has_proc:
            self.notice = "no /proc on the target: cancelled commands can't be found or killed"
        else:
            self.notice = "no control shell on the target: commands may outlive a lost connection"
        await self._drop_control()
        return output.result()

    async def start(self) -> None:
        """Open the shells unless they are running."""
        async with self._lock:
            await self._ensure_open()

    async def run(
        self,
        command: Command,
        on_stdout: Callable[[bytes], None],
        on_stderr: Callable[[bytes], None],
        on_kill: OnKill | None = None,
        on_children_killed: Callable[[], None] | None = None,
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
            op, lease = new_operation_id(), Lease(self.clock)
            follower = _follower_for(next_checks)
            operation = self._send(op, command, on_stdout, on_stderr, lease.deadline, follower)
            operation.on_clock = self.clock.update
            operation.on_late = partial(self._renew, operation, lease)
            delay_s = _REGISTER_SHORT_S if command.short else _REGISTER_S
            with self._control.tracking(op, operation, delay_s) if self._control else nullcontext():
                try:
                    if feeder and self._connection:
                        await feeder.run(operation, self._channel, self._connection)
                    await operation.ended.wait()
                except (asyncio.CancelledError, PreflightError):
                    operation.on_late = ignore
                    if feeder and feeder.is_midway:
                        await run_shielded(self._end_data(operation), within_s=_STOP_S)
                    else:
                        await run_shielded(self._stop(op, operation, on_kill), within_s=_STOP_S)
                    raise
                finally:
                    if next_checks and follower and operation.code == 0:
                        self._follower = follower
                        next_checks.fetch = partial(self._answer_of, follower)
                    else:
                        self._finish(operation)
                    if feeder and operation.code not in command.codes_after_data:
                        self._close_work()  # it exits
            if operation.code is None and feeder and feeder.is_midway:
                raise self._lost_error()
            if operation.code is None and self._connections.is_open:
                await run_shielded(self._stop(op, operation, on_kill), within_s=_STOP_S)
        if operation.code is None:
            with _unconfirmed_if_cancelled(op, operation.pid, on_kill):
                if not operation.pid:  # it may still be on its way
                    await lease.wait_until_expired()
                if feeder and feeder.is_complete:  # and so may its last bytes
                    await feeder.lease.wait_until_expired()
                status = await self._describe_interrupted(op)
            message = f"the connection was lost while the task ran: {status}"
            raise CommandLostError(f"{message}. Only a retry or an apply runs it again", op)
        if operation.killed_children and on_children_killed is not None:
            on_children_killed()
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
                sent = self._cleanup = self._send(new_operation_id(), command, ignore, ignore)
                await wait_unless(current_kill_event(), sent.ended.wait())
        return sent

    def close(self) -> asyncio.Event | None:
        """Let both shells exit. Returns the event of :meth:`ControlShell.close`, if any."""
        self._close_work()
        return self._control.close() if self._control is not None else None

    def _send(
        self,
        op: str,
        command: Command,
        on_stdout: Callable[[bytes], None],
        on_stderr: Callable[[bytes], None],
        deadline: str = "",
        follower: Follower | None = None,
    ) -> Operation:
        token, text, stored = new_token(), b"", self._stored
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
        operation = self._work.begin(on_stdout, on_stderr, token, follower)
        self._channel.write(text + own)
        return operation

    async def _answer_of(self, follower: Follower) -> ExecResult | None:
        async with self._lock:
            await self._end_follower(None)
        return follower.result

    async def _end_follower(self, within_s: float | None) -> None:
        """Wait until the shell is free. Stop the follower after a timeout or a cancel."""
        follower, self._follower = self._follower, None
        if follower is None:
            return
        try:
            await wait_at_most(within_s, follower.operation.ended)
        finally:
            try:
                if not follower.operation.ended.is_set():
                    stopping = self._stop(follower.op, follower.operation, None)
                    await run_shielded(stopping, within_s=_STOP_S)
            finally:
                self._finish(follower.operation)

    async def _end_data(self, operation: Operation) -> None:
        """Stop a script that still lacks data. It cannot do its work, so it needs no kill."""
        self._channel.write_eof()
        with suppress(TimeoutError):
            async with asyncio.timeout(_DISCARD_S):
                await wait_unless(current_kill_event(), operation.ended.wait())

    def _lost_error(self) -> TargetUnreachable:
        if self._connection and not self._connection.is_open:
            return self._connection.lost_error()
        return TargetUnreachable("the transfer was aborted")

    def _renew(self, operation: Operation, lease: Lease) -> None:
        lease.renew()
        self._channel.write(start_text(operation.token, lease.deadline))

    def _finish(self, operation: Operation) -> None:
        self._work.detach()
        if not operation.ended.is_set():
            self._close_work()

    def _close_work(self) -> None:
        self._work.usable = False
        self._channel.close()

    async def _ensure_open(self, *, may_be_outdated: bool = False) -> None:
        await self._end_follower(UNWANTED_S)
        if self._cleanup is not None:
            await wait_at_most(_OPEN_S, self._cleanup.ended)
            self._finish(self._cleanup)
            self._cleanup = None
        generation = self._sudo.generation
        if self.become and self._is_running and self._generation != generation:
            if may_be_outdated:
                return
            await self._sudo.try_again(self.become, self._replace_work)
        if not self._is_running:
            try:
                await self._reopen()
            except TargetUnreachable:  # the first attempt may only have discovered the disconnect
                await self._reopen()
        self._generation = generation

    @property
    def _is_running(self) -> bool:
        return bool(self.pid) and self._connections.is_open and self._work.usable

    async def _replace_work(self) -> None:
        """Start a new work shell, and only then let the old one exit."""
        old_channel = self._channel
        await self._open_work("")
        if self._control is not None:
            self._control.send(f"W {self.pid}")
        if not self.temporary_paths:  # its exit would remove those of a running upload
            old_channel.write_eof()  # the server closes it once no daemon writes to it

    async def _reopen(self) -> None:
        # The old channel stays open: closing it would send SIGPIPE to a daemon that writes to it.
        self._work.usable = False
        if self._connections.is_open and self._control is not None and self._control.usable:
            await self._open_work("")
            self._control.send(f"W {self.pid}")
        else:
            await self.open()

    async def _open_work(self, script: str) -> str:
        return await self._connections.with_free_channel(partial(self._boot, script))

    async def _boot(self, script: str, connection: Connection) -> str:
        work, output = WorkShell(), bytearray()

        def collect(data: bytes) -> None:
            if len(output) < _MAX_LOGIN_OUTPUT_BYTES:
                output.extend(data)

        boot = work.begin(collect, collect)
        boot.on_begin = output.clear  # drop what the login files printed
        boot.on_clock = self.clock.update
        channel = await _open_shell(connection, self.become, boot_text(boot.token, script), work)
        limit_s = connection.endpoint.step_timeout(_OPEN_S)
        try:
            await wait_at_most(limit_s, boot.ended)
        finally:
            work.detach()
            if boot.code is None:
                await channel.kill()
        text = output.decode("utf-8", "replace")
        if boot.code is not None:
            self._work, self._channel, self.pid = work, channel, boot.pid
            self._connection = connection
            self.has_printf, self._stored = boot.has_printf, {}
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

    async def _drop_control(self) -> None:
        control, self._control = self._control, None
        if control is not None:
            await control.discard()

    async def _stop(self, op: str, operation: Operation, on_kill: OnKill | None) -> None:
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
        self.has_proc = True
        self._ready_s = ready_s
        self._heartbeat_s = heartbeat_s
        self._token = new_token()
        self._channel = Channel(ignore)
        self._started = asyncio.Event()
        self._queued: list[str] | None = []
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
        shell._send_heartbeat()
        return shell

    @property
    def usable(self) -> bool:
        """Whether the shell can serve requests."""
        return self.has_proc and not self._channel.closed.is_set()

    async def wait_ready(self) -> bool:
        """Return whether the shell became ready. Until then, a disconnect kills nothing."""
        await wait_at_most(self._ready_s, self._started)
        return self._queued is None and self.usable

    def send(self, request: str) -> None:
        """Send one request line."""
        if self._queued is None:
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

    async def kill(self, op: str, leader: int, *, within_s: float) -> KillResult | None:
        """Kill an operation's processes, or return ``None`` if there is no reply in time."""
        replies = self._replies[op] = list[KillResult]()
        requests = 0

        async def request(grace: int) -> None:
            nonlocal requests
            requests += 1
            self.send(f"K {op} {leader if leader > 1 else '-'} {grace}")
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
        if self._queued is None:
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
            self._heartbeat = asyncio.get_running_loop().call_later(
                self._heartbeat_s, self._send_heartbeat
            )

    def _on_marker(self, fields: list[str]) -> None:
        match fields:
            case ["C"]:
                queued, self._queued = self._queued, None
                if queued:
                    self.send("\n".join(queued))
                self._started.set()
            case ["N"]:
                self.has_proc = False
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
        await channel.open_with_sudo(connection, become, "unset LC_ALL; exec /bin/sh")
        channel.write(program)
    return channel

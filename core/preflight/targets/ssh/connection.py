"""A target's SSH connections, and the channels that run programs on them."""

from __future__ import annotations

import asyncio
import re
import shlex
from collections.abc import Awaitable, Callable
from contextlib import closing, suppress
from typing import TypeVar

from msgspec.structs import replace

from preflight.errors import (
    PreflightError,
    Reason,
    TargetError,
    TargetOfflineError,
    TargetUnreachable,
)
from preflight.interfaces.logins import expect_login_allowed
from preflight.interfaces.sudo import LoginRefusedError, PasswordSource
from preflight.interfaces.target import Become, Notice
from preflight.system.asyncssh_adapter import asyncssh
from preflight.system.cancellation import run_shielded, wait_at_most
from preflight.targets.pace import Pace
from preflight.targets.posix.sudo import SudoHandshake
from preflight.targets.posix.work_shell import ignore
from preflight.targets.ssh.auth import load_credentials
from preflight.targets.ssh.handshake import Client, Login, describe_error, log_in
from preflight.targets.ssh.route import Endpoint

_MIN_OPEN_S = 10.0
_WINDOW_BYTES = 256 * 1024  # output in flight delays later replies, such as the one to a cancel
_MAX_UPLOAD_BYTES = 8 * 1024 * 1024  # in flight; OpenSSH allows 2 MiB for each channel
_LATE_OUTPUT_S = 0.2  # the exit status can overtake the last output
_KILL_S = 1.0
_KILL_INTERVAL_S = 0.05
_OPENSSH = re.compile(r"SSH-2\.0-OpenSSH_(\d+)\.(\d+)")

RESTORE_LOCALE = 'case $LC_ALL in C) unset LC_ALL; [ $# = 0 ] || export LC_ALL="$1" ;; esac'
"""Gives a script of :func:`sudo_command` the login's ``LC_ALL``, if sudo passes that variable."""

T = TypeVar("T")


class ChannelRefusedError(TargetUnreachable):
    """The server allows no more channels on this connection (``MaxSessions``)."""


class Connection:
    """A connection to the target, together with those to its jump hosts."""

    def __init__(self, clients: list[Client]) -> None:
        self._clients = clients[::-1]  # the target first
        self.ssh = clients[-1].ssh
        self.endpoint = clients[-1].endpoint
        self.has_refused_password = clients[-1].has_refused_password
        self.key_login = clients[-1].key_login
        self.server_version = str(self.ssh.get_extra_info("server_version", ""))
        self.notices = [notice for client in clients for notice in client.notices()]

    @classmethod
    async def open(cls, route: list[Login]) -> Connection:
        """Log in to each server through the previous one. Raises :class:`TargetUnreachable`."""
        expect_login_allowed()
        clients: list[Client] = []
        try:
            for login in route:
                clients.append(await log_in(login, clients[-1].ssh if clients else None))
        except BaseException:
            if clients:
                await cls(clients).close(within_s=0)
            raise
        return cls(clients)

    @property
    def is_open(self) -> bool:
        """Whether no hop is known to be closed."""
        return not any(client.ssh.is_closed() for client in self._clients)

    def confirm_login(self) -> None:
        """End the login's grace period: from now on, the servers must answer keepalives."""
        if self.is_open:
            for client in self._clients:
                client.ssh.set_keepalive(count_max=1)

    def lost_error(self, fallback: str = "the server closed it") -> TargetUnreachable:
        """Return the error for the loss of this connection, with the best known reason."""
        reason = next(filter(None, (client.lost_reason for client in self._clients)), fallback)
        if reason == "Connection lost":  # asyncssh's text for an end of file
            reason = "it was closed by the server or the network"
        return TargetOfflineError(f"the connection was lost: {reason}")

    async def close(self, *, within_s: float = 1.0) -> None:
        """Disconnect every hop, and abort those that take longer than ``within_s``."""
        for client in self._clients:
            client.ssh.close()
        try:
            with suppress(OSError, asyncssh.Error):
                async with asyncio.timeout(within_s):
                    for client in self._clients:
                        await client.ssh.wait_closed()
        finally:
            for client in self._clients:
                client.ssh.abort()
            if proxy := self._clients[-1].proxy:
                await proxy.stop()

    def abort(self) -> None:
        """Close every hop without notifying the servers, and kill any ProxyCommand."""
        for client in self._clients:
            client.ssh.abort()
            if client.proxy is not None:
                client.proxy.kill()


class ConnectionPool:
    """A target's main connection, and spare ones if the server limits channels."""

    def __init__(self, route: list[Endpoint]) -> None:
        """Load the keys of every hop. Raises :class:`TargetUnreachable` for an unusable one."""
        self.upload_pace = Pace(_MAX_UPLOAD_BYTES)
        """Shared by all uploads, so that only the first has to find out how fast the line is."""
        self._route = [
            Login(hop, load_credentials(hop.auth), is_jump=hop is not route[-1]) for hop in route
        ]
        self._main: Connection | None = None
        self._spares: list[Connection] = []
        self._lock = asyncio.Lock()
        self._spare_lock = asyncio.Lock()

    @property
    def is_open(self) -> bool:
        """Whether the main connection exists and is not known to be closed."""
        return self._main is not None and self._main.is_open

    async def main(self) -> Connection:
        """Return the main connection, reconnecting if it was lost."""
        async with self._lock:
            if self._main is None or not self._main.is_open:
                await self._close_all()
                self._main = await Connection.open(self._route)
            return self._main

    async def try_password(self, password: str) -> bool:
        """Open the main connection. Return false if a key did it, after the password's refusal."""
        self._route[-1] = replace(self._route[-1], typed_password=password)
        if is_refused := (await self.main()).has_refused_password:
            self._route[-1] = replace(self._route[-1], typed_password="")
        return not is_refused

    async def log_in(self, source: PasswordSource, notice: Callable[[Notice], None]) -> None:
        """Open the main connection with the password that has worked, or the keys, or by asking.

        No connection is open while the operator types, so the server's LoginGraceTime cannot end.
        """
        login = self._route[-1]
        try:
            if source.login_password:
                if not await self.try_password(source.login_password):
                    source.login_password = ""
            elif not login.credentials.password:
                await source.recall_login(self.try_password, login.endpoint.account)
            await self.main()
        except LoginRefusedError as refusal:
            if source.login_password:  # once accepted, it counts as stored for this run
                raise
            for message in refusal.notices:  # the next attempt finds a new host key known
                notice(message)
            refusal.notices = ()
            await source.obtain_login(self.try_password, refusal)

    async def with_free_channel(self, use: Callable[[Connection], Awaitable[T]]) -> T:
        """Call ``use`` with each connection, and finally a new one, until it gets a channel."""
        full: list[Connection] = []
        while True:
            for connection in (await self.main(), *self._spares):
                if connection.is_open and connection not in full:
                    with suppress(ChannelRefusedError):
                        return await use(connection)
                    full.append(connection)
            async with self._spare_lock:
                if any(spare.is_open and spare not in full for spare in self._spares):
                    continue  # another task has just added one
                connection = await Connection.open(self._route)
                try:
                    result = await use(connection)
                except BaseException:
                    await connection.close(within_s=0)
                    raise
                self._spares.append(connection)
                return result

    async def open_separate(self, *, within_s: float) -> Connection | None:
        """Return a new connection that the caller must close, or ``None`` on failure."""
        with suppress(TargetUnreachable, TimeoutError):
            async with asyncio.timeout(within_s):
                return await Connection.open(self._route)
        return None

    async def try_command(self, command: str, *, within_s: float) -> bytes:
        """Return the stdout of a command on a new channel, or nothing if it can't be run."""
        output = bytearray()
        with suppress(PreflightError, TimeoutError), closing(Channel(output.extend)) as channel:
            async with asyncio.timeout(within_s):
                await channel.open(await self.main(), command)
                await channel.closed.wait()
        return bytes(output)

    async def close(self) -> None:
        async with self._lock:
            await self._close_all()

    def abort(self) -> None:
        """Close all connections without notifying the servers."""
        for connection in filter(None, (*self._spares, self._main)):
            connection.abort()

    async def _close_all(self) -> None:
        connections = list(filter(None, (*self._spares, self._main)))
        self._main, self._spares = None, []
        async with asyncio.TaskGroup() as group:
            for connection in connections:
                group.create_task(connection.close(within_s=1 if connection.is_open else 0))


class Channel(asyncssh.SSHClientSession[bytes]):
    """A remote program without a terminal. Its output goes to callbacks, unbuffered."""

    def __init__(
        self,
        on_stdout: Callable[[bytes], None],
        on_stderr: Callable[[bytes], None] = ignore,
        on_close: Callable[[], None] = ignore,
        *,
        window_bytes: int = _WINDOW_BYTES,
    ) -> None:
        self.exit_code: int | None = None
        self.exited = asyncio.Event()
        self.closed = asyncio.Event()  # after the last output
        self.writable = asyncio.Event()  # clear while the send buffer is full
        self.writable.set()
        self._on_stdout = on_stdout
        self._on_stderr = on_stderr
        self._on_close = on_close
        self._window_bytes = window_bytes
        self._on_sent: Callable[[], None] = ignore
        self._channel: asyncssh.SSHClientChannel[bytes] | None = None

    async def open(
        self, connection: Connection, command: str, on_sent: Callable[[], None] = ignore
    ) -> None:
        """Start ``command``. Raises :class:`TargetUnreachable` or :class:`ChannelRefusedError`.

        ``on_sent`` is called as soon as input can be written, one round trip before this returns.
        """
        self._on_sent = on_sent
        limit_s = max(_MIN_OPEN_S, connection.endpoint.timeout)
        try:
            async with asyncio.timeout(limit_s):
                try:
                    await connection.ssh.create_session(  # pyright: ignore[reportUnknownMemberType]
                        lambda: self,
                        command,
                        encoding=None,
                        request_pty=False,
                        window=self._window_bytes,
                    )
                except BaseException:
                    await self.kill()  # the command may have started
                    raise
        except (OSError, asyncssh.Error) as exc:
            if connection.is_open and isinstance(exc, asyncssh.ChannelOpenError):
                raise ChannelRefusedError(f"the server refused a channel: {exc.reason}") from exc
            if connection.is_open and isinstance(exc, TimeoutError):
                raise TargetOfflineError(
                    f"{connection.endpoint} accepted the login but started no session within "
                    f"{limit_s:g} s: it may be overloaded or still booting; try again, or raise "
                    "the host's timeout"
                ) from exc
            raise connection.lost_error(describe_error(exc)) from exc
        connection.confirm_login()

    async def open_with_sudo(
        self, connection: Connection, become: Become, script: str, before: str = ""
    ) -> None:
        """Like :meth:`open`, through sudo. Raises :class:`TargetError` if sudo refuses."""
        sudo, on_close = SudoHandshake(become, self._on_stderr), self._on_close

        def close_both() -> None:
            sudo.close()
            on_close()

        self._on_stderr, self._on_close = sudo.feed, close_both
        await self.open(connection, sudo_command(sudo, script, before))
        try:
            await sudo.authenticate(self.write)
        except BaseException as exc:
            if isinstance(exc, TargetError) and exc.reason is Reason.SUDO_AUTH_FAILED:
                self.close()  # let sudo log the failed attempt
            elif isinstance(exc, TargetError) and not connection.is_open:
                raise connection.lost_error() from exc
            else:
                await self.kill()
            raise

    def write(self, data: bytes) -> None:
        """Write to the program's stdin. Data is dropped once the channel is closed."""
        if self._channel is not None and not self.closed.is_set():
            try:
                self._channel.write(data)
            except BrokenPipeError:
                self._on_exit()

    def write_eof(self) -> None:
        """Close the program's stdin, and keep receiving its output."""
        if self._channel is not None and not self.closed.is_set():
            self._channel.write_eof()

    def close(self) -> None:
        """Close the channel. This does not stop a program that neither reads nor writes."""
        if self._channel is not None:
            self._channel.close()

    async def kill(self) -> None:
        """Kill the program's group, if the server supports signals, and close the channel."""
        await run_shielded(self._kill(), within_s=_KILL_S + 1)

    async def _kill(self) -> None:
        channel = self._channel
        if channel is not None and not channel.is_closing() and _supports_signals(channel):
            with suppress(OSError):
                async with asyncio.timeout(_KILL_S):
                    # The signal is silently lost until the program leads its own group.
                    while not self.exited.is_set():
                        channel.kill()
                        await wait_at_most(_KILL_INTERVAL_S, self.exited)
        self.close()

    def connection_made(self, chan: asyncssh.SSHClientChannel[bytes]) -> None:
        """Store the channel. asyncssh sends the command right after this call."""
        self._channel = chan
        asyncio.get_running_loop().call_soon(self._on_sent)

    def data_received(self, data: bytes, datatype: asyncssh.DataType) -> None:
        """Pass output to the stream's callback."""
        (self._on_stdout if datatype is None else self._on_stderr)(data)

    def pause_writing(self) -> None:
        """Record that the send buffer is full."""
        self.writable.clear()

    def resume_writing(self) -> None:
        """Record that the send buffer has drained."""
        self.writable.set()

    def exit_status_received(self, status: int) -> None:
        """Record the exit, even if a child still holds the streams open."""
        self.exit_code = status
        self._on_exit()

    def exit_signal_received(self, signal: str, core_dumped: bool, msg: str, lang: str) -> None:
        """Record that a signal killed the program."""
        self._on_exit()

    def connection_lost(self, exc: Exception | None) -> None:
        """Record that no more output will arrive."""
        self.exited.set()
        if not self.closed.is_set():
            self.closed.set()
            self.writable.set()
            self._on_close()

    def _on_exit(self) -> None:
        self.exited.set()
        asyncio.get_running_loop().call_later(_LATE_OUTPUT_S, self.connection_lost, None)


def sudo_command(sudo: SudoHandshake, script: str, before: str = "") -> str:
    """Return the command for the login shell that runs ``script`` through sudo.

    The script starts in the C locale, which it can leave with :data:`RESTORE_LOCALE`.
    The ``sh`` command ``before`` runs first, as the login account.
    """
    # Not through env: that of uutils 0.0.30 takes sudo's -S for its own option.
    launch = 'set -- "$@" sh ${LC_ALL+"$LC_ALL"}; export LC_ALL=C; exec "$@"'
    launcher = ["/bin/sh", "-c", f"{before}; {launch}" if before else launch, "sh"]
    return f"exec {shlex.join([*launcher, *sudo.argv('/bin/sh', script, use_cache=False)])}"


def _supports_signals(channel: asyncssh.SSHClientChannel[bytes]) -> bool:
    """Return whether the server delivers signals: OpenSSH since 7.9, and for root since 9.8."""
    version = _OPENSSH.match(str(channel.get_extra_info("server_version")))
    minimum = (9, 8) if channel.get_extra_info("username") == "root" else (7, 9)
    return version is None or (int(version[1]), int(version[2])) >= minimum

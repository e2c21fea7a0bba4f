"""A machine reached over SSH. asyncssh is not imported until the target is entered."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Awaitable, Callable, Mapping, Sequence
from contextlib import AbstractAsyncContextManager, asynccontextmanager, suppress
from types import CoroutineType, TracebackType
from typing import TYPE_CHECKING, Any, Concatenate, ParamSpec, TypeVar, cast

from preflight.errors import Reason, TargetError, TargetUnreachable
from preflight.events import TargetInfo
from preflight.interfaces.logins import KeyLogin
from preflight.interfaces.shares import using_shares
from preflight.interfaces.sudo import KeepsSudoShells, PasswordSource, StartsSudoShells
from preflight.interfaces.target import (
    Account,
    Answer,
    Become,
    ChainingTarget,
    ConnectionProcess,
    FolderTarget,
    Machine,
    MayDiscardChanges,
    NextChecks,
    Notice,
    OnKill,
    OnLine,
    Query,
    Script,
    ScriptTarget,
    Source,
)
from preflight.interfaces.transfers import Part
from preflight.project.inventory.hosts import Host
from preflight.system.cancellation import run_shielded
from preflight.targets.posix.kill import HEARTBEAT_S
from preflight.warnings import Warn

if TYPE_CHECKING:
    from preflight.targets.ssh.connection import ConnectionPool
    from preflight.targets.ssh.session import MachineSession

_CLOSE_S = 5.0

P = ParamSpec("P")
T = TypeVar("T")


def _delegate(
    method: Callable[Concatenate[Machine, P], Awaitable[T]],
) -> Callable[Concatenate[SshTarget, P], CoroutineType[Any, Any, T]]:
    """Return a method that forwards its arguments to the session."""

    async def forward(target: SshTarget, /, *args: P.args, **kwargs: P.kwargs) -> T:
        async with target.in_use() as session:
            return await getattr(session, method.__name__)(*args, **kwargs)

    return forward


class SshTarget:
    """A target that keeps one SSH connection for the whole run.

    ``notices`` collects messages for the operator, such as a new host key.
    """

    def __init__(self, host: Host, *, heartbeat_s: float = HEARTBEAT_S) -> None:
        self.name = host.name
        self.note_file = ""
        self.notices: list[Notice] = []
        self.key_login: KeyLogin | None = None
        self._host = host
        self._heartbeat_s = heartbeat_s
        self._connections: ConnectionPool | None = None
        self._session: MachineSession | None = None
        self._facts: dict[str, object] | None = None
        self._sudo_source: PasswordSource | None = None
        self._operations = 0  # those that are running
        self._is_idle = asyncio.Event()
        self._logging_out = asyncio.Lock()

    def ask_for_sudo_with(self, source: PasswordSource) -> None:
        """See :class:`UsesSudo`."""
        self._sudo_source = source

    def outdate_sudo_shells(self) -> None:
        """See :class:`KeepsSudoShells`."""
        if isinstance(self._session, KeepsSudoShells):
            self._session.outdate_sudo_shells()

    async def start_sudo_shell(self, become: Become, script: str) -> str:
        """See :class:`StartsSudoShells`."""
        if isinstance(self._session, StartsSudoShells):
            return await self._session.start_sudo_shell(become, script)
        return ""

    def expect_no_sudo_commands(self) -> None:
        """See :class:`StartsSudoShells`."""
        if isinstance(self._session, StartsSudoShells):
            self._session.expect_no_sudo_commands()

    @property
    def info(self) -> TargetInfo:
        """The system that the probe identified."""
        return self._session.info if self._session is not None else TargetInfo()

    @property
    def account(self) -> Account:
        """The account that logged in."""
        return self._session.account if self._session is not None else Account()

    async def __aenter__(self) -> SshTarget:
        # Deferred: asyncssh takes most of a second to import, and local runs need none of it.
        from preflight.targets.ssh.connection import ConnectionPool
        from preflight.targets.ssh.route import find_route
        from preflight.targets.ssh.session import open_session

        connections = ConnectionPool(await find_route(self._host))
        if self._host.host_key_policy == "insecure":
            self.notices.append(
                Warn.HOST_NOT_VERIFIED.saying(
                    "host_key_policy is insecure: the host is not verified"
                )
            )
        try:
            self._session = await open_session(
                self._host,
                connections,
                self.notices.append,
                heartbeat_s=self._heartbeat_s,
                sudo_source=self._sudo_source,
                note_file=self.note_file,
            )
            self.key_login = (await connections.main()).key_login
        except BaseException as exc:
            if isinstance(exc, TargetUnreachable):
                self.notices += exc.notices
            await _disconnect(connections)
            raise
        self._connections = connections
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, exc: BaseException | None, tb: TracebackType | None
    ) -> None:
        if self._connections is not None:
            await _disconnect(self._connections, self._session)

    @asynccontextmanager
    async def in_use(self) -> AsyncGenerator[MachineSession]:
        """Yield the session for one operation, during which :meth:`log_out` has to wait."""
        async with self._logging_out:
            self._operations += 1
        try:
            yield self.session()
        finally:
            self._operations -= 1
            if not self._operations:
                self._is_idle.set()

    async def log_out(self) -> None:
        """See :class:`RenewsLogin`. A Windows session stays, since it holds state of the run."""
        if self._connections is None or self.info.runtime_kind != "posix-shell":
            return
        while True:
            async with self._logging_out:
                if not self._operations:
                    await _disconnect(self._connections, self._session)
                    return
                self._is_idle.clear()
            await self._is_idle.wait()  # a background task must not lose its connection

    exec = _delegate(Machine.exec)
    put_file = _delegate(Machine.put_file)
    get_file = _delegate(Machine.get_file)

    async def connection_process(self) -> ConnectionProcess | None:
        """See :class:`HoldsLocks`."""
        return await self.session().connection_process()

    async def discarded_paths(self, paths: Sequence[str]) -> list[str]:
        """See :class:`MayDiscardChanges`."""
        if isinstance(self._session, MayDiscardChanges):
            return await self._session.discarded_paths(paths)
        return []

    async def facts(self) -> dict[str, object]:
        """Return the facts, gathering them on first use."""
        if self._facts is None:
            async with self.in_use() as session:
                self._facts = await session.facts()
        return self._facts

    async def call(
        self,
        script: Script,
        params: Mapping[str, object],
        *,
        on_line: OnLine | None = None,
        on_kill: OnKill | None = None,
        become: Become | None = None,
        next_checks: NextChecks | None = None,
    ) -> dict[str, object]:
        """Run one of the engine's PowerShell scripts on a Windows target."""
        session = self.session()
        if not isinstance(session, ScriptTarget):
            message = f"{self.name} can't run Windows modules: it is not a Windows target"
            raise TargetError(message, Reason.UNSUPPORTED_ON_RUNTIME)
        return await session.call(
            script, params, on_line=on_line, on_kill=on_kill, become=become, next_checks=next_checks
        )

    def using_shares(self) -> AbstractAsyncContextManager[None]:
        """See :class:`ShareTarget`."""
        return using_shares(self._session)

    @property
    def supports_folders(self) -> bool:
        """Whether :meth:`put_folder` is supported, which it is on POSIX targets."""
        return isinstance(self._session, FolderTarget)

    async def put_folder(self, path: str, source: str, names: Sequence[str]) -> None:
        """Create a folder from local files."""
        session = self.session()
        if not isinstance(session, FolderTarget):
            message = f"{self.name} does not support folder uploads"
            raise TargetError(message, Reason.UNSUPPORTED_ON_RUNTIME)
        async with self.in_use():
            await session.put_folder(path, source, names)

    async def put_file_then(
        self,
        path: str,
        data: Source,
        query: Query,
        *,
        mode: int | None,
        become: Become | None,
        next_checks: NextChecks | None = None,
    ) -> Answer | None:
        """Replace a file and inspect it; see :class:`ChainingTarget`."""
        async with self.in_use() as session:
            return await cast("ChainingTarget", session).put_file_then(
                path, data, query, mode=mode, become=become, next_checks=next_checks
            )

    async def put_parts(
        self, folder: str, parts: Sequence[Part], *, become: Become | None = None
    ) -> None:
        """Write parts of files in place; see :class:`StagingTarget`."""
        async with self.in_use() as session:
            await session.put_parts(folder, parts, become=become)

    async def connect_tcp(self, host: str, port: int, protocol: asyncio.Protocol) -> None:
        """Connect to a service; see :class:`ForwardingTarget`."""
        from preflight.targets.ssh.direct_tcp import connect_tcp

        if self._connections is None:
            raise TargetError(f"{self.name} is not connected")
        await connect_tcp(await self._connections.main(), host, port, protocol)

    async def connect_unix(self, path: str, protocol: asyncio.Protocol) -> None:
        """Connect to a Unix socket; see :class:`UnixForwardingTarget`."""
        from preflight.targets.ssh.direct_tcp import connect_unix

        if self._connections is None:
            raise TargetError(f"{self.name} is not connected")
        await connect_unix(await self._connections.main(), self, path, protocol)

    def session(self) -> MachineSession:
        """Return the session. Raises :class:`TargetError` if the target is not connected."""
        if self._session is None:
            raise TargetError(f"{self.name} is not connected")
        return self._session


async def _disconnect(connections: ConnectionPool, session: MachineSession | None = None) -> None:
    """Disconnect cleanly, or abort the connections if that takes too long."""

    async def close() -> None:
        if session is not None:
            await session.close()
        await connections.close()

    with suppress(TimeoutError):
        try:
            await run_shielded(close(), within_s=_CLOSE_S)
        finally:
            connections.abort()

"""Detect the system behind an SSH connection, and run operations on a POSIX one."""

from __future__ import annotations

import asyncio
import shlex
from collections.abc import Callable, Mapping, Sequence
from contextlib import AsyncExitStack, closing, suppress
from functools import partial
from typing import Protocol

from preflight.errors import PreflightError, TargetError
from preflight.events import TargetInfo
from preflight.interfaces.sudo import PasswordSource
from preflight.interfaces.target import (
    DEFAULT_KEEP_BYTES,
    Account,
    Become,
    ConnectionProcess,
    ExecResult,
    HoldsLocks,
    Machine,
    NextChecks,
    Notice,
    OnKill,
    OnLine,
    Query,
    Sink,
    Source,
)
from preflight.interfaces.transfers import Part, StagingTarget, current_meter
from preflight.project.inventory.hosts import Host
from preflight.scripting.lines import LiveLines
from preflight.scripting.posix import hold_back
from preflight.system.cancellation import wait_at_most
from preflight.system.threads import run_in_thread
from preflight.targets.connect_steps import begin_step
from preflight.targets.posix.archive import part_commands
from preflight.targets.posix.facts import FACTS, Probe, parse_facts, parse_probe, probe_for
from preflight.targets.posix.files import check_stream_exit
from preflight.targets.posix.overlay import paths_on_overlay
from preflight.targets.posix.shell import MAX_INLINE_BYTES, MAX_SCRIPT_BYTES, MAX_SHORT_SCRIPT_BYTES
from preflight.targets.posix.sudo import SudoAuthLock, SudoHandshake, effective_become, sudo_missing
from preflight.targets.posix.work_shell import ShellPool, ignore
from preflight.targets.ssh.connection import ConnectionPool, sudo_command
from preflight.targets.ssh.files import Files, is_fed
from preflight.targets.ssh.shell import MAX_LOGIN_OUTPUT_BYTES, SUDO_SHELL, Command, RemoteShell
from preflight.targets.ssh.streams import StreamSender
from preflight.targets.transfer import Upload

MAX_SHELLS = 4
"""Work shells per account. Each takes two of the ten channels that OpenSSH allows by default."""

_MAX_STDIN_BYTES = 1024 * 1024  # longer input is sent as a file
_PART_CHANNELS = 3
_PART_OVERHEAD_BYTES = 2048  # its header and padding in an archive
_QUIT_S = 2.0  # for the control shells to receive the request to quit
_SUDO_SCRIPT_S = 20.0
_DETECT_S = 5.0
_DETECT = 'powershell -NoProfile -NonInteractive -Command "[Environment]::OSVersion.Platform"'


class MachineSession(Machine, StagingTarget, HoldsLocks, Protocol):
    """A POSIX or Windows machine behind connections that the caller owns."""

    async def close(self) -> None:
        """Stop the session's helper processes on the machine."""
        ...


async def open_session(
    host: Host,
    connections: ConnectionPool,
    notice: Callable[[Notice], None],
    *,
    heartbeat_s: float,
    sudo_source: PasswordSource | None = None,
    note_file: str = "",
) -> MachineSession:
    """Connect to ``host``, and return the session that suits the machine.

    Raises :class:`TargetUnreachable`, or :class:`TargetError` if no shell can be started.
    """
    if sudo_source is not None:
        await connections.log_in(sudo_source, notice)
    connection = await connections.main()
    begin_step("shell")
    for message in connection.notices:
        notice(message)
    if "for_Windows" not in connection.server_version:
        try:
            posix = PosixSession(connections, notice, heartbeat_s, host.sudo_password, sudo_source)
            return await posix.open(host.name, note_file)
        except TargetError:
            if not await _is_windows(connections):
                raise
    from preflight.targets.ssh.windows import WindowsSession  # slow import

    session = WindowsSession(host.name, connections, heartbeat_s)
    session.note_file = note_file
    await session.__aenter__()
    return session


async def _is_windows(connections: ConnectionPool) -> bool:
    """Return whether a machine that starts no ``sh`` has Windows PowerShell instead."""
    return b"Win32NT" in await connections.try_command(_DETECT, within_s=_DETECT_S)


class PosixSession:
    """A POSIX machine, with a pool of shells for each account in use."""

    supports_folders = True

    def __init__(
        self,
        connections: ConnectionPool,
        notice: Callable[[Notice], None],
        heartbeat_s: float,
        sudo_password: str,
        sudo_source: PasswordSource | None = None,
    ) -> None:
        self._connections = connections
        self._notice = notice
        self._heartbeat_s = heartbeat_s
        self._sudo_password = sudo_password
        self._sudo_source = sudo_source
        self._probe = Probe()
        self._sudo = SudoAuthLock()
        self._expects_sudo_commands = True
        self._pools: dict[Become | None, ShellPool[RemoteShell]] = {}

    @property
    def info(self) -> TargetInfo:
        """The system that the probe identified."""
        return self._probe.info

    @property
    def account(self) -> Account:
        """The account that logged in."""
        return self._probe.account

    async def open(self, name: str, note_file: str) -> PosixSession:
        """Start the first shell and probe the machine."""
        shell = (await self._pool(None)).first
        self._probe = parse_probe(await shell.open(probe_for(name, note_file)))
        if shell.notice:
            self._notice(shell.notice)
        for warning in self._probe.warnings(name):
            self._notice(warning)
        return self

    async def close(self) -> None:
        """Let all shells exit, leaving daemons running."""
        closed = [shell.close() for pool in self._pools.values() for shell in pool.shells]
        await wait_at_most(_QUIT_S, *filter(None, closed))

    async def connection_process(self) -> ConnectionProcess | None:
        """See :class:`HoldsLocks`."""
        return await self._shells(None).first.connection_process()

    def outdate_sudo_shells(self) -> None:
        """See :class:`KeepsSudoShells`."""
        self._sudo.generation += 1

    async def start_sudo_shell(self, become: Become, script: str) -> str:
        """See :class:`StartsSudoShells`."""
        output = ""

        async def start(tried: Become) -> None:
            nonlocal output
            output = await self._shells(tried).first.start_with(script)

        needed = effective_become(become, self._sudo_password, is_root=self.account.uid == 0)
        if not (needed and self.account.sudo):
            return ""
        source = self._sudo_source
        password = source.password_for(needed.password) if source else needed.password
        if not (password or self._expects_sudo_commands):
            return await self._run_through_sudo(needed, script)
        await self._sudo.authorize(needed, start, source)
        return output

    def expect_no_sudo_commands(self) -> None:
        """See :class:`StartsSudoShells`."""
        self._expects_sudo_commands = False

    async def _run_through_sudo(self, become: Become, script: str) -> str:
        """Call sudo from the login's shell, in one round trip instead of three for new shells.

        Return "" if that fails. The caller then runs the script as a command, which reports why.
        """
        text = shlex.quote(f"{{ {script}\n}} </dev/null")  # sudo would log it as an argument
        sudo = sudo_command(SudoHandshake(become, ignore), SUDO_SHELL)
        with suppress(PreflightError, TimeoutError):
            async with asyncio.timeout(_SUDO_SCRIPT_S):
                command = f"printf %s {text} | {sudo}"
                result = await self.exec(command, short=True, keep_bytes=MAX_LOGIN_OUTPUT_BYTES)
                return "" if result.truncated else result.text
        return ""

    async def discarded_paths(self, paths: Sequence[str]) -> list[str]:
        """See :class:`MayDiscardChanges`."""
        return await paths_on_overlay(self, paths) if self._probe.overlay_root else []

    async def facts(self) -> dict[str, object]:
        return parse_facts(self.info, (await self.exec(FACTS)).text)

    async def exec(
        self,
        script: str,
        *,
        stdin: bytes = b"",
        env: Mapping[str, str] | None = None,
        on_line: OnLine | None = None,
        on_kill: OnKill | None = None,
        keep_bytes: int = DEFAULT_KEEP_BYTES,
        become: Become | None = None,
        short: bool = False,
        next_checks: NextChecks | None = None,
    ) -> ExecResult:
        """Run ``script`` with ``sh``; see :meth:`Machine.exec`."""
        pool, files = await self._pool(become), await self._files_for(become)
        exports, env = hold_back(env)
        script = exports + script
        async with AsyncExitStack() as stack:
            script_file = stdin_file = ""
            source = script.encode("utf-8", "surrogateescape")
            if len(source) > (MAX_SHORT_SCRIPT_BYTES if short else MAX_SCRIPT_BYTES):
                script_file = await stack.enter_async_context(files.scratch_file(source))
            if len(stdin) > _MAX_STDIN_BYTES:
                stdin_file = await stack.enter_async_context(files.scratch_file(stdin))
            command = Command(script, env, stdin, stdin_file, script_file, short)
            err = stack.enter_context(closing(LiveLines("err", on_line, keep_bytes)))
            out = stack.enter_context(closing(LiveLines("out", on_line, keep_bytes)))
            async with pool.borrow() as shell:
                code = await shell.run(
                    command, out.feed, err.feed, on_kill, next_checks=next_checks
                )
        return ExecResult(
            stdout=out.captured,
            stderr=err.captured,
            exit_code=code,
            truncated=out.truncated or err.truncated,
        )

    async def put_file(
        self,
        path: str,
        data: bytes | Source,
        *,
        mode: int | None = None,
        become: Become | None = None,
    ) -> None:
        """Replace a file atomically; see :meth:`Machine.put_file`."""
        await self._put(Upload(path, data), mode, "", become)

    async def put_file_then(
        self,
        path: str,
        data: Source,
        query: Query,
        *,
        mode: int | None,
        become: Become | None,
        next_checks: NextChecks | None = None,
    ) -> ExecResult | None:
        """Replace a file and inspect it; see :class:`ChainingTarget`."""
        script = query if isinstance(query, str) else ""
        return await self._put(Upload(path, data), mode, script, become, next_checks)

    async def _put(
        self,
        upload: Upload,
        mode: int | None,
        script: str,
        become: Become | None,
        next_checks: NextChecks | None = None,
    ) -> ExecResult | None:
        if not is_fed(upload):
            return await (await self._files_for(become)).put(upload, mode, script, next_checks)
        async with (await self._pool(become)).borrow() as shell:  # which the data keeps busy
            return await Files(self._connections, shell, self._probe).put(
                upload, mode, script, next_checks
            )

    async def put_folder(self, path: str, source: str, names: Sequence[str]) -> None:
        """Create a folder atomically from the files ``names`` in the local folder ``source``."""
        await (await self._files_for(None)).put_folder(path, source, names)

    async def put_parts(
        self, folder: str, parts: Sequence[Part], *, become: Become | None = None
    ) -> None:
        """Write parts of files in place; see :class:`StagingTarget`."""
        commands, channels = part_commands(folder, parts), min(_PART_CHANNELS, len(parts))
        on_exit = partial(check_stream_exit, folder=folder)
        if (
            sum(part.size - part.offset + _PART_OVERHEAD_BYTES for part in parts)
            <= MAX_INLINE_BYTES
        ):
            for line, chunks in commands:  # a channel of their own would cost three round trips
                stdin = await run_in_thread(partial(b"".join, chunks))
                await current_meter().admit(len(stdin))
                result = await self.exec(line, stdin=stdin, become=become)
                on_exit(result.exit_code, result.stderr)
            return
        shell = (await self._pool(become)).first
        await StreamSender(
            self._connections, commands, on_exit, channels=channels, become=shell.become
        ).run()

    async def get_file(
        self,
        path: str,
        *,
        into: Sink | None = None,
        limit_bytes: int | None = None,
        become: Become | None = None,
    ) -> bytes:
        """Read a file; see :meth:`Machine.get_file`."""
        return await (await self._files_for(become)).get(path, into, limit_bytes)

    async def _pool(self, become: Become | None) -> ShellPool[RemoteShell]:
        """Return an account's shells, once sudo has accepted ``become``."""
        become = effective_become(become, self._sudo_password, is_root=self.account.uid == 0)
        if become is None:
            return self._shells(None)
        if not self.account.sudo:
            raise sudo_missing(become.user)
        accepted = await self._sudo.authorize(
            become, lambda tried: self._shells(tried).first.start(), self._sudo_source
        )
        return self._shells(accepted)

    def _shells(self, become: Become | None) -> ShellPool[RemoteShell]:
        if become not in self._pools:
            create = partial(RemoteShell, self._connections, become, self._sudo, self._heartbeat_s)
            self._pools[become] = ShellPool(create, MAX_SHELLS)
        return self._pools[become]

    async def _files_for(self, become: Become | None) -> Files:
        shell = (await self._pool(become)).first
        return Files(self._connections, shell, self._probe)

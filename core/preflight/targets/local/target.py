"""The POSIX machine that runs the engine, as a target."""

from __future__ import annotations

import asyncio
import os
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from contextlib import AsyncExitStack, closing, suppress
from functools import partial
from types import TracebackType

from preflight.errors import TargetError
from preflight.events import TargetInfo
from preflight.interfaces.sudo import PasswordSource
from preflight.interfaces.target import (
    DEFAULT_KEEP_BYTES,
    Account,
    Become,
    ConnectionProcess,
    ExecResult,
    NextChecks,
    Notice,
    OnKill,
    OnLine,
    Sink,
    Source,
)
from preflight.interfaces.transfers import Part, current_meter
from preflight.scripting.lines import LiveLines
from preflight.system.accounts import is_root
from preflight.system.threads import run_in_thread
from preflight.targets.local.files import folder_to_sweep, read_file, write_file
from preflight.targets.local.guard import start_lock_holder
from preflight.targets.local.pipes import CHUNK_BYTES
from preflight.targets.local.shell import LocalShell, run_script
from preflight.targets.local.tcp import connect_tcp
from preflight.targets.posix.facts import FACTS, Probe, parse_facts, parse_probe, probe_for
from preflight.targets.posix.files import (
    READ,
    SWEEP,
    WRITE,
    check_exit,
    check_read,
    check_stream_exit,
    read_variables,
    temporary_name,
    write_variables,
)
from preflight.targets.posix.overlay import paths_on_overlay
from preflight.targets.posix.sudo import SudoAuthLock, effective_become
from preflight.targets.posix.work_shell import ShellPool
from preflight.targets.transfer import Download, Upload, describe_os_error

MAX_SHELLS = 8
"""Work shells per account. More would add no speed and use up file descriptors."""


class LocalTarget:
    """Runs scripts with ``sh``, and accesses files directly unless sudo is needed."""

    is_local = True  # so an upload has no line to spare
    connect_tcp = staticmethod(connect_tcp)

    def __init__(self, name: str, sudo_password: str = "") -> None:
        self.name = name
        self.note_file = ""
        self._sudo_password = sudo_password
        self.notices: list[Notice] = []
        self._probe = Probe()
        self._facts: dict[str, object] | None = None
        self._pools: dict[Become | None, ShellPool[LocalShell]] | None = None  # while entered
        self._sudo = SudoAuthLock()
        self._sudo_source: PasswordSource | None = None
        self._lock_holder: subprocess.Popen[bytes] | None = None

    async def connect_unix(self, path: str, protocol: asyncio.Protocol) -> None:
        """See :class:`UnixForwardingTarget`."""
        from preflight.targets.posix.unix_socket import socket_failure

        try:
            await asyncio.get_running_loop().create_unix_connection(lambda: protocol, path)
        except OSError as exc:
            is_refused = isinstance(exc, ConnectionRefusedError)
            cause = "nothing listens on it: is the service running?" if is_refused else str(exc)
            raise await socket_failure(self, path, cause) from exc

    def ask_for_sudo_with(self, source: PasswordSource) -> None:
        """See :class:`UsesSudo`."""
        self._sudo_source = source

    def outdate_sudo_shells(self) -> None:
        """See :class:`KeepsSudoShells`."""
        self._sudo.generation += 1

    @property
    def info(self) -> TargetInfo:
        """The system that the probe identified."""
        return self._probe.info

    @property
    def account(self) -> Account:
        """The account that the engine runs as."""
        return self._probe.account

    async def __aenter__(self) -> LocalTarget:
        self._pools = {}
        try:
            self._probe = parse_probe(
                (await self.exec(probe_for(self.name, self.note_file), short=True)).text
            )
        except BaseException:
            await self.__aexit__(None, None, None)
            raise
        self.notices += self._probe.warnings(self.name)
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, exc: BaseException | None, tb: TracebackType | None
    ) -> None:
        pools, self._pools = self._pools or {}, None
        holder, self._lock_holder = self._lock_holder, None
        async with AsyncExitStack() as stack:
            if holder is not None:
                stack.enter_context(holder)  # which closes its input, and waits for its end
                stack.callback(holder.kill)
            for pool in pools.values():
                for shell in pool.shells:
                    stack.push_async_callback(shell.close)

    async def connection_process(self) -> ConnectionProcess | None:
        """See :class:`HoldsLocks`. The engine itself would also outlast this target's cancel."""
        with suppress(OSError):
            self._lock_holder = self._lock_holder or start_lock_holder()
        return ConnectionProcess(self._lock_holder.pid, "") if self._lock_holder else None

    async def discarded_paths(self, paths: Sequence[str]) -> list[str]:
        """See :class:`MayDiscardChanges`."""
        return await paths_on_overlay(self, paths) if self._probe.overlay_root else []

    async def facts(self) -> dict[str, object]:
        """Return the facts, gathering them on first use."""
        if self._facts is None:
            self._facts = parse_facts(self.info, (await self.exec(FACTS)).text)
        return self._facts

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
        become = await self._authorize(become)
        out = LiveLines("out", on_line, keep_bytes)
        err = LiveLines("err", on_line, keep_bytes)
        with closing(err), closing(out):
            if short and not stdin and self._pools is not None:
                if become not in self._pools:
                    create = partial(LocalShell, become, self._sudo)
                    self._pools[become] = ShellPool(create, MAX_SHELLS)
                async with self._pools[become].borrow() as shell:
                    code = await shell.run(script, env, out.feed, err.feed, on_kill)
            else:
                code = await run_script(
                    script,
                    env=env,
                    become=become,
                    stdin=[stdin],
                    on_stdout=out.feed,
                    on_stderr=err.feed,
                    on_kill=on_kill,
                )
        return ExecResult(
            exit_code=code,
            stdout=out.captured,
            stderr=err.captured,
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
        upload = Upload(path, data)
        temporary = temporary_name(self._probe.pid_scope, os.getpid())
        if become := await self._authorize(become):
            blocks = iter(partial(upload.read, CHUNK_BYTES), b"")
            env = write_variables(upload, mode, temporary)
            check_exit(*await _stream(WRITE, blocks, env, become), "write", path)
            return
        if folder := await asyncio.to_thread(folder_to_sweep, path, temporary):
            await self.exec(SWEEP, env={"P": folder, "T": temporary}, short=True)
        try:
            await run_in_thread(
                partial(write_file, upload, temporary, mode), abandon_on_cancel=False
            )
        except (OSError, ValueError) as exc:
            raise TargetError(f"can't write {path!r}: {describe_os_error(exc)}") from exc

    async def put_parts(
        self, folder: str, parts: Sequence[Part], *, become: Become | None = None
    ) -> None:
        """Write parts of files in place; see :class:`StagingTarget`."""
        from preflight.targets.posix.archive import part_commands

        become = await self._authorize(become)
        for command, stdin in part_commands(folder, parts):
            with closing(stdin):
                check_stream_exit(*await _stream(command, stdin, {}, become), folder)

    async def get_file(
        self,
        path: str,
        *,
        into: Sink | None = None,
        limit_bytes: int | None = None,
        become: Become | None = None,
    ) -> bytes:
        """Read a file; see :meth:`Machine.get_file`."""
        download = Download(path, into, limit_bytes)
        if become := await self._authorize(become):
            env, stderr = read_variables(path, limit_bytes), bytearray()
            code = await run_script(
                READ, env=env, become=become, on_stdout=download.feed, on_stderr=stderr.extend
            )
            check_read(code, bytes(stderr), download)
            return download.content
        try:
            await run_in_thread(partial(read_file, path, download), abandon_on_cancel=False)
        except (OSError, ValueError) as exc:
            raise TargetError(f"can't read {path!r}: {describe_os_error(exc)}") from exc
        return download.content

    async def _authorize(self, become: Become | None) -> Become | None:
        """Return ``become`` once sudo has accepted it, or ``None`` if sudo is not needed."""
        become = effective_become(become, self._sudo_password, is_root=is_root())
        if become is None:
            return None
        return await self._sudo.authorize(
            become, lambda tried: run_script("exit 0", become=tried), self._sudo_source
        )


async def _stream(
    script: str, stdin: Iterator[bytes], env: Mapping[str, str], become: Become | None
) -> tuple[int, bytes]:
    """Return a script's exit code and stderr. If ``stdin`` fails, the script's input ends early."""
    meter = current_meter()
    errors: list[TargetError] = []

    def blocks() -> Iterator[bytes]:
        try:
            for block in stdin:
                meter.count(len(block))
                yield block
        except TargetError as exc:
            errors.append(exc)

    stderr = bytearray()
    code = await run_script(script, env=env, become=become, stdin=blocks(), on_stderr=stderr.extend)
    if errors:
        raise errors[0]
    return code, bytes(stderr)

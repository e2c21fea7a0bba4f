"""Transfer files and folders to a POSIX target over SSH. See docs/internals/adr/0011.

A small file goes inline, with its script through the work shell, in one round trip. A picture is
fed to that shell unencoded, after its script. A large file is streamed to its script on a channel
of its own. Folders are streamed as tar archives over several channels. The work shell prints a
small file that is read, and a large one is streamed.
"""

from __future__ import annotations

import asyncio
import base64
import os
import posixpath
from collections.abc import AsyncGenerator, Callable, Iterator, Mapping, Sequence
from contextlib import asynccontextmanager, suppress
from functools import partial

from preflight.errors import PreflightError, Reason, TargetError, TargetUnreachable
from preflight.interfaces.target import (
    DEFAULT_KEEP_BYTES,
    UNCONFIRMED,
    ExecResult,
    KillReport,
    NextChecks,
    Sink,
)
from preflight.interfaces.transfers import LARGE_BYTES, current_meter
from preflight.scripting.lines import LineReader
from preflight.system.cancellation import run_shielded, unwrap_exception_group
from preflight.system.gzip_stream import shared_gzip_bytes
from preflight.targets.posix.archive import (
    MODE_MASK,
    StreamCommand,
    folder_commands,
    script_command,
)
from preflight.targets.posix.facts import Probe
from preflight.targets.posix.files import (
    COMMIT_FOLDER,
    COMMIT_THEN,
    DECODE_THEN,
    DISCARD,
    DISCARD_SCRATCH,
    FILL_SCRATCH,
    LARGE,
    LATE,
    MAKE_FOLDER,
    MAKE_SCRATCH,
    NO_HEAD,
    ONLY_WRITTEN,
    PREPARE,
    READ_UNLESS_LARGE,
    REMOVE,
    STREAM_THEN,
    TAKE_THEN,
    TAKEN,
    WRITE_THEN,
    check_exit,
    check_read,
    check_stream_exit,
    plain_text,
    read_variables,
    temporary_name,
    write_variables,
)
from preflight.targets.posix.lease import Lease
from preflight.targets.posix.shell import MAX_INLINE_BYTES
from preflight.targets.posix.work_shell import Operation, ignore
from preflight.targets.ssh.connection import ConnectionPool
from preflight.targets.ssh.shell import Command, RemoteShell
from preflight.targets.ssh.streams import OnExit, ShellFeeder, StreamReceiver, StreamSender
from preflight.targets.transfer import Download, Upload, describe_os_error

_CLEAN_S = 2.0  # to wait for a temporary file's removal, which then continues unattended
_OUTPUT_BYTES = 4096
_ARCHIVE_CHANNELS = 4


def is_fed(upload: Upload) -> bool:
    """Return whether a file of this size is fed to a work shell."""
    return MAX_INLINE_BYTES < upload.size < LARGE_BYTES


class Files:
    """The file transfers of one account, which all use the same work shell."""

    def __init__(self, connections: ConnectionPool, shell: RemoteShell, probe: Probe) -> None:
        self._connections = connections
        self._shell = shell
        self._probe = probe

    async def put(
        self, upload: Upload, mode: int | None, then: str = "", checks: NextChecks | None = None
    ) -> ExecResult | None:
        """Replace a file atomically; see :class:`ChainingTarget` for ``then`` and ``checks``."""
        env = write_variables(upload, mode, await self._temporary_name())
        if upload.is_compressible and self._probe.has_gzip:
            env |= {"Z": "gzip -dc", "H": await upload.digest()}
            packed = await asyncio.to_thread(shared_gzip_bytes, upload.read(upload.size))
            upload = Upload(upload.path, packed)
        if upload.size <= MAX_INLINE_BYTES:
            return await self._put_inline(upload, env, then, checks)
        env["H"] = env.get("H") or await upload.digest()
        # A feed that fails ends the shell, which removes the temporary paths of other work.
        if is_fed(upload) and not self._shell.temporary_paths:
            return await self._put_fed(upload, env, then, checks)
        return await self._put_streamed(upload, env, then, checks)

    async def _put_inline(
        self, upload: Upload, env: dict[str, str], then: str, checks: NextChecks | None
    ) -> ExecResult | None:
        content = await upload.next_block(MAX_INLINE_BYTES)
        env["TEXT"] = plain_text(content) if self._shell.has_printf else ""  # saves four processes
        script = WRITE_THEN
        if content and self._shell.has_printf and not (env["TEXT"] or env["Z"]):
            script, env["TEXT"] = DECODE_THEN, base64.encodebytes(content).decode()
        script = current_meter().precondition + script
        command = Command(script + then, env, b"" if env["TEXT"] else content, short=True)
        return await self._replace(command, upload.path, checks)

    async def _replace(
        self, command: Command, path: str, checks: NextChecks | None
    ) -> ExecResult | None:
        """Run a command that replaces ``path``, and return the result of the script after that."""
        out = LineReader("out", None, DEFAULT_KEEP_BYTES)
        err = LineReader("err", None, _OUTPUT_BYTES)
        on_kill = current_meter().report_kill
        code = await self._shell.run(command, out.feed, err.feed, on_kill, next_checks=checks)
        return _result_of(code, out, err, path)

    async def _put_fed(
        self, upload: Upload, env: dict[str, str], then: str, checks: NextChecks | None
    ) -> ExecResult | None:
        """Feed a file to the work shell, unless it is already identical.

        As with a stream, a second request replaces the destination if the lease has ended.
        """
        out = LineReader("out", None, DEFAULT_KEEP_BYTES)
        err = LineReader("err", None, _OUTPUT_BYTES)
        feeder = ShellFeeder(upload, self._connections.upload_pace, Lease(self._shell.clock))
        variables = {**env, "N": str(upload.size), "DEADLINE": feeder.lease.deadline}
        script = current_meter().precondition + TAKE_THEN + then
        command = Command(script, variables, short=True, codes_after_data=TAKEN)
        temporary = posixpath.join(posixpath.dirname(upload.path), env["T"])
        upload.announce_size()
        self._shell.temporary_paths.add(temporary)
        try:
            on_kill = current_meter().report_kill
            code = await self._shell.run(command, out.feed, err.feed, on_kill, feeder, checks)
        except TargetUnreachable as exc:
            if feeder.is_complete:
                await feeder.lease.wait_until_expired()
            elif not feeder.is_midway:
                raise
            message = f"can't write {upload.path!r}: {exc.message}"
            raise TargetError(message, Reason.UNKNOWN_OUTCOME) from exc
        finally:  # after an error, the shell exits and removes the file
            self._shell.temporary_paths.discard(temporary)
        if code == NO_HEAD:
            upload.rewind()
            env["T"] = await self._temporary_name()  # it names the shell, which has exited
            return await self._put_streamed(upload, env, then, checks)
        if code == LATE:
            async with self._cleanup(Command(DISCARD, env)) as register:
                register(temporary)
                commit = Command(COMMIT_THEN + then, env, short=True)
                return await self._replace(commit, upload.path, checks)
        return _result_of(code, out, err, upload.path)

    async def _put_streamed(
        self, upload: Upload, env: dict[str, str], then: str, checks: NextChecks | None
    ) -> ExecResult | None:
        """Stream a file, unless it is already identical. That is tested while the channel opens.

        The stream replaces the destination only within its lease. If it takes longer, a request to
        the work shell does that.
        """
        out = LineReader("out", None, DEFAULT_KEEP_BYTES)
        result: ExecResult | None = None
        is_late = False

        def on_exit(code: int | None, stderr: bytes) -> None:
            nonlocal result, is_late
            is_late = code == LATE
            check_exit(0 if code in (ONLY_WRITTEN, LATE) else code, stderr, "write", upload.path)
            if code == 0 and not out.truncated:
                _login_output, _, output = out.captured.partition(env["T"].encode())
                result = ExecResult(stdout=output)

        def on_unconfirmed_cancel() -> None:
            if upload.is_at_end:  # else the target lacks data, and replaces nothing
                report = KillReport(op="put_file", pid=0, how=UNCONFIRMED, elapsed_ms=0)
                current_meter().report_kill(report)

        upload.announce_size()
        lease, script = Lease(self._shell.clock), f'printf %s "$T"{STREAM_THEN}{then}'
        commands = iter([script_command(script, {**env, "DEADLINE": lease.deadline}, upload)])
        async with self._cleanup(Command(DISCARD, env), on_unconfirmed_cancel) as register:
            register(posixpath.join(posixpath.dirname(upload.path), env["T"]))
            prepare = Command(current_meter().precondition + PREPARE, env, short=True)
            try:
                await self._stream(upload.path, commands, on_exit, prepare, on_stdout=out.feed)
            except TargetError as exc:
                if exc.reason is Reason.UNKNOWN_OUTCOME and upload.is_at_end:
                    await lease.wait_until_expired()
                raise
            if is_late:
                commit = Command(COMMIT_THEN + then, env, short=True)
                return await self._replace(commit, upload.path, checks)
        return result

    async def get(self, path: str, into: Sink | None, limit_bytes: int | None) -> bytes:
        """Read a file into a sink, or return its content."""
        download, stderr = Download(path, into, limit_bytes), LineReader("err", None, _OUTPUT_BYTES)
        env = read_variables(path, limit_bytes)
        code = await self._shell.run(Command(READ_UNLESS_LARGE, env), download.feed, stderr.feed)
        if code == LARGE:
            receiver = StreamReceiver(env, download, self._shell.become)
            try:
                await self._connections.with_free_channel(receiver.run)
            except TargetUnreachable as exc:
                raise TargetError(f"can't read {path!r}: {exc.message}") from exc
        else:
            check_read(code, stderr.captured, download)
        return download.content

    @asynccontextmanager
    async def scratch_file(self, data: bytes) -> AsyncGenerator[str]:
        """Yield the path of a private temporary file that holds ``data``."""
        env = {"T": await self._temporary_name()}
        async with self._cleanup(Command(DISCARD_SCRATCH, env), always=True) as register:
            path = await self._run(
                Command(MAKE_SCRATCH, env), "a temporary file in $TMPDIR or /tmp"
            )
            register(path)
            command = script_command(
                FILL_SCRATCH, {"P": path, "S": str(len(data))}, Upload(path, data)
            )
            await self._stream(path, iter([command]), partial(check_exit, verb="write", path=path))
            yield path

    async def put_folder(self, path: str, source: str, names: Sequence[str]) -> None:
        """Create the folder ``path`` atomically from the files ``names`` in ``source``."""
        path = path.rstrip("/") or "/"
        env = {"P": path, "T": await self._temporary_name()}
        temporary = posixpath.join(posixpath.dirname(path), env["T"])
        async with self._cleanup(Command(REMOVE, {"P": temporary})) as register:
            register(temporary)
            try:
                if not await self._send_archives(env, temporary, source, names):
                    await self._send_each(temporary, source, names)
            except OSError as exc:
                reason = f"{exc.filename or source}: {describe_os_error(exc)}"
                raise TargetError(f"can't read the source of {path!r}: {reason}") from exc
            await self._run(Command(COMMIT_FOLDER, env), path)

    async def _temporary_name(self) -> str:
        await self._shell.start()
        return temporary_name(self._probe.pid_scope, self._shell.pid)

    async def _run(self, command: Command, path: str) -> str:
        """Run a step of writing ``path`` and return its output. Raises if the step fails."""
        out, err = LineReader("out", None, _OUTPUT_BYTES), LineReader("err", None, _OUTPUT_BYTES)
        code = await self._shell.run(command, out.feed, err.feed, current_meter().report_kill)
        check_exit(code, err.captured, "write", path)
        return out.captured.decode("utf-8", "surrogateescape")

    @asynccontextmanager
    async def _cleanup(
        self,
        remove: Command,
        on_unconfirmed_cancel: Callable[[], None] = ignore,
        *,
        always: bool = False,
    ) -> AsyncGenerator[Callable[[str], None]]:
        """Run ``remove`` if the block fails, or ``always``.

        Yields a function that registers a path for removal when the shell exits. That covers a
        lost connection, and a shell that is too busy to run ``remove``. If the block is cancelled
        and ``remove`` is not seen to end, ``on_unconfirmed_cancel`` is called.
        """
        paths: set[str] = set()

        def register(path: str) -> None:
            paths.add(path)
            self._shell.temporary_paths.add(path)

        must_remove, is_cancelled = True, False
        removal: Operation | None = None
        try:
            yield register
            must_remove = always
        except asyncio.CancelledError:
            is_cancelled = True
            raise
        finally:
            if must_remove:
                with suppress(PreflightError, TimeoutError):
                    removing = self._shell.run_cleanup(remove, within_s=_CLEAN_S)
                    removal = await run_shielded(removing, within_s=_CLEAN_S + 1)
            if removal is not None or not must_remove:
                self._shell.temporary_paths -= paths
            if is_cancelled and (removal is None or removal.code is None):
                on_unconfirmed_cancel()

    async def _stream(
        self,
        path: str,
        commands: Iterator[StreamCommand],
        on_exit: OnExit,
        prepare: Command | None = None,
        *,
        channels: int = 1,
        on_stdout: Callable[[bytes], None] = ignore,
    ) -> bool:
        """Run the commands that write ``path``, and return whether they were run.

        ``prepare`` runs in the work shell while their channels open. If it prints nothing, the
        commands are not run.
        """
        with unwrap_exception_group():
            async with asyncio.TaskGroup() as group:
                ready = None if prepare is None else group.create_task(self._run(prepare, path))
                sender = StreamSender(
                    self._connections,
                    commands,
                    on_exit,
                    channels=channels,
                    become=self._shell.become,
                    ready=ready,
                    on_stdout=on_stdout,
                )
                try:
                    await sender.run()
                except TargetUnreachable as exc:  # the command may have received everything
                    message = f"can't write {path!r}: {exc.message}"
                    raise TargetError(message, Reason.UNKNOWN_OUTCOME) from exc
        return ready is None or bool(ready.result())

    async def _send_archives(
        self, env: Mapping[str, str], temporary: str, source: str, names: Sequence[str]
    ) -> bool:
        """Create the temporary folder and unpack archives in it. Return False if tar is missing."""
        folders = sorted({os.path.dirname(name) or "." for name in names} | {"."})
        stdin = b"".join(b"./%s\0" % os.fsencode(folder) for folder in folders)
        path, commands = env["P"], folder_commands(temporary, source, names)
        on_exit, prepare = partial(check_stream_exit, folder=path), Command(MAKE_FOLDER, env, stdin)
        return await self._stream(path, commands, on_exit, prepare, channels=_ARCHIVE_CHANNELS)

    async def _send_each(self, temporary: str, source: str, names: Sequence[str]) -> None:
        for name in names:
            with await asyncio.to_thread(open, os.path.join(source, name), "rb") as file:
                mode = os.fstat(file.fileno()).st_mode & MODE_MASK
                await self.put(Upload(f"{temporary}/{name}", file), mode)


def _result_of(code: int, out: LineReader, err: LineReader, path: str) -> ExecResult | None:
    """Raise if a script has failed to replace ``path``, or return the result of the next one."""
    check_exit(0 if code == ONLY_WRITTEN else code, err.captured, "write", path)
    return ExecResult(stdout=out.captured) if code == 0 and not out.truncated else None

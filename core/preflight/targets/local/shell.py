"""Start, supervise and kill local shells, with or without sudo.

Scripts and their variables never appear in arguments, which other accounts can read.
"""

from __future__ import annotations

import asyncio
import glob
import os
import re
import shlex
import subprocess
import sys
import time
from collections.abc import Callable, Iterable, Mapping
from contextlib import closing, suppress
from math import inf

from preflight.control import current_kill_event
from preflight.errors import TargetError
from preflight.interfaces.target import Become, KillReport, OnKill
from preflight.scripting.posix import hold_back
from preflight.system.cancellation import run_shielded, wait_unless
from preflight.system.open_files import ORIGINAL_LIMIT
from preflight.system.pipe_reader import PipeReader
from preflight.system.processes import KILL_S, TERM_S, Process, StopReport
from preflight.targets.local import guard
from preflight.targets.local.pipes import PipeWriter
from preflight.targets.posix.background import FINISH_S, WAIT_FOR_READERS
from preflight.targets.posix.kill import (
    MARK,
    STANDALONE_FUNCTIONS,
    KillResult,
    kill_with_grace,
    new_operation_id,
    strongest_signal,
)
from preflight.targets.posix.shell import RUN, assignment, boot_text, new_token, operation_text
from preflight.targets.posix.sudo import SudoAuthLock, SudoHandshake, sudo_missing
from preflight.targets.posix.work_shell import WorkShell, ignore
from preflight.targets.transfer import describe_os_error

_DRAIN_S = 0.5  # a daemon may keep writing to the pipes after its script has exited
_LAST_OUTPUT_S = 0.5  # for what a script's children print just after it has exited
_SIGNAL_S = 2.0  # for sudo to send a signal
_KILL_SCRIPT_S = _SIGNAL_S + TERM_S + KILL_S
_STOP_S = 28.0  # covers every step, including stopping a sudo that hangs

# An environment string holds 128 KiB (MAX_ARG_STRLEN), and a character takes up to four bytes.
_MAX_ENV_SCRIPT = 25_000
_RUN_FROM_ENV = f'pf_run=${RUN}; unset {RUN}; eval "$pf_run"'

# A longer script is sent ahead of its own stdin, and so is one for sudo, which clears the
# environment. ``read`` consumes one byte at a time and leaves the rest alone. A truncated script is
# not run.
_RUN_FROM_STDIN = r"""
pf_run=$(
  while IFS= read -r line; do
    [ "$line" != {end} ] || exit 0
    printf '%s\n' "$line"
  done
  exit 1
) || exit 126
eval "$pf_run"
"""
_OPERATION_ID = re.compile(rf"(?:^|\0){MARK}=([0-9a-f]+)\0".encode())


async def run_script(
    script: str,
    *,
    env: Mapping[str, str] | None = None,
    become: Become | None = None,
    stdin: Iterable[bytes] = (),
    on_stdout: Callable[[bytes], None] = ignore,
    on_stderr: Callable[[bytes], None] = ignore,
    on_kill: OnKill | None = None,
) -> int:
    """Run a script in a new shell and return its exit code. Cancellation kills all it started."""
    op = new_operation_id()
    exports, env = hold_back(env)
    shell = _ShellProcess(exports + script, {**env, MARK: op}, become, on_stdout, on_stderr)
    with closing(shell):
        try:
            await shell.communicate(stdin)
        except asyncio.CancelledError:
            await shell.cancel(on_kill)
            raise
        shell.leave_running()
    return shell.exit_code


class LocalShell:
    """A work shell for the engine's short scripts, which saves starting a shell for each."""

    def __init__(self, become: Become | None, sudo: SudoAuthLock) -> None:
        self._become = become
        self._sudo = sudo
        self._generation = sudo.generation
        self._work = WorkShell()
        self._shell: _ShellProcess | None = None
        self._watcher: asyncio.Task[None] | None = None
        self._inherited: object = None

    async def start(self) -> None:
        """Start the shell unless it is running."""
        await self._ensure_running()

    async def run(
        self,
        script: str,
        env: Mapping[str, str] | None,
        on_stdout: Callable[[bytes], None],
        on_stderr: Callable[[bytes], None],
        on_kill: OnKill | None,
    ) -> int:
        """Run a script and return its exit code. Cancellation kills the shell's process group."""
        shell = await self._ensure_running()
        operation = self._work.begin(on_stdout, on_stderr)
        try:
            op = new_operation_id()
            shell.stdin.write(operation_text(operation.token, op, script, env=env, short=True))
            await operation.ended.wait()
        except asyncio.CancelledError:
            await shell.cancel(on_kill)
            raise
        finally:
            self._work.detach()
            if operation.code is None:
                await self.close()
        return shell.exit_code if operation.code is None else operation.code

    async def close(self) -> None:
        """Let the shell exit, and kill it if it does not."""
        shell, self._shell = self._shell, None
        if self._watcher is not None:
            self._watcher.cancel()
        if shell is not None:
            with closing(shell):
                await shell.shut_down()

    async def _ensure_running(self) -> _ShellProcess:
        """Return a live shell that has the engine's current environment and directory."""
        directory = os.stat(".")
        inherited = dict(os.environ), directory.st_dev, directory.st_ino
        current = self._work.usable and inherited == self._inherited
        generation = self._sudo.generation
        if not current or self._shell is None or self._shell.process.has_exited():
            self._shell = await self._replace()
        elif self._become and self._generation != generation:
            await self._sudo.try_again(self._become, self._replace)
        self._inherited, self._generation = inherited, generation
        return self._shell

    async def _replace(self) -> _ShellProcess:
        """Start a new shell, and only then close the old one."""
        work = WorkShell()
        boot = work.begin()
        shell = _ShellProcess("exec sh", {}, self._become, work.feed_stdout, work.feed_stderr)
        watcher = asyncio.create_task(_watch_exit(shell, work))
        try:
            await shell.authenticate()
            shell.stdin.write(boot_text(boot.token))
            await boot.ended.wait()
            await self.close()
        except BaseException:
            watcher.cancel()
            with closing(shell):
                await shell.shut_down()
            raise
        self._work, self._shell, self._watcher = work, shell, watcher
        return shell


async def _watch_exit(shell: _ShellProcess, work: WorkShell) -> None:
    """Report the shell's exit, even if one of its children keeps the pipes open."""
    await shell.process.exited.wait()
    await shell.drain()
    work.on_exit()


class _ShellProcess:
    """A ``sh`` process in its own group, with its pipes."""

    def __init__(
        self,
        script: str,
        env: Mapping[str, str],
        become: Become | None,
        on_stdout: Callable[[bytes], None],
        on_stderr: Callable[[bytes], None],
    ) -> None:
        self._become = become
        self._op = env.get(MARK, "")
        self._keeps_group = False
        sudo = self._sudo = SudoHandshake(become, on_stderr) if become else None
        self._preamble = b""
        try:
            if sudo is not None:
                loader, self._preamble = stdin_loader(script, {**_own_locale(), **env})
                loader = f"unset LC_ALL; {loader}"
                self.process = _spawn(sudo.argv("sh", loader), {"LC_ALL": "C"})
            elif len(script) < _MAX_ENV_SCRIPT:
                self.process = _spawn(["sh", "-c", _RUN_FROM_ENV], {**env, RUN: script})
            else:
                loader, self._preamble = stdin_loader(script, {})
                self.process = _spawn(["sh", "-c", loader], env)
        except (OSError, ValueError) as exc:  # ValueError: a NUL or an unencodable character
            if become and isinstance(exc, FileNotFoundError):
                raise sudo_missing(become.user) from exc
            program = "sudo" if become else "sh"
            raise TargetError(f"can't start {program}: {describe_os_error(exc)}") from exc
        guard.register(self.process.pid, self._op)
        self.stdin = PipeWriter(self.process)
        self._stdin_link = _pipe_link(self.process.stdin_fd)
        stderr = self.process.stderr_fd
        self._readers = (
            PipeReader(self.process.stdout_fd, on_stdout),
            PipeReader(stderr, sudo.feed, sudo.close) if sudo else PipeReader(stderr, on_stderr),
        )

    @property
    def exit_code(self) -> int:
        """The exit code after :meth:`close`; 128 + n if signal n killed the shell."""
        code = self.process.returncode or 0
        return code if code >= 0 else 128 - code

    async def authenticate(self) -> None:
        """Authenticate with sudo, if it is used, and send the script."""
        if self._sudo is not None:
            try:
                await self._sudo.authenticate(self.stdin.write)
            except TargetError:
                await self.shut_down()
                raise
            except asyncio.CancelledError:
                self.stdin.close()  # sudo is waiting for input, and our signals to it are denied
                raise
        self.stdin.write(self._preamble)

    async def communicate(self, stdin: Iterable[bytes]) -> None:
        """Send ``stdin``, and wait for the script to exit and for the rest of its output."""
        await self.authenticate()
        if self._become is not None and sys.platform == "linux":
            # Lets the other account open /dev/stdin. Only a pipe's holders have a path to it.
            with suppress(OSError):
                os.fchmod(self.process.stdin_fd, 0o644)
        self.stdin.finish(stdin)
        await self.process.wait_exit()
        await self.drain()
        is_output_held = any(reader.is_open for reader in self._readers)
        if is_output_held and not await self.process.wait_group_exit(_LAST_OUTPUT_S) and self._op:
            await self._wait_for_readers()
        await self.drain()

    async def _wait_for_readers(self) -> None:
        """Wait for the processes of the group that read the rest of a pipe."""
        outputs = map(_pipe_link, (self.process.stdout_fd, self.process.stderr_fd))
        arguments = shlex.join([str(self.process.pid), *outputs, self._stdin_link])
        script = f"{WAIT_FOR_READERS}pf_wait_for_readers {arguments}"
        await _run_helper(script, self._become, FINISH_S + _KILL_SCRIPT_S)

    async def drain(self) -> None:
        """Read the output that is left in the pipes."""
        for reader in self._readers:
            await reader.drain(_DRAIN_S)

    def leave_running(self) -> None:
        """Spare the script's processes, and keep their pipes readable to prevent SIGPIPE."""
        self._keeps_group = True
        outputs = self.process.stdout_fd, self.process.stderr_fd
        for reader, fd in zip(self._readers, outputs, strict=True):
            if reader.is_open:
                reader.close()
                _start_discarding(fd)

    async def shut_down(self) -> None:
        """Close stdin and wait for the exit, killing the group if it takes too long."""
        self.stdin.close()
        if not await run_shielded(self.process.wait_exit(KILL_S), within_s=KILL_S + 1):
            await run_shielded(self.process.kill(), within_s=KILL_S + 1)

    def close(self) -> None:
        """Release the pipes, and kill the group unless it is to be left running."""
        self.stdin.close()
        for reader in self._readers:
            reader.close()
        if self._keeps_group:
            self.process.reap()
        else:
            self.process.kill_and_reap()
        guard.unregister(self.process.pid)

    async def cancel(self, on_kill: OnKill | None) -> None:
        """Kill the group and the script's other processes, even if cancelled again."""
        await run_shielded(self._cancel(on_kill), within_s=_STOP_S)

    async def _cancel(self, on_kill: OnKill | None) -> None:
        # A password that sudo has not accepted must not be tried again.
        become = self._become if self._sudo is not None and self._sudo.accepted else None
        report = await self._stop_group(become)
        detached = KillResult()
        if self._op:
            detached = await _kill_detached(self._op, become, was_killed=report.how == "SIGKILL")
        if on_kill is not None:
            on_kill(
                KillReport(
                    op="exec",
                    pid=self.process.pid,
                    how=strongest_signal(report.how, detached.how),
                    elapsed_ms=report.elapsed_ms,
                    survivors=sorted({*report.survivors, *detached.survivors}),
                )
            )

    async def _stop_group(self, become: Become | None) -> StopReport:
        process, force = self.process, current_kill_event()
        if become is None:
            return await process.stop(force=force)
        # Our own signals are often denied. If not, a second SIGTERM would end the script's trap.
        start = time.monotonic()
        how, survivors = "SIGTERM", list[int]()
        if not force.is_set():
            await self._signal_as(become, "TERM")
        if not await wait_unless(force, process.wait_group_exit(TERM_S)):
            await self._signal_as(become, "KILL")
            how, survivors = "SIGKILL", (await process.stop(term_s=0.1)).survivors
        elapsed_ms = round((time.monotonic() - start) * 1000, 1)
        return StopReport(how=how, elapsed_ms=elapsed_ms, survivors=survivors)

    async def _signal_as(self, become: Become, signal_name: str) -> None:
        if self.process.pid > 1 and self.process.returncode is None:
            await _run_helper(f"kill -s {signal_name} -- -{self.process.pid}", become, _SIGNAL_S)


def _pipe_link(fd: int) -> str:
    """Return how ``/proc`` shows a pipe."""
    return f"pipe:[{os.fstat(fd).st_ino}]"


def _spawn(argv: list[str], variables: Mapping[str, str]) -> Process:
    """Start a program with the operator's environment and limit on open files."""
    env = {**os.environ, **variables}
    limit = env.pop(ORIGINAL_LIMIT, "")
    if not limit.isdecimal():
        return Process(argv, env=env)
    restore = f"ulimit -S -n {limit} 2>/dev/null; "
    if argv[0] == "sh":
        return Process(["sh", "-c", restore + argv[2]], env=env)
    return Process(["sh", "-c", restore + 'exec "$@"', "sh", *argv], env=env)


def _own_locale() -> dict[str, str]:
    """Return the ``LC_ALL`` that a script gets back, since only sudo runs in the C locale."""
    return {"LC_ALL": os.environ["LC_ALL"]} if "LC_ALL" in os.environ else {}


def _start_discarding(fd: int) -> None:
    """Start a ``cat`` that reads a pipe until its last writer exits.

    It is orphaned to init, and keeps no other file, folder or variable of the run.
    """
    with suppress(OSError):  # the command itself has finished, so this must not fail it
        if sys.platform != "win32":
            os.set_blocking(fd, True)
        subprocess.call(
            ["sh", "-c", "exec 3<&0; cat <&3 3<&- &"],
            stdin=fd,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            cwd="/",
            env={"PATH": os.environ.get("PATH", os.defpath)},
            start_new_session=True,
        )


def stdin_loader(script: str, env: Mapping[str, str]) -> tuple[str, bytes]:
    """Return a shell command and the input from which it loads and runs ``script``."""
    if "\0" in script:
        raise ValueError("embedded null byte")
    end = new_token()
    exports = b"".join(b"export %s\n" % assignment(*item) for item in env.items())
    program = exports + f"{script}\n{end}\n".encode("utf-8", "surrogateescape")
    return _RUN_FROM_STDIN.format(end=end), program


async def _run_helper(script: str, become: Become | None, within_s: float) -> str:
    """Run a script that signals or watches processes and return its output, ignoring failures."""
    output = bytearray()
    with (
        suppress(TimeoutError, TargetError),
        closing(_ShellProcess(script, {}, become, output.extend, ignore)) as shell,
    ):
        try:
            async with asyncio.timeout(within_s):
                await shell.communicate(())
        finally:
            await run_shielded(shell.process.kill(), within_s=KILL_S + 1)
    return output.decode("ascii", "replace")


async def _kill_detached(op: str, become: Become | None, *, was_killed: bool) -> KillResult:
    """Kill the processes of ``op`` that have left its group, with the script that SSH uses.

    That script also removes the file of a ``#!`` script whose group ``was_killed`` with SIGKILL.
    """
    since = time.monotonic()
    await asyncio.sleep(0)  # let scripts that are cancelled together share one scan
    if become is None and not was_killed and op not in _running_operations(since):
        return KillResult()
    result = KillResult()

    async def kill(grace: int) -> None:
        nonlocal result
        script = f"{STANDALONE_FUNCTIONS}pf_kill {op} - 0 {grace}"
        result = KillResult.parse((await _run_helper(script, become, _KILL_SCRIPT_S)).split())

    await kill_with_grace(kill)
    return result


_last_scan: tuple[float, set[str]] = (-inf, set())


def _running_operations(since: float) -> set[str]:
    """Return the ids of this account's live operations, from a scan made after ``since``."""
    global _last_scan
    if _last_scan[0] <= since:
        _last_scan = time.monotonic(), set[str]()
        for folder in glob.glob("/proc/[0-9]*"):
            with suppress(OSError), open(f"{folder}/environ", "rb") as file:
                if match := _OPERATION_ID.search(file.read()):
                    _last_scan[1].add(match[1].decode())
    return _last_scan[1]

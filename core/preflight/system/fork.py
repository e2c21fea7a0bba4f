"""Run a function in a copy of this process, which saves the time and memory of its imports.

The child is like one from ``asyncio.create_subprocess_exec`` with pipes: it has a new stdin and
stdout, our stderr, and none of our other files. ``multiprocessing`` would leave those open, and a
child that holds a run's socket makes a dead run look alive.
"""

from __future__ import annotations

import asyncio
import gc
import os
import signal
import sys
import traceback
from collections.abc import Callable
from contextlib import ExitStack
from typing import NoReturn

assert sys.platform == "linux"  # the system libraries of macOS do not survive a fork

_POLL_S = 0.005


def can_fork() -> bool:
    """Return whether this is the only thread. Another's locks would stay locked in the child."""
    try:
        return len(os.listdir("/proc/self/task")) == 1
    except OSError:
        return False


class ForkedProcess:
    """A child with part of the interface of ``asyncio.subprocess.Process``."""

    def __init__(
        self, pid: int, stdin: asyncio.WriteTransport, stdout: asyncio.StreamReader
    ) -> None:
        self._pid = pid
        self.stdin = stdin
        self.stdout = stdout
        self.returncode: int | None = None

    def kill(self) -> None:
        if not self._has_exited():
            os.kill(self._pid, signal.SIGKILL)

    async def wait(self) -> None:
        while not self._has_exited():  # noqa: ASYNC110  # asyncio watches only its own children
            await asyncio.sleep(_POLL_S)

    def _has_exited(self) -> bool:
        if self.returncode is None:
            try:
                pid, status = os.waitpid(self._pid, os.WNOHANG)
            except ChildProcessError:  # SIGCHLD is ignored, so the system has reaped it
                pid, status = self._pid, 0
            if pid:
                self.returncode = os.waitstatus_to_exitcode(status)
        return self.returncode is not None


async def fork(main: Callable[[], None]) -> ForkedProcess:
    """Start a child that calls ``main`` and exits. Raises ``OSError``."""
    with ExitStack() as child_ends, ExitStack() as on_error:
        child_stdin, write_fd = os.pipe()
        child_ends.callback(os.close, child_stdin)
        to_child = on_error.enter_context(os.fdopen(write_fd, "wb", 0))
        read_fd, child_stdout = os.pipe()
        child_ends.callback(os.close, child_stdout)
        from_child = on_error.enter_context(os.fdopen(read_fd, "rb", 0))
        gc.freeze()  # a collection would write to the shared pages, and so copy them
        pid = os.fork()
        if pid == 0:
            _run_child(main, child_stdin, child_stdout)
        on_error.pop_all()
    loop, stdout = asyncio.get_running_loop(), asyncio.StreamReader()
    stdin, _ = await loop.connect_write_pipe(asyncio.Protocol, to_child)
    await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(stdout), from_child)
    return ForkedProcess(pid, stdin, stdout)


def _run_child(main: Callable[[], None], stdin: int, stdout: int) -> NoReturn:
    """Never return or raise, since the callers' cleanup is the parent's to do."""
    status = 1
    try:
        signal.set_wakeup_fd(-1)
        os.dup2(stdin, 0)
        os.dup2(stdout, 1)
        # The parent's objects still name these descriptors, so their numbers must not be reused.
        null = os.open(os.devnull, os.O_RDWR)
        for fd in {int(name) for name in os.listdir("/proc/self/fd")} - {0, 1, 2, null}:
            try:
                os.dup2(null, fd, inheritable=False)
            except OSError:  # inherited with a number above the limit, which no new file gets
                os.close(fd)
        main()
        status = 0
    except Exception:
        traceback.print_exc()
    finally:
        os._exit(status)

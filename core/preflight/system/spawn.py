"""Start preflight's own helper processes: the engine, the console and workers."""

from __future__ import annotations

import signal
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import IO

import preflight
from preflight.system.duplex import Endpoint

_PACKAGE_ROOT = Path(preflight.__file__).parent.parent


def module_command(module: str) -> list[str]:
    """Return the command line that runs one of our modules.

    It imports nothing from the working directory and needs no environment variable, which local
    tasks would inherit.
    """
    if (_PACKAGE_ROOT / "engine.json").exists():  # running from a bundle's zipapp, not installed
        return [sys.executable, str(_PACKAGE_ROOT), module]
    return [sys.executable, "-P", "-m", module]


if sys.platform == "win32":
    import os

    def start_detached(
        argv: Sequence[str], channel: Endpoint, log: IO[bytes]
    ) -> subprocess.Popen[bytes]:
        """Start a process that outlives the terminal and writes to ``log``."""
        return subprocess.Popen(
            argv,
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
            startupinfo=_startup_info(channel),
            # A hidden console, shared with its children so that they can receive Ctrl-Break.
            creationflags=subprocess.CREATE_NO_WINDOW | subprocess.CREATE_NEW_PROCESS_GROUP,
        )

    def start_foreground(
        argv: Sequence[str], channel: Endpoint | None = None
    ) -> subprocess.Popen[bytes]:
        """Start a process on the current terminal."""
        return subprocess.Popen(argv, startupinfo=_startup_info(channel) if channel else None)

    def interrupt(process: subprocess.Popen[bytes]) -> None:
        """Terminate a detached process during startup: Ctrl-C cannot reach its console."""
        process.terminate()

    def _startup_info(channel: Endpoint) -> subprocess.STARTUPINFO:
        for handle in channel.handles():
            os.set_handle_inheritable(handle, True)
        return subprocess.STARTUPINFO(lpAttributeList={"handle_list": channel.handles()})

else:

    def start_detached(
        argv: Sequence[str], channel: Endpoint, log: IO[bytes]
    ) -> subprocess.Popen[bytes]:
        """Start a process that outlives the terminal and writes to ``log``."""
        return subprocess.Popen(
            argv,
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
            pass_fds=[channel.fileno()],
            start_new_session=True,
        )

    def start_foreground(
        argv: Sequence[str], channel: Endpoint | None = None
    ) -> subprocess.Popen[bytes]:
        """Start a process on the current terminal."""
        return subprocess.Popen(argv, pass_fds=[channel.fileno()] if channel else [])

    def interrupt(process: subprocess.Popen[bytes]) -> None:
        """Forward Ctrl-C to a detached process."""
        process.send_signal(signal.SIGINT)


async def run_child(command: Sequence[str | Path], stdin: bytes = b"") -> tuple[int, bytes]:
    """Return a child's exit code and stdout. A cancel kills it, even while the loop is closing.

    As in a shell, a child that cannot start has the exit code 127.
    """
    try:
        return await _run_child(command, stdin)
    except OSError:  # such as a full disk, or a Python that an upgrade has removed
        return 127, b""


async def _run_child(command: Sequence[str | Path], stdin: bytes) -> tuple[int, bytes]:
    import asyncio  # most callers of this module start before asyncio is needed
    from tempfile import TemporaryFile

    with TemporaryFile() as source, TemporaryFile() as output:
        source.write(stdin)
        source.seek(0)
        child = subprocess.Popen(command, stdin=source, stdout=output, stderr=subprocess.DEVNULL)  # noqa: ASYNC220
        try:
            await asyncio.to_thread(child.wait)
        finally:  # without awaiting
            child.kill()
            child.wait()
        output.seek(0)
        return child.returncode, output.read()

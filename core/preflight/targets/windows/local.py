"""``transport: local`` on Windows: the agent runs as a child process and talks over pipes.

The agent runs in ``pwsh.exe`` if Windows PowerShell 5.1 is not installed.
"""

from __future__ import annotations

import asyncio
import logging
import os
import shlex
import subprocess
import sys
from collections.abc import Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import cast

from msgspec.structs import replace

from preflight.errors import TargetUnreachable
from preflight.targets.local.tcp import connect_tcp
from preflight.targets.windows.link import Link, LinkListener, ProcessExitedError, StartError
from preflight.targets.windows.target import WindowsTarget

_log = logging.getLogger(__name__)

# With its own hidden console, the agent neither receives the operator's Ctrl-C nor changes the
# code page of the operator's window.
_CREATION_FLAGS = subprocess.CREATE_NO_WINDOW if sys.platform == "win32" else 0

_DRAIN_S = 0.2
"""Time to wait for output after an exit. A background program may keep the pipes open."""


class LocalWindowsTarget(WindowsTarget):
    """The Windows machine that the engine runs on."""

    is_local = True
    connect_tcp = staticmethod(connect_tcp)

    def __init__(self, name: str, environment: Mapping[str, str] | None = None) -> None:
        super().__init__(name, partial(_open_link, environment=environment))

    async def __aenter__(self) -> LocalWindowsTarget:
        await super().__aenter__()
        hello = (await self._session(None)).hello
        self.account = replace(self.account, mac="", unelevated=hello.get("elevated") is False)
        return self


def find_powershell() -> Path:
    """Return Windows PowerShell 5.1, or PowerShell 7 where that is not installed."""
    built_in = _system_directory() / "WindowsPowerShell" / "v1.0" / "powershell.exe"
    if built_in.is_file() and built_in.with_name("Modules").is_dir():  # Wine has only a stub
        return built_in
    # shutil.which would prefer a pwsh.exe in the current directory.
    default = Path(os.environ.get("PROGRAMFILES", ""), "PowerShell", "7")
    for directory in (*map(Path, os.get_exec_path()), default):
        if directory.is_absolute() and os.path.isfile(directory / "pwsh.exe"):
            return directory / "pwsh.exe"
    raise TargetUnreachable(
        f"found neither Windows PowerShell in {built_in.parent} nor pwsh.exe on PATH: "
        "install PowerShell"
    )


def _system_directory() -> Path:
    """Return the native System32, which a 32-bit Python sees as Sysnative."""
    name = "Sysnative" if "PROCESSOR_ARCHITEW6432" in os.environ else "System32"
    return Path(os.environ.get("SYSTEMROOT", r"C:\Windows"), name)


async def _open_link(
    command: str, listener: LinkListener, environment: Mapping[str, str] | None = None
) -> Link:
    name, *arguments = shlex.split(command)
    program = find_powershell() if name == "powershell.exe" else _system_directory() / name
    env = {**os.environ, **(environment or {})}
    if program.name == "powershell.exe":
        # If this was inherited from PowerShell 7, 5.1 would load that version's modules and fail.
        env.pop("PSMODULEPATH", None)
    return await ProcessLink.open([str(program), *arguments], env, listener)


class ProcessLink(asyncio.SubprocessProtocol):
    """A link to a child process.

    The child is not put in a job object, so that programs which a task starts in the background
    outlive the run. If the engine is killed, the agent sees its input end and stops its work.
    """

    _transport: asyncio.SubprocessTransport

    def __init__(self, listener: LinkListener) -> None:
        self.sent_bytes = 0
        self._listener = listener
        self._writable = asyncio.Event()
        self._writable.set()
        self._closed = asyncio.Event()

    @classmethod
    async def open(
        cls, argv: Sequence[str], env: Mapping[str, str], listener: LinkListener
    ) -> ProcessLink:
        """Start the process, or raise :class:`TargetUnreachable`."""
        _log.debug("starting %s", argv[0])
        try:
            _, link = await asyncio.get_running_loop().subprocess_exec(
                lambda: cls(listener), *argv, env=env, creationflags=_CREATION_FLAGS
            )
        except OSError as exc:
            raise StartError(f"cannot start {argv[0]}: {exc.strerror}") from exc
        return link

    async def write(self, lines: bytes) -> None:
        """Send lines, and wait while the pipe is full."""
        stdin = cast("asyncio.WriteTransport", self._transport.get_pipe_transport(0))
        if not stdin.is_closing():
            self.sent_bytes += len(lines)
            stdin.write(lines)
            await self._writable.wait()

    async def close(self) -> None:
        """Kill the process if it is still running, and wait for its exit."""
        self._transport.close()
        await self._closed.wait()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast("asyncio.SubprocessTransport", transport)

    def pipe_data_received(self, fd: int, data: bytes) -> None:
        """Forward stdout and stderr to the listener."""
        (self._listener.on_out if fd == 1 else self._listener.on_err)(data)

    def pause_writing(self) -> None:
        self._writable.clear()

    def resume_writing(self) -> None:
        self._writable.set()

    def process_exited(self) -> None:
        """Close the link soon, even if the pipes stay open."""
        asyncio.get_running_loop().call_later(_DRAIN_S, self.connection_lost, None)

    def connection_lost(self, exc: Exception | None) -> None:
        """Report the exit to the listener, once."""
        if self._closed.is_set():
            return
        self._closed.set()
        self._writable.set()
        self._transport.close()
        code = self._transport.get_returncode() or 0
        self._listener.on_closed(ProcessExitedError(f"PowerShell exited with code {code}", code))

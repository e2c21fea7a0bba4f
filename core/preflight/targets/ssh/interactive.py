"""Connect this process's terminal to a login shell, with the same login as a run."""

from __future__ import annotations

import asyncio
import os
import shutil
import sys
import threading
from collections.abc import Callable, Mapping
from contextlib import suppress

from preflight.errors import TargetError
from preflight.interfaces.sudo import LoginRefusedError
from preflight.project.inventory.hosts import Host
from preflight.system.asyncssh_adapter import asyncssh
from preflight.system.cancellation import wait_at_most
from preflight.system.terminal import raw_input_mode
from preflight.targets.ssh.connection import Connection, ConnectionPool
from preflight.targets.ssh.handshake import describe_error
from preflight.targets.ssh.route import find_route

_RESIZE_POLL_S = 0.2  # Windows has no signal for it
_DISCONNECT = (b"\r~.", b"\n~.")  # as in OpenSSH


class _Screen(asyncssh.SSHClientSession[bytes]):
    def __init__(self) -> None:
        self.closed = asyncio.Event()

    def connection_made(self, chan: asyncssh.SSHClientChannel[bytes]) -> None:
        self.channel = chan

    def data_received(self, data: bytes, datatype: int | None) -> None:
        sys.stdout.buffer.write(data)
        sys.stdout.buffer.flush()

    def connection_lost(self, exc: Exception | None) -> None:
        self.closed.set()


class Keyboard:
    """Reads the terminal in a thread. A read cannot be stopped, so it outlasts the shell."""

    def __init__(self) -> None:
        self._reader: threading.Thread | None = None

    def start(self, read_keys: Callable[[], None]) -> None:
        """Start the thread. Once the event loop has closed, it ends with its next read."""
        self._reader = threading.Thread(target=read_keys, daemon=True)
        self._reader.start()

    def wait_for_enter(self) -> None:
        """Wait for a line, after the event loop has closed. A pending read gets it first."""
        if self._reader is not None and self._reader.is_alive():
            self._reader.join()
        else:
            input()


async def run_shell(
    host: Host,
    notify: Callable[[str], None],
    keyboard: Keyboard,
    typed: Mapping[str, str],
    on_refusal: Callable[[str], None],
) -> None:
    """Run a shell until it exits or ``~.`` begins a line. Raises :class:`TargetError`.

    Only ``keyboard`` can read the terminal afterwards, so the process must exit soon.
    ``typed`` are passwords by account, and ``on_refusal`` gets an account that refuses its own.
    """
    route = await find_route(host)
    connections, account = ConnectionPool(route), route[-1].account
    try:
        if not await connections.try_password("" if host.password else typed.get(account, "")):
            on_refusal(account)
        connection = await connections.main()
        for notice in connection.notices:
            notify(str(notice))
        with raw_input_mode():
            await _relay(connection, keyboard)
    except LoginRefusedError:
        on_refusal(account)
        raise
    finally:
        await connections.close()


async def _relay(connection: Connection, keyboard: Keyboard) -> None:
    screen, size, loop = _Screen(), shutil.get_terminal_size(), asyncio.get_running_loop()
    try:
        async with asyncio.timeout(connection.endpoint.timeout):
            await connection.ssh.create_session(  # pyright: ignore[reportUnknownMemberType]
                lambda: screen,
                encoding=None,
                request_pty="force",
                term_type=os.environ.get("TERM") or "xterm-256color",
                term_size=(size.columns, size.lines),
            )
    except (OSError, asyncssh.Error) as exc:
        raise TargetError(f"the server started no shell: {describe_error(exc)}") from exc
    connection.confirm_login()
    channel = screen.channel

    def send(data: bytes) -> None:
        with suppress(BrokenPipeError):
            channel.write(data)

    def read_keys() -> None:
        recent = b"\r"
        with suppress(OSError, RuntimeError), open(0, "rb", 0, closefd=False) as keys:
            while data := keys.read(4096):
                recent = recent[-2:] + data
                if any(escape in recent for escape in _DISCONNECT):
                    break
                loop.call_soon_threadsafe(send, data)
        with suppress(RuntimeError):  # the loop has closed
            loop.call_soon_threadsafe(screen.closed.set)

    keyboard.start(read_keys)
    while not screen.closed.is_set():
        await wait_at_most(_RESIZE_POLL_S, screen.closed)
        if size != (size := shutil.get_terminal_size()):
            channel.change_terminal_size(size.columns, size.lines)
    if not connection.is_open and channel.get_returncode() is None:
        raise connection.lost_error()

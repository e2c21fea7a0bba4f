"""The engine's side of the link: send the record and receive operators' requests.

Clients are served from the record on disk, so a stalled client costs nothing and a late one misses
nothing. Events are buffered in memory only when the record cannot be written.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Awaitable, Callable
from pathlib import Path
from types import TracebackType
from typing import TypeAlias, cast

import msgspec

from preflight.control import RunControl
from preflight.events import Event, PluginStderr, TaskOutput, WireFrame, encode
from preflight.run.link.protocol import SOCKET_NAME, LinkRequest
from preflight.system import sockets

_CHUNK_BYTES = 256 * 1024
_MAX_REQUEST_BYTES = 64 * 1024
_MAX_OVERFLOW_BYTES = 16 * 1024 * 1024  # buffer for events that could not be recorded
_BULK_EVENTS = TaskOutput | PluginStderr | WireFrame  # dropped once that buffer is full
# The time that clients get to catch up when the engine exits.
_DRAIN_TIMEOUT_S = 2.0
_TURNS_TO_ACCEPT = 5  # of the event loop, from a client's connect to the start of its handler

Serve: TypeAlias = Callable[[asyncio.StreamReader, asyncio.StreamWriter], Awaitable[None]]


class LinkServer:
    """An async context manager that serves one run's record and accepts requests."""

    def __init__(
        self,
        folder: Path,
        record: Path,
        control: RunControl,
        *,
        inspect: Callable[[str], None] = lambda plugin: None,
        show_wire: Callable[[], None] = lambda: None,
        serve_sudo: Serve | None = None,
    ) -> None:
        self._serve_sudo = serve_sudo
        self._inspect = inspect
        self._show_wire = show_wire
        self._folder = folder
        self._record = record
        self._control = control
        self._server: asyncio.Server | None = None
        self._clients: set[_Client] = set()
        self._overflow = bytearray()
        self._ended = False

    async def __aenter__(self) -> LinkServer:
        path = self._folder / SOCKET_NAME
        self._server = await sockets.listen(path, self._serve, limit=_MAX_REQUEST_BYTES)
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, exc: BaseException | None, tb: TracebackType | None
    ) -> None:
        self._ended = True
        self.wake()
        try:
            await self._stop_listening()
            if serving := [client.task for client in self._clients]:
                await asyncio.wait(serving, timeout=_DRAIN_TIMEOUT_S)
        finally:  # when cancelled, do not wait for clients
            for client in tuple(self._clients):
                client.writer.transport.abort()  # without flushing
        if serving:
            await asyncio.wait(serving, timeout=_DRAIN_TIMEOUT_S)

    async def _stop_listening(self) -> None:
        """Close the server, once those who have just connected are among the clients.

        asyncio leaks a connection that it has accepted, but not passed on, when its server closes.
        """
        try:
            sockets.remove(self._folder / SOCKET_NAME)  # nobody else can connect now
            for _ in range(_TURNS_TO_ACCEPT):
                await asyncio.sleep(0)
        finally:
            if self._server is not None:
                self._server.close()

    def wake(self) -> None:
        """Notify all clients' senders that the record has grown, without blocking."""
        for client in self._clients:
            client.has_data.set()

    def relay(self, event: Event) -> None:
        """Buffer an event that could not be recorded. Clients receive it after the record."""
        if len(self._overflow) < _MAX_OVERFLOW_BYTES or not isinstance(event, _BULK_EVENTS):
            self._overflow += encode(event)
            self.wake()

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        client = _Client(writer)
        self._clients.add(client)
        try:
            async with asyncio.TaskGroup() as group:
                listener = group.create_task(self._listen(reader, client))
                sender = group.create_task(self._send(client))
                await asyncio.wait([listener, sender], return_when="FIRST_COMPLETED")
                listener.cancel()
                sender.cancel()
        except* OSError:
            pass  # the client disconnected
        finally:
            client.attendance.close()
            writer.close()
            try:
                with contextlib.suppress(OSError):
                    await writer.wait_closed()
            finally:
                self._clients.discard(client)

    async def _listen(self, reader: asyncio.StreamReader, client: _Client) -> None:
        while True:
            try:
                line = await reader.readline()
            except ValueError:  # the request is too long
                return
            if not line:
                return
            with contextlib.suppress(msgspec.DecodeError):
                request = msgspec.json.decode(line, type=LinkRequest)
                match request.do:
                    case "cancel":
                        self._control.cancel(request.path, "operator", kill=request.kill)
                    case "inspect":
                        self._inspect(request.plugin)
                    case "wire":
                        self._show_wire()
                    case "follow":
                        client.is_following.set()
                    case "attend":
                        client.attendance.enter_context(self._control.attended())
                    case "sudo":
                        if self._serve_sudo is not None:
                            await self._serve_sudo(reader, client.writer)
                        return
                    case command:
                        self._control.steer(command)

    async def _send(self, client: _Client) -> None:
        """Stream the record from the client's ``follow`` request until the run ends."""
        await client.is_following.wait()
        with self._record.open("rb") as file:
            last_byte, relayed = b"\n", 0
            while True:
                client.has_data.clear()
                chunk = file.read(_CHUNK_BYTES)
                if not chunk and relayed < len(self._overflow):
                    chunk = bytes(self._overflow[relayed : relayed + _CHUNK_BYTES])
                    ends_in_mid_line = not relayed and last_byte != b"\n"
                    relayed += len(chunk)
                    if ends_in_mid_line:
                        chunk = b"\n" + chunk
                if chunk:
                    last_byte = chunk[-1:]
                    client.writer.write(chunk)
                    await client.writer.drain()
                elif self._ended:
                    return
                else:
                    await client.has_data.wait()


class _Client:
    """One connected console and the task that serves it."""

    def __init__(self, writer: asyncio.StreamWriter) -> None:
        self.has_data = asyncio.Event()
        self.is_following = asyncio.Event()
        self.attendance = contextlib.ExitStack()
        self.task = cast("asyncio.Task[None]", asyncio.current_task())
        self.writer = writer

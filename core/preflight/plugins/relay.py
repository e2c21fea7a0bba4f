"""Relay one connection of a plugin to a service on its target.

A relay has two ends. The near one is the socket that the plugin has connected to. The far one is
a socket or an SSH channel, which is opened only then. Each end writes what it receives to the
other, and is not read while the other's buffer is full. An end of file is passed on by itself,
since a client may close its sending side and still wait for the answer.
"""

from __future__ import annotations

import asyncio
import socket
import struct
import sys
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import cast

from preflight.errors import PreflightError

_QUIET_S = 0.02  # on loopback, what the plugin has sent arrives well within this
_RESET_ON_CLOSE = struct.pack("HH" if sys.platform == "win32" else "ii", 1, 0)  # for SO_LINGER


class RelayEnd(asyncio.Protocol):
    """One end of a relay. The near end may receive before the far one is connected."""

    other: RelayEnd

    def __init__(self) -> None:
        self.transport: asyncio.Transport | None = None
        self.ended = asyncio.Event()
        self.at_eof = False
        self.is_full = False
        self.reads = 0
        self._early = bytearray()  # to write once connected
        self._is_resuming = False

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast("asyncio.Transport", transport)
        if self.ended.is_set():  # aborted while it was being opened
            self.transport.abort()
        elif self.other.transport is not None:
            self.other.transport.resume_reading()
            self.transport.write(bytes(self._early))
            self._early.clear()
            if self.other.ended.is_set():
                self.transport.close()
            elif self.other.at_eof:
                self.transport.write_eof()

    def data_received(self, data: bytes) -> None:
        self.reads += 1
        if self.other.transport is None:
            self.other._early += data
            cast("asyncio.Transport", self.transport).pause_reading()
        elif not self.other.transport.is_closing():
            self.other.transport.write(data)

    def eof_received(self) -> bool:
        self.at_eof = True
        if self.other.at_eof:
            self.close()
            self.other.close()
        elif self.other.transport is not None and not self.other.transport.is_closing():
            with suppress(OSError):  # its peer has gone, which that end will notice
                self.other.transport.write_eof()
        return True

    def pause_writing(self) -> None:
        self.is_full = True
        if self.other.transport is not None and not self._is_resuming:
            self.other.transport.pause_reading()

    def resume_writing(self) -> None:
        self.is_full = False
        # Not now: asyncio is in the middle of a write, and could not cope with a close.
        asyncio.get_running_loop().call_soon(self._resume_other)

    def _resume_other(self) -> None:
        """Take all that the other end holds before pausing it again.

        With the first bytes that a resumed channel delivers, asyncssh grants the server a whole
        new window. If we paused at once, its backlog would grow by a window each time.
        """
        if self.is_full or self.other.transport is None:
            return
        self._is_resuming = True
        self.other.transport.resume_reading()
        self._is_resuming = False
        if self.is_full:
            self.other.transport.pause_reading()

    def connection_lost(self, exc: Exception | None) -> None:
        self.ended.set()
        self.other.close()

    def close(self) -> None:
        """Close this end once its buffer is written."""
        if self.transport is not None:
            self.transport.close()

    def abort(self) -> None:
        """Close this end now, or as soon as it is connected."""
        if self.transport is not None and not self.ended.is_set():
            self.transport.abort()
        self.ended.set()


class _FarEnd(RelayEnd):
    def __init__(self, on_broken: Callable[[str], None]) -> None:
        super().__init__()
        self._on_broken = on_broken

    def connection_lost(self, exc: Exception | None) -> None:
        if isinstance(exc, PreflightError):  # the SSH connection, not the service
            self._on_broken(exc.message)
        super().connection_lost(exc)


class Relay:
    """One connection. ``on_outcome`` gets the reason for a failure, or "" once it is connected."""

    def __init__(
        self,
        connect: Callable[[asyncio.Protocol], Awaitable[None]],
        on_outcome: Callable[[str], None],
    ) -> None:
        self._on_outcome = on_outcome
        self.near = RelayEnd()
        self._far = _FarEnd(self._fail)
        self.near.other, self._far.other = self._far, self.near
        self._opened = asyncio.Event()
        self.task = asyncio.create_task(self._run(connect))

    async def _run(self, connect: Callable[[asyncio.Protocol], Awaitable[None]]) -> None:
        try:
            await asyncio.sleep(0)  # asyncio connects the near end first
            await connect(self._far)
        except PreflightError as exc:
            self._fail(exc.message)
            return
        finally:
            self._opened.set()
        self._on_outcome("")
        await self._far.ended.wait()
        await self.near.ended.wait()

    def _fail(self, reason: str) -> None:
        self._on_outcome(reason)  # first, because the plugin may fail as soon as it is cut off
        self.abort()

    async def flush(self) -> None:
        """Deliver what the plugin has sent so far, and close the far end."""
        await self._opened.wait()
        reads = -1
        while not (self.near.at_eof or self.near.ended.is_set() or self._far.ended.is_set()):
            if reads == self.near.reads and not self._far.is_full:
                break
            reads = -1 if self._far.is_full else self.near.reads
            await asyncio.sleep(_QUIET_S)
        self._far.close()
        await self._far.ended.wait()

    def abort(self) -> None:
        """End the connection. The plugin sees a reset, so that half an answer never looks whole."""
        if self.near.transport is not None and not self.near.transport.is_closing():
            with suppress(OSError):
                sock = self.near.transport.get_extra_info("socket")
                sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _RESET_ON_CLOSE)
        self.near.abort()
        self._far.abort()
        self._opened.set()
        self.task.cancel()

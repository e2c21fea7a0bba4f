"""The two ends of a relay, as asyncio protocols.

The near end is the socket that the plugin has connected to. The far end is a socket or an SSH
channel, which is opened only then. Each end writes what it receives to the other, and is not read
while the other's buffer is full. An end of file is passed on by itself, since a client may close
its sending side and still wait for the answer.

The far end also knows whether any of the plugin's data was lost. Its buffer counts as full from the
first byte on, because a transport forgets its buffer before it reports that the connection is lost.
"""

from __future__ import annotations

import asyncio
import select
import socket
import struct
import sys
from collections.abc import Callable
from contextlib import suppress
from typing import cast

from preflight.interfaces.target import BYTES_IN_TRANSIT

POLL_S = 0.02  # on loopback, what the plugin has sent arrives well within this

_RESET_ON_CLOSE = struct.pack("HH" if sys.platform == "win32" else "ii", 1, 0)  # for SO_LINGER
_READ_BYTES = 256 * 1024
_MAX_READS = 64  # enough for a socket's buffer, and a limit for a plugin that keeps sending


class _RelayEnd(asyncio.Protocol):
    other: _RelayEnd

    def __init__(self) -> None:
        self.transport: asyncio.Transport | None = None
        self.ended = asyncio.Event()
        self.at_eof = False
        self.is_full = False
        self.reads = 0
        self._is_resuming = False

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast("asyncio.Transport", transport)
        if self.ended.is_set():  # aborted while it was being opened
            self.transport.abort()

    def data_received(self, data: bytes) -> None:
        self.reads += 1
        self.other.send(data)

    def send(self, data: bytes) -> None:
        if self.transport is not None and not self.transport.is_closing():
            self.transport.write(data)

    def eof_received(self) -> bool:
        self.at_eof = True
        if self.other.at_eof:
            self.close()
            self.other.close()
        else:
            self.other.send_eof()
        return True

    def send_eof(self) -> None:
        if self.transport is not None and not self.transport.is_closing():
            with suppress(OSError):  # its peer has gone, which this end will notice
                self.transport.write_eof()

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


class NearEnd(_RelayEnd):
    """The plugin's end. It may receive before the far end is connected."""

    def __init__(self) -> None:
        super().__init__()
        self.finished_sending = asyncio.Event()

    def eof_received(self) -> bool:
        self.finished_sending.set()
        return super().eof_received()

    def connection_lost(self, exc: Exception | None) -> None:
        self.read_waiting()  # asyncio closes the socket only after this method
        self.finished_sending.set()
        super().connection_lost(exc)

    def read_waiting(self) -> None:
        """Pass on what is waiting on the socket, which closing the socket would discard unseen."""
        if self.transport is None or self.finished_sending.is_set():
            return
        with suppress(OSError), self.transport.get_extra_info("socket").dup() as sock:
            for _ in range(_MAX_READS):
                data = sock.recv(_READ_BYTES)
                if not data:
                    self.finished_sending.set()
                    return
                self.data_received(data)

    def is_closed_by_plugin(self) -> bool:
        """Return whether the plugin has closed its socket, and not only the sending side.

        A Unix socket reports a hang-up only in the first case.

        Over TCP, both look alike. Linux lists a socket with an inode for as long as a
        process holds it, which also tells while the end of its data has yet to arrive. On other
        systems, both count as closed once that end has arrived.
        """
        if self.transport is None:
            return False
        plugin = self.transport.get_extra_info("peername")
        host = self.transport.get_extra_info("sockname")
        sock = _own_socket(self.transport) if isinstance(host, str) else None
        if sys.platform != "win32" and sock and sock.fileno() >= 0:
            poll = select.poll()
            poll.register(sock, select.POLLHUP)
            return bool(poll.poll(0))
        if not plugin or not host:
            return self.finished_sending.is_set()
        with suppress(OSError), open("/proc/net/tcp", encoding="ascii") as sockets:
            for line in sockets:
                fields = line.split()
                local, remote, inode = fields[1], fields[2], fields[9]
                if local.endswith(f":{plugin[1]:04X}") and remote.endswith(f":{host[1]:04X}"):
                    return inode == "0"
        return self.finished_sending.is_set()

    def abort(self) -> None:
        """End the connection. Over TCP, a reset keeps half an answer from looking whole."""
        if self.transport is not None and not self.transport.is_closing():
            _reset_on_close(self.transport)
        super().abort()


class FarEnd(_RelayEnd):
    """The service's end. ``on_lost`` is called when its connection ends, unless it was aborted."""

    def __init__(self, on_lost: Callable[[Exception | None], None]) -> None:
        super().__init__()
        self.has_lost_data = False
        self.sent_last = False  # nothing has come back since the plugin's latest data
        self.accepts_data = True
        self._on_lost = on_lost
        self._early = bytearray()  # to write once connected
        self._sent_bytes = 0
        self._is_closing = False

    @property
    def has_unsent_data(self) -> bool:
        return self.is_full or bool(self._early)

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        super().connection_made(transport)
        if self.transport is None or self.other.transport is None or self.ended.is_set():
            return
        self.transport.set_write_buffer_limits(high=0)
        self.other.transport.resume_reading()
        early = bytes(self._early)
        self._early.clear()
        if early:
            self._write(self.transport, early)
        if self.other.ended.is_set():
            self.close()
        elif self.other.at_eof:
            self.send_eof()

    def data_received(self, data: bytes) -> None:
        self.sent_last = False
        super().data_received(data)

    def send(self, data: bytes) -> None:
        if not self.accepts_data:
            return
        if self.ended.is_set():
            self.has_lost_data = True
        elif self.transport is None:
            self._early += data
            cast("asyncio.Transport", self.other.transport).pause_reading()
        else:
            self._write(self.transport, data)

    def _write(self, transport: asyncio.Transport, data: bytes) -> None:
        if not transport.is_closing():
            transport.write(data)
            self._sent_bytes += len(data)
            self.sent_last = True
        if transport.is_closing():  # a write that fails closes the transport
            self.has_lost_data = True

    def position(self) -> tuple[int, ...]:
        """Return a value that changes whenever the plugin's data moves."""
        if self.transport is None:
            return ()
        buffered = self.transport.get_write_buffer_size()
        return self._sent_bytes, buffered, self._in_transit(), _queued_in_kernel(self.transport)

    def _in_transit(self) -> int:
        count = self.transport.get_extra_info(BYTES_IN_TRANSIT) if self.transport else None
        return count() if count else 0

    def connection_lost(self, exc: Exception | None) -> None:
        if not self.ended.is_set():
            self.has_lost_data |= self.has_unsent_data
            self.ended.set()
            self._on_lost(exc)
        super().connection_lost(exc)

    def close(self) -> None:
        """Close this end once its data has gone, since a closed transport shows no progress."""
        if self.transport is None or self._is_closing:
            return
        self._is_closing = True
        self.send_eof()
        self._close_if_empty(self.transport)

    def _close_if_empty(self, transport: asyncio.Transport) -> None:
        if self.ended.is_set():
            return
        if not (self.is_full or self._in_transit()):
            transport.close()
            return
        if self.other.ended.is_set():  # a service that cannot write its replies may stop reading
            transport.resume_reading()
        asyncio.get_running_loop().call_later(POLL_S, self._close_if_empty, transport)

    def abort(self) -> None:
        if not self.ended.is_set() and self.has_unsent_data:
            self.has_lost_data = True
            if self.transport is not None:  # so that half the data never looks whole
                _reset_on_close(self.transport)
        self._early.clear()
        super().abort()


def _own_socket(transport: object) -> socket.socket | None:
    """Return a transport's socket. An SSH channel would give that of the whole connection."""
    if isinstance(transport, asyncio.BaseTransport):
        return transport.get_extra_info("socket")
    return None


def _reset_on_close(transport: asyncio.Transport) -> None:
    if sock := _own_socket(transport):
        with suppress(OSError):
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _RESET_ON_CLOSE)


def _queued_in_kernel(transport: asyncio.Transport) -> int:
    """Return the size of a socket's send queue, or 0 if it is unknown.

    Linux takes more data only when a third of the queue is free, which can be over a megabyte.
    """
    if sys.platform == "linux":
        import fcntl  # Windows has neither module
        import termios

        if sock := _own_socket(transport):
            with suppress(OSError, ValueError):
                queued = fcntl.ioctl(sock.fileno(), termios.TIOCOUTQ, bytes(4))
                return struct.unpack("i", queued)[0]
    return 0

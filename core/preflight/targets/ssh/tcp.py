"""Open TCP connections, and limit the number of concurrent SSH handshakes.

A handshake that makes no progress releases its slot, so unresponsive machines do not delay others.
"""

from __future__ import annotations

import asyncio
import errno
import socket
import threading
import weakref
from collections import deque
from collections.abc import AsyncGenerator, Callable, Sequence
from concurrent.futures import Future
from contextlib import asynccontextmanager, suppress

from aiohappyeyeballs import start_connection  # pyright: ignore[reportUnknownVariableType]

from preflight.errors import NoNetworkError, TargetOfflineError, TargetUnreachable
from preflight.targets.network import NO_NETWORK, AddressInfo, format_address, lacks_network

MAX_HANDSHAKES = 10
"""Concurrent handshakes per process. More would only make each one slower."""
CONNECT_S = 10.0
"""The default limit for the TCP connection, and again for the server's banner."""

_GROW_AFTER = 8  # successful logins after which a server's limit grows by one
_SLOT_S = 0.02  # a handshake that stalls this long is waiting for the network

_FALLBACK_DELAY_S = 0.25  # before the next address is tried in parallel (RFC 8305)

_FAMILIES = {"": socket.AF_UNSPEC, "inet": socket.AF_INET, "inet6": socket.AF_INET6}

# Per event loop, because a semaphore is bound to the first loop that waits for it.
_slots: weakref.WeakKeyDictionary[asyncio.AbstractEventLoop, asyncio.Semaphore]
_slots = weakref.WeakKeyDictionary()
_servers: weakref.WeakKeyDictionary[asyncio.AbstractEventLoop, dict[str, _ServerLimit]]
_servers = weakref.WeakKeyDictionary()


def connect_timeout_message(address: str, port: int, seconds: float, *, resolved: bool) -> str:
    """Return the message for a timeout during name resolution or the TCP connection."""
    if not resolved:
        return f"the name {address} was not resolved within {seconds:g} s"
    return f"connection to {format_address(address, port)} timed out after {seconds:g} s"


async def open_tcp(
    address: str,
    port: int,
    *,
    within_s: float,
    family: str = "",
    bind: str = "",
    on_resolved: Callable[[], None] = lambda: None,
) -> socket.socket:
    """Connect to the first of a name's addresses that answers, from the local address ``bind``.

    Raises :class:`TargetUnreachable`.
    """
    peer = format_address(address, port)
    addresses: Sequence[AddressInfo] = []
    try:
        async with asyncio.timeout(within_s):
            addresses = await _resolve(address, port, _FAMILIES[family])
            on_resolved()
            local = await _resolve(bind, 0, _FAMILIES[family]) if bind else None
            return await start_connection(
                addresses, local_addr_infos=local, happy_eyeballs_delay=_FALLBACK_DELAY_S
            )
    except TimeoutError as exc:
        message = connect_timeout_message(address, port, within_s, resolved=bool(addresses))
        raise TargetOfflineError(message) from exc
    except UnicodeError as exc:
        message = f"{address!r} is not a valid host name: a label is empty or too long"
        raise TargetUnreachable(message) from exc
    except socket.gaierror as exc:
        raise TargetOfflineError(f"the name {address} can't be resolved: {exc.strerror}") from exc
    except ConnectionRefusedError as exc:
        message = f"connection refused by {peer}: check the port, and that sshd is running"
        raise TargetOfflineError(message) from exc
    except OSError as exc:
        is_own = exc.errno in NO_NETWORK
        # Errors that differ between addresses have no number. On Windows, asyncio gives EINVAL.
        if addresses and exc.errno in (None, errno.EINVAL):
            is_own = all(map(lacks_network, addresses))
        error = NoNetworkError if is_own else TargetOfflineError
        raise error(f"connection to {peer} failed: {exc.strerror or exc}") from exc


async def _resolve(address: str, port: int, family: int) -> Sequence[AddressInfo]:
    """Resolve a name in a daemon thread of its own.

    Without a name server, a lookup blocks for half a minute. In the default executor, it would
    delay other lookups and the program's exit.
    """
    with suppress(socket.gaierror, UnicodeError):
        numeric = socket.AI_NUMERICHOST
        return socket.getaddrinfo(address, port, family, socket.SOCK_STREAM, flags=numeric)
    future: Future[Sequence[AddressInfo]] = Future()
    future.set_running_or_notify_cancel()  # a lookup cannot be cancelled

    def resolve() -> None:
        try:
            future.set_result(socket.getaddrinfo(address, port, family, socket.SOCK_STREAM))
        except (OSError, UnicodeError) as exc:
            future.set_exception(exc)

    threading.Thread(target=resolve, daemon=True).start()
    return await asyncio.wrap_future(future)


class _ServerLimit:
    """The adaptive handshake limit of one server.

    There is no limit until the server drops a connection. Each drop halves it, and successful
    logins raise it again.
    """

    def __init__(self) -> None:
        self._active = 0
        self._limit: int | None = None
        self._succeeded = 0
        self._waiting: deque[asyncio.Future[None]] = deque()

    async def wait(self) -> None:
        """Wait until the server is below its limit."""
        while not self._free:
            waiter: asyncio.Future[None] = asyncio.get_running_loop().create_future()
            self._waiting.append(waiter)
            try:
                await waiter
            except BaseException:
                self.wake()  # pass on a wake-up that was meant for this task
                raise

    def enter(self) -> bool:
        """Count a new handshake, or return False if the server is at its limit."""
        if not self._free:
            return False
        self._active += 1
        return True

    @property
    def _free(self) -> bool:
        return self._limit is None or self._active < self._limit

    def leave(self) -> None:
        """Record the end of a handshake."""
        self._active -= 1
        self.wake()

    def dropped(self) -> None:
        """Halve the limit after a dropped connection."""
        active = self._active if self._limit is None else min(self._active, self._limit)
        self._limit, self._succeeded = max(1, active // 2), 0

    def succeeded(self) -> None:
        """Record a successful login."""
        self._succeeded += 1
        if self._limit is not None and self._succeeded % _GROW_AFTER == 0:
            self._limit += 1
            self.wake()

    def wake(self) -> None:
        """Wake the next task that is still waiting."""
        while self._waiting:
            waiter = self._waiting.popleft()
            if not waiter.done():
                waiter.set_result(None)
                return


class Slot:
    """Permission to run a handshake, released early if the handshake stalls."""

    def __init__(self, slots: asyncio.Semaphore, server: _ServerLimit) -> None:
        self._slots = slots
        self.dropped = server.dropped
        self.succeeded = server.succeeded
        self._timer = asyncio.get_running_loop().call_later(_SLOT_S, self.release)

    def progress(self) -> None:
        """Restart the stall timer."""
        if not self._timer.cancelled():
            self._timer.cancel()
            self._timer = asyncio.get_running_loop().call_later(_SLOT_S, self.release)

    def release(self) -> None:
        """Release the slot, if it is still held."""
        if not self._timer.cancelled():
            self._timer.cancel()
            self._slots.release()


@asynccontextmanager
async def handshake_slot(peer: str) -> AsyncGenerator[Slot]:
    """Wait for a slot under both the process's limit and that of the server at ``peer``."""
    loop = asyncio.get_running_loop()
    server = _servers.setdefault(loop, {}).setdefault(peer, _ServerLimit())
    slots = _slots.setdefault(loop, asyncio.Semaphore(MAX_HANDSHAKES))
    while True:
        await server.wait()
        try:
            await slots.acquire()
        except BaseException:
            server.wake()
            raise
        if server.enter():
            break
        slots.release()  # the server's limit fell in the meantime
    slot = Slot(slots, server)
    try:
        yield slot
    finally:
        slot.release()
        server.leave()

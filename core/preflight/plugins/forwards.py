"""Serve ``forward``: listen on loopback, and relay each connection to a service on the target.

Nothing is sent to the target until the plugin connects, since some services notice an empty
connection. A refusal therefore comes too late for the operation's result. It is kept, and added to
the call's error if there is one.
"""

from __future__ import annotations

import asyncio
import re
import socket
from contextlib import suppress
from functools import partial
from itertools import count
from typing import Annotated, TypeVar

import msgspec

from preflight.errors import TargetError
from preflight.interfaces.target import ForwardingTarget
from preflight.plugins.protocol import BatchResult, Response
from preflight.plugins.relay import Relay

R = TypeVar("R", bound=Response)

_LOOPBACK = "127.0.0.1"
_FLUSH_S = 30.0  # for a service that does not read what is left
_ACCEPT_STEPS = 3  # turns of the event loop from a waiting connection to its relay


class ForwardParams(msgspec.Struct, frozen=True):
    """An address as the target sees it. ``index`` identifies the batch item."""

    port: Annotated[int, msgspec.Meta(ge=1, le=65535)]
    host: str = _LOOPBACK
    index: int | None = None
    cleanup: bool = False
    parent: int | None = None

    def __post_init__(self) -> None:
        # sshd would drop the whole connection for a NUL.
        if not re.fullmatch(r"[\w.:%-]{1,253}", self.host):
            raise ValueError(f"host {self.host[:80]!r} is not a name or an IP address")


class CloseForwardParams(msgspec.Struct, frozen=True):
    """The ``handle`` from the result of ``forward``."""

    handle: int
    parent: int | None = None


class _Listener:
    """One forward, with its open connections."""

    def __init__(self, params: ForwardParams, server: asyncio.Server, relays: set[Relay]) -> None:
        self.params = params
        self._server = server
        self._relays = relays

    async def close(self) -> None:
        """Close it, but deliver what was sent: a plugin may send a cue and leave at once."""
        try:
            for _ in range(_ACCEPT_STEPS):
                await asyncio.sleep(0)
            self._server.close()
            with suppress(TimeoutError):
                async with asyncio.timeout(_FLUSH_S):
                    await asyncio.gather(*(relay.flush() for relay in self._relays))
        finally:
            self.abort()

    def abort(self) -> None:
        self._server.close()
        for relay in self._relays:
            relay.abort()


class Forwards:
    """The open forwards of one plugin process, and the failures of its latest call."""

    def __init__(self) -> None:
        self._handles = count(1)
        self._listeners: dict[int, _Listener] = {}
        self._failures: dict[int | None, dict[tuple[str, int], str]] = {}  # by item and address

    def begin_call(self) -> None:
        self._failures.clear()

    async def open(self, params: ForwardParams, target: object) -> dict[str, object]:
        """Listen, and return the operation's result. Raises :class:`TargetError`."""
        if not isinstance(target, ForwardingTarget):
            raise TargetError("forward: WinRM cannot forward a port: reach this target over SSH")
        relays: set[Relay] = set()

        def accept() -> asyncio.Protocol:
            connect = partial(target.connect_tcp, params.host, params.port)
            relay = Relay(connect, partial(self._note_outcome, params))
            relays.add(relay)
            relay.task.add_done_callback(lambda _: relays.discard(relay))
            if not server.is_serving():  # accepted just before the forward ended
                relay.abort()
            return relay.near

        try:
            sock = socket.create_server((_LOOPBACK, 0))
        except OSError as exc:
            raise TargetError(f"forward: the controller cannot listen: {exc.strerror}") from exc
        # It starts only once it is listed, so that a cancel cannot miss it.
        loop, handle = asyncio.get_running_loop(), next(self._handles)
        server = await loop.create_server(accept, sock=sock, start_serving=False)
        self._listeners[handle] = _Listener(params, server, relays)
        result: dict[str, object] = {"host": _LOOPBACK, "port": sock.getsockname()[1]}
        await server.start_serving()
        return {**result, "handle": handle}

    async def close(self, handle: int) -> dict[str, object]:
        """Close a forward, if it is still open, and return the operation's result."""
        if (listener := self._listeners.get(handle)) is None:
            return {"failed": False}
        await listener.close()
        self._listeners.pop(handle, None)
        params = listener.params
        return {"failed": (params.host, params.port) in self._failures.get(params.index, {})}

    async def close_all(self) -> None:
        """Close the forwards that a call has left open."""
        for handle in list(self._listeners):
            await self.close(handle)

    def abort(self, *, spare_cleanup: bool = False) -> None:
        """End the forwards and their connections now."""
        for handle, listener in list(self._listeners.items()):
            if not (spare_cleanup and listener.params.cleanup):
                self._listeners.pop(handle).abort()

    def cause(self, index: int | None = None) -> str:
        """Return why connections of the call, or of an item, failed, as the suffix of an error."""
        items = self._failures if index is None else (None, index)
        reasons = [reason for item in items for reason in self._failures.get(item, {}).values()]
        return "".join(f"; {reason}" for reason in list(dict.fromkeys(reasons))[-3:])

    def explained(self, response: R) -> R:
        """Return a result, with the :meth:`cause` added to its error if it has one."""
        if not response.error:
            return response
        index = response.index if isinstance(response, BatchResult) else None
        return msgspec.structs.replace(response, error=response.error + self.cause(index))

    def _note_outcome(self, params: ForwardParams, reason: str) -> None:
        failures = self._failures.setdefault(params.index, {})
        if reason:
            failures[params.host, params.port] = reason
        else:  # the plugin has waited for the service
            failures.pop((params.host, params.port), None)

"""Serve ``forward``: listen locally, and relay each connection to a service on the target.

Nothing is sent to the target until the plugin connects, since some services notice an empty
connection. A refusal therefore comes too late for the operation's result. It is kept, and added to
the call's error if there is one. An apply without an error may still have lost data: see
``deliveries.py``.

A batch may report an item while that item's data is still on its way. Such a result is held back
until the data is delivered or lost, and later results wait behind it.
"""

from __future__ import annotations

import asyncio
import os
import socket
import sys
import tempfile
from collections import deque
from collections.abc import Callable, Mapping
from contextlib import ExitStack, suppress
from functools import partial
from itertools import count
from typing import NamedTuple, TypeVar, cast

import msgspec

from preflight.errors import PreflightError, TargetError
from preflight.interfaces.target import ForwardingTarget, NothingListensError, UnixForwardingTarget
from preflight.plugins import timeouts
from preflight.plugins.deliveries import Connection, Deliveries
from preflight.plugins.extensions import LOOPBACK, ForwardParams
from preflight.plugins.protocol import BatchResult, Response
from preflight.plugins.relay import Relay
from preflight.plugins.relay_ends import POLL_S

R = TypeVar("R", bound=Response)
OnWarning = Callable[[int | None, str], None]
Report = Callable[[list[BatchResult]], None]

_IPV6_LOOPBACK = "::1"
_ACCEPT_STEPS = 3  # turns of the event loop from a waiting connection to its relay
_MAX_NAME_BYTES = 70  # of a socket, so that its path under /tmp fits into an address everywhere


def refuse_socket_path(params: Mapping[str, object]) -> None:
    """Raise ``ValueError`` if a ``forward`` has a socket's path in the place of a TCP address."""
    for value in (params.get("port"), params.get("host")):
        if isinstance(value, str) and "/" in value:
            raise ValueError(f"{value[:200]!r} is a path: pass a Unix socket as path, without port")


async def _connect(
    target: ForwardingTarget, params: ForwardParams, protocol: asyncio.Protocol
) -> None:
    """Connect to the service. One that binds to ``localhost`` may listen only on ``::1``."""
    if params.port is None:
        return await cast("UnixForwardingTarget", target).connect_unix(params.address, protocol)
    loop = asyncio.get_running_loop()
    started_at = loop.time()
    try:
        await target.connect_tcp(params.host, params.port, protocol)
    except NothingListensError:
        if params.host != LOOPBACK:
            raise
        # A firewall may drop IPv6, so allow little more than the first answer took.
        limit_s = timeouts.FORWARD_ABANDON_S + 2 * (loop.time() - started_at)
        with suppress(PreflightError, TimeoutError):
            async with asyncio.timeout(limit_s):
                return await target.connect_tcp(_IPV6_LOOPBACK, params.port, protocol)
        raise


def _require_forwarding(params: ForwardParams, target: object) -> ForwardingTarget:
    if not isinstance(target, ForwardingTarget):
        raise TargetError("forward: WinRM cannot forward a port: reach this target over SSH")
    if params.path and not (
        sys.platform != "win32"
        and isinstance(target, UnixForwardingTarget)
        and target.info.runtime_kind == "posix-shell"
    ):
        raise TargetError(
            "forward: a Unix socket cannot be forwarded if the target or the controller runs "
            "Windows: use a TCP port, or run a client on the target with run_command"
        )
    return target


def _listen_privately(path: str, cleanup: ExitStack) -> socket.socket:
    """Listen on a Unix socket that only this account can reach, until ``cleanup`` removes it.

    A TCP port would give every account on the controller the rights of the target's socket. The
    socket keeps its name, because some clients, such as PostgreSQL's, take only its folder.
    """
    name = os.path.basename(path)
    if not 0 < len(name.encode()) <= _MAX_NAME_BYTES:
        name = "socket"
    # Not under TMPDIR, whose path may be too long for a socket's address.
    folder = cleanup.enter_context(tempfile.TemporaryDirectory(prefix="preflight-", dir="/tmp"))
    if sys.platform != "win32":
        return socket.create_server(f"{folder}/{name}", family=socket.AF_UNIX)
    raise AssertionError("_require_forwarding refuses a Unix socket on Windows")


async def _accept_waiting_connections() -> None:
    for _ in range(_ACCEPT_STEPS):
        await asyncio.sleep(0)


class _HeldResult(NamedTuple):
    result: BatchResult
    connections: list[Connection]


class _Listener:
    """One forward, with its open connections."""

    def __init__(
        self, params: ForwardParams, server: asyncio.Server, relays: set[Relay], cleanup: ExitStack
    ) -> None:
        self._cleanup = cleanup
        self.params = params
        self._server = server
        self._relays = relays

    async def close(self, *, is_aborted: bool) -> None:
        """Close it, but deliver what was sent: a plugin may send a cue and leave at once."""
        try:
            await _accept_waiting_connections()
            self._server.close()
            await asyncio.gather(*(relay.flush(is_aborted=is_aborted) for relay in self._relays))
        finally:
            self.abort()

    def abort(self) -> None:
        self._server.close()
        for relay in self._relays:
            relay.abort()
        self._cleanup.close()


class Forwards:
    """The open forwards of one plugin process, and the failures of its latest call."""

    def __init__(self) -> None:
        self._handles = count(1)
        self._listeners: dict[int, _Listener] = {}
        self._failures: dict[int | None, dict[str, str]] = {}  # by item and address
        self._deliveries = Deliveries()
        self._is_apply = False
        self._is_recheck = False
        self._warn: OnWarning = lambda index, text: None
        self._judged: set[int] = set()  # a batch's response may repeat a result
        self._arrived: list[BatchResult] = []  # their connections may not be accepted yet
        self._held = deque[_HeldResult]()
        self._report: Report = lambda results: None
        self._holding: asyncio.Task[None] | None = None

    @property
    def is_open(self) -> bool:
        return bool(self._listeners)

    def begin_call(self, method: str, warn: OnWarning, *, is_recheck: bool = False) -> None:
        """Forget the previous call. ``warn`` gets the item, if any, and a warning's text."""
        self._failures.clear()
        self._judged.clear()
        self._deliveries = Deliveries()
        self._is_apply = method in ("apply", "apply_batch")
        self._is_recheck = is_recheck
        self._warn = warn

    async def open(self, params: ForwardParams, target: object) -> dict[str, object]:
        """Listen, and return the operation's result. Raises :class:`TargetError`."""
        connect = partial(_connect, _require_forwarding(params, target), params)
        relays: set[Relay] = set()

        def accept() -> asyncio.Protocol:
            relay = Relay(params.address, connect, partial(self._record_outcome, params))
            if self._is_apply and not params.check:
                self._deliveries.add(params.index, relay)
            relays.add(relay)
            relay.task.add_done_callback(lambda _: relays.discard(relay))
            if not server.is_serving():  # accepted just before the forward ended
                relay.abort()
            return relay.near

        cleanup = ExitStack()
        result: dict[str, object]
        try:
            if params.path:
                sock = _listen_privately(params.path, cleanup)
                result = {"path": sock.getsockname()}
            else:
                sock = socket.create_server((LOOPBACK, 0))
                result = {"host": LOOPBACK, "port": sock.getsockname()[1]}
        except OSError as exc:
            cleanup.close()
            raise TargetError(f"forward: the controller cannot listen: {exc.strerror}") from exc
        # It starts only once it is listed, so that a cancel cannot miss it.
        loop, handle = asyncio.get_running_loop(), next(self._handles)
        server = await loop.create_server(accept, sock=sock, start_serving=False)
        self._listeners[handle] = _Listener(params, server, relays, cleanup)
        await server.start_serving()
        return {**result, "handle": handle}

    async def close(self, handle: int, *, is_aborted: bool = False) -> dict[str, object]:
        """Close a forward, if it is still open, and return the operation's result."""
        if (listener := self._listeners.get(handle)) is None:
            return {"failed": False}
        await listener.close(is_aborted=is_aborted)
        self._listeners.pop(handle, None)
        params = listener.params
        return {"failed": params.address in self._failures.get(params.index, {})}

    async def close_all(self, *, is_aborted: bool = False) -> None:
        """Close the forwards that a call has left open."""
        await asyncio.gather(*(self.close(each, is_aborted=is_aborted) for each in self._listeners))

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

    def judged(self, response: R) -> R:
        """Return the result of a call that has ended, with what its forwards add to it."""
        return self._judge(response, self._deliveries.claim(None))

    def judged_items(self, results: list[BatchResult]) -> list[BatchResult]:
        """Like :meth:`judged`, for results of a batch whose data is delivered or lost."""
        return [self._judge(*held) for held in self._claim(results)]

    def pass_on(self, results: list[BatchResult], report: Report) -> None:
        """Judge the results of a running batch, and report them as soon as that is possible."""
        if self._holding is None and not (self._is_apply and self._listeners):
            report(self.judged_items(results))
            return
        # Start anew, to claim the connections before the plugin opens those of its next item.
        if self._holding is not None and not self._arrived:
            self._holding.cancel()
            self._holding = None
        if self._holding is None:
            self._holding = asyncio.create_task(self._hold())
        self._arrived += results
        self._report = report

    def end_call(self) -> None:
        """End all forwards now, and report the results that were held back."""
        self.abort()
        if self._holding is not None:
            self._holding.cancel()
            self._holding = None
            self._release()

    def warn_of_leftovers(self) -> None:
        """OnWarning about data that a batch has lost, but that counted for none of its results."""
        if warning := self._deliveries.leftover_warning():
            self._warn(None, warning)

    async def _hold(self) -> None:
        while self._arrived or self._held:
            if self._arrived:
                await _accept_waiting_connections()
            else:
                await asyncio.sleep(POLL_S)
            self._release()
        self._holding = None

    def _release(self) -> None:
        arrived, self._arrived = self._arrived, []
        self._held.extend(self._claim(arrived))
        while self._held and all(each.relay.is_settled for each in self._held[0].connections):
            self._report([self._judge(*self._held.popleft())])

    def _claim(self, results: list[BatchResult]) -> list[_HeldResult]:
        held = [_HeldResult(each, self._deliveries.claim(each.index)) for each in results]
        if results and self._is_recheck:  # each item is reported before the next one starts
            self._deliveries.forget_shared()
        return held

    def _judge(self, response: R, connections: list[Connection]) -> R:
        """Add the :meth:`cause` to an error, and let an apply that lost data fail or warn."""
        verdict = self._deliveries.verdict(connections)
        index = None
        has_applied = True
        if isinstance(response, BatchResult):
            index = response.index
            is_only_checked = self._is_recheck and response.check is None
            has_applied = not is_only_checked and index not in self._judged
            self._judged.add(index)
        if response.error:
            return msgspec.structs.replace(response, error=response.error + self.cause(index))
        if has_applied and verdict.error:
            return msgspec.structs.replace(response, error=verdict.error)
        if has_applied and verdict.warning:
            self._warn(index, verdict.warning)
        return response

    def _record_outcome(self, params: ForwardParams, reason: str) -> None:
        failures = self._failures.setdefault(params.index, {})
        if reason:
            failures[params.address] = reason
        else:  # the plugin has waited for the service
            failures.pop(params.address, None)

"""Relay one connection of a plugin to a service on its target, and find out if data was lost.

The plugin's ``connect`` and ``send`` succeed before the target is reached, so only the relay knows
whether the data arrived. Data that the target has accepted counts as delivered.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress

from preflight.errors import PreflightError
from preflight.interfaces.target import ConnectRefusedError
from preflight.plugins import timeouts
from preflight.plugins.relay_ends import POLL_S, FarEnd, NearEnd

Connect = Callable[[asyncio.Protocol], Awaitable[None]]

# A local target refuses faster than a plugin can send. Without this delay of the reset, chance
# would decide whether the same lost cue is a failure or a warning.
_RESET_DELAY_S = 0.05
# Node's `socket.end(cue)` ends only the sending side, and the plugin then returns without reading.
# This is its time to return. A plugin that is waiting for a reply gets the reset afterwards.
_RETURN_DELAY_S = 0.1


class Relay:
    """One connection. ``on_outcome`` gets the reason for a failure, or "" once it is connected."""

    def __init__(self, address: str, connect: Connect, on_outcome: Callable[[str], None]) -> None:
        self.address = address
        self.is_connected = False  # it stays true after the connection has ended
        self.failure = ""  # why data was lost, if any was
        self.is_unnoticed = False  # the failure came too late for the plugin to handle it
        self.near = NearEnd()
        self._far = FarEnd(self._on_far_lost)
        self.near.other, self._far.other = self._far, self.near
        self._on_outcome = on_outcome
        self._opened = asyncio.Event()  # also set if that has failed
        self._is_refused = False
        self._flushing = asyncio.Event()  # the plugin has closed the forward, or has returned
        self.task = asyncio.create_task(self._run(connect))

    @property
    def has_lost_data(self) -> bool:
        return self._far.has_lost_data

    @property
    def is_settled(self) -> bool:
        """Whether all that the plugin has sent so far is either delivered or lost."""
        if not self._opened.is_set():
            return False
        return self._far.ended.is_set() or not self._far.has_unsent_data

    async def _run(self, connect: Connect) -> None:
        try:
            await asyncio.sleep(0)  # asyncio connects the near end first
            await connect(self._far)
        except PreflightError as exc:
            self._is_refused = isinstance(exc, ConnectRefusedError)
            self._fail(exc.message)
            self._far.abort()
            if self.near.transport is not None:
                self.near.transport.resume_reading()
            await _wait(self.near.finished_sending, _RESET_DELAY_S)
            if self.near.finished_sending.is_set() and not self._has_plugin_left():
                await _wait(self._flushing, _RETURN_DELAY_S)
            self.abort()
            return
        self.is_connected = True
        self._opened.set()
        if not self.failure:
            self._on_outcome("")
        await self._far.ended.wait()
        await self.near.ended.wait()

    def _fail(self, reason: str) -> None:
        """Record a failure. Do this before the reset, since the plugin may fail at once then."""
        self.failure = reason
        self._on_outcome(reason)

    def _on_far_lost(self, exc: Exception | None) -> None:
        self.near.read_waiting()
        if isinstance(exc, PreflightError):  # the SSH connection, not the service
            self._far.has_lost_data |= self._far.sent_last
            self._fail(exc.message)
            self.is_unnoticed = self.has_lost_data and self._has_plugin_left()
            self.abort()
            return
        self.failure = f"the service at {self.address} ended the connection early"
        # A service that has answered may have said that it needs no more.
        if self.has_lost_data and not self._far.reads:
            self.is_unnoticed = self._has_plugin_left()

    def _has_plugin_left(self) -> bool:
        return self._flushing.is_set() or self.near.is_closed_by_plugin()

    async def flush(self, *, is_aborted: bool) -> None:
        """Deliver what the plugin has sent so far, and close the far end.

        ``is_aborted`` means that the plugin has given up, for example after its own timeout.
        """
        self._flushing.set()
        await self._wait_until_opened(is_aborted=is_aborted)
        near, far, loop = self.near, self._far, asyncio.get_running_loop()
        reads = -1
        position, moved_at = far.position(), loop.time()
        while not far.ended.is_set():
            is_quiet = reads == near.reads and not far.is_full
            if is_quiet or near.finished_sending.is_set():
                far.accepts_data = False
                far.close()
            reads = -1 if far.is_full else near.reads
            await _wait(far.ended, POLL_S)
            if far.ended.is_set():
                return
            if far.position() != position:
                position, moved_at = far.position(), loop.time()
            elif loop.time() - moved_at >= timeouts.FORWARD_STALL_S:
                self._give_up_on_stall()

    async def _wait_until_opened(self, *, is_aborted: bool) -> None:
        limit_s = timeouts.FORWARD_ABANDON_S
        await _wait(self._opened, limit_s)
        if self._far.has_unsent_data and not is_aborted:
            await _wait(self._opened, timeouts.FORWARD_OPEN_S - limit_s)
            limit_s = timeouts.FORWARD_OPEN_S
        if self._opened.is_set():
            return
        if not self.failure:
            self._fail(f"the target cannot connect to {self.address}: no answer in {limit_s:g} s")
        self.abort()

    def _give_up_on_stall(self) -> None:
        self._fail(f"no data has moved to {self.address} for {timeouts.FORWARD_STALL_S:g} s")
        self.is_unnoticed = self._far.has_unsent_data
        # The rest has left this machine, but the SSH server has not confirmed its delivery.
        self._far.has_lost_data |= self._far.sent_last
        self.abort()

    def abort(self) -> None:
        """End the connection now."""
        self._far.abort()
        self.near.read_waiting()
        if self.has_lost_data and not self.failure:
            self.failure = f"the connection to {self.address} was cut when the call was stopped"
            self.is_unnoticed = True
        elif self.has_lost_data and self._is_refused and not self._opened.is_set():
            self.is_unnoticed = self.near.finished_sending.is_set() and self._has_plugin_left()
        self.near.abort()
        self._opened.set()
        self.task.cancel()


async def _wait(event: asyncio.Event, limit_s: float) -> None:
    with suppress(TimeoutError):
        async with asyncio.timeout(limit_s):
            await event.wait()

"""Receive the agent's frames without gaps, by requesting lost ones again."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable

from preflight.system.cancellation import wait_at_most
from preflight.targets.windows.frames import Frame, FrameDecoder

RESEND_S = 1.0
"""The delay before a resend request is repeated. It doubles each time."""


class FrameReceiver:
    """Delivers frames in order. ``request_resend`` takes the number of the first missing one."""

    def __init__(
        self,
        token: str,
        on_frame: Callable[[Frame], None],
        on_stray: Callable[[bytes], None],
        request_resend: Callable[[int], Awaitable[None]],
    ) -> None:
        self._decoder = FrameDecoder(token, self._deliver, on_stray, self._start_recovery)
        self._on_frame = on_frame
        self._request_resend = request_resend
        self._recovery: asyncio.Task[None] | None = None
        self._caught_up = asyncio.Event()
        self._closed = False

    def feed(self, data: bytes) -> None:
        """Decode the next bytes of output."""
        self._decoder.feed(data)

    def cut(self) -> None:
        """Request a resend, because bytes may have been lost here."""
        self._decoder.cut()
        self._start_recovery()

    def close(self) -> None:
        """Stop requesting resends."""
        self._closed = True
        self._caught_up.set()

    def _deliver(self, frame: Frame) -> None:
        if frame.kind == "again":
            self._caught_up.set()
        else:
            self._on_frame(frame)

    def _start_recovery(self) -> None:
        self._caught_up.clear()
        if self._recovery is None or self._recovery.done():
            self._recovery = asyncio.ensure_future(self._recover())

    async def _recover(self) -> None:
        """Repeat the request with backoff, because its reply can be lost too."""
        delay_s = RESEND_S
        while not self._caught_up.is_set() and not self._closed:
            await self._request_resend(self._decoder.expected)
            await wait_at_most(delay_s, self._caught_up)
            delay_s *= 2

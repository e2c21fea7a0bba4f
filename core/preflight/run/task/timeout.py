"""The clock of a task's ``timeout``, which does not count a wait for a password or a rollout."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import TypeVar

_T = TypeVar("_T")


class TaskTimeout:
    """Calls ``on_expiry`` when the task's time is up. It does nothing unless it was started."""

    def __init__(self, on_expiry: Callable[[], object]) -> None:
        self._on_expiry = on_expiry
        self._timer: asyncio.TimerHandle | None = None

    @property
    def deadline(self) -> float | None:
        """When the time is up, by the event loop's clock."""
        return self._timer.when() if self._timer else None

    def start(self, seconds: float) -> None:
        self._timer = asyncio.get_running_loop().call_later(seconds, self._on_expiry)

    def stop(self) -> None:
        if self._timer is not None:
            self._timer.cancel()

    def postpone(self, seconds: float) -> None:
        """Give the task more time, unless the clock is stopped."""
        if self._timer is not None and not self._timer.cancelled():
            self.stop()
            self.start(_seconds_until(self._timer) + seconds)

    async def paused_for(self, wait: Awaitable[_T]) -> _T:
        """Stop the clock until ``wait`` returns. If that raises, the clock stays stopped."""
        if self._timer is None:
            return await wait
        remaining_s = _seconds_until(self._timer)
        self.stop()
        result = await wait
        self.start(remaining_s)
        return result


def _seconds_until(timer: asyncio.TimerHandle) -> float:
    return timer.when() - asyncio.get_running_loop().time()

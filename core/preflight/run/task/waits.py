"""Report when a task waits for something other than its target, so that it does not seem hung."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Generator
from contextlib import contextmanager

from preflight.events import Event, TaskWaiting, WaitsFor

_NOTICE_S = 1.0  # a shorter wait causes no event


class TaskWaits:
    """The waits of one task. They may overlap, as those of a loop's items do."""

    def __init__(self, target: str, task: str, emit: Callable[[Event], None]) -> None:
        self._target = target
        self._task = task
        self._emit = emit
        self._reported: list[WaitsFor] = []
        self._is_closed = False

    @contextmanager
    def waiting(self, waits_for: WaitsFor) -> Generator[None]:
        """Report the beginning and the end of the block, unless the block ends soon."""
        is_reported = False

        def begin() -> None:
            nonlocal is_reported
            is_reported = True
            self._reported.append(waits_for)
            self._report()

        timer = asyncio.get_running_loop().call_later(_NOTICE_S, begin)
        try:
            yield
        finally:
            timer.cancel()
            if is_reported:
                self._reported.remove(waits_for)
                self._report()

    def close(self) -> None:
        """Report nothing more, because the task's result is its last event."""
        self._is_closed = True

    def _report(self) -> None:
        if not self._is_closed:
            waits_for = self._reported[-1] if self._reported else None
            self._emit(TaskWaiting(target=self._target, task=self._task, waits_for=waits_for))

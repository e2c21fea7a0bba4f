"""Coordinate targets: a barrier waits for all of them, and a throttle admits a few at a time."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Sequence
from itertools import islice
from typing import Protocol

from preflight.plan.planner import TargetPlan


class BarrierGroup(Protocol):
    """The barriers of a run, in this process or in the main process."""

    def arrive(self, target: str, key: str) -> None:
        """Record that the target has reached the task, even if it will skip it."""
        ...

    async def wait(self, key: str) -> None:
        """Wait until all active targets have reached the task."""
        ...

    async def take_turn(self, target: str, key: str, limit: int) -> None:
        """Wait until fewer than ``limit`` targets are running the task."""
        ...

    def end_turn(self, target: str, key: str) -> None:
        """Give up the target's turn at the task, or its position in the queue."""
        ...


class Barriers:
    """Tracks the active targets, and the barriers that each has reached."""

    def __init__(self, targets: Iterable[str]) -> None:
        self._active = set(targets)
        self._arrived: dict[str, set[str]] = {}
        self._open: dict[str, asyncio.Event] = {}
        self._throttles: dict[str, _Throttle] = {}

    def restart_with(self, targets: Iterable[str]) -> None:
        """Close the barriers again for the next targets of a rollout."""
        self._active = set(targets)
        self._open.clear()

    def arrive(self, target: str, key: str) -> None:
        """Record that the target has reached the task, even if it will skip it."""
        self._arrived.setdefault(key, set()).add(target)
        self._open_if_complete(key)

    def leave(self, target: str) -> None:
        """Stop waiting for a target that has finished."""
        self._active.discard(target)
        for throttle in self._throttles.values():
            throttle.leave(target)
        for key in self._open:
            self._open_if_complete(key)

    async def wait(self, key: str) -> None:
        """Wait until all active targets have reached the task."""
        event = self._open.setdefault(key, asyncio.Event())
        self._open_if_complete(key)
        await event.wait()

    async def take_turn(self, target: str, key: str, limit: int) -> None:
        """Wait until fewer than ``limit`` targets are running the task."""
        await self._throttles.setdefault(key, _Throttle(limit)).enter(target)

    def end_turn(self, target: str, key: str) -> None:
        """Give up the target's turn at the task, or its position in the queue."""
        if key in self._throttles:
            self._throttles[key].leave(target)

    def _open_if_complete(self, key: str) -> None:
        if key in self._open and self._active <= self._arrived.get(key, set()):
            self._open[key].set()


def barriers_for(plans: Sequence[TargetPlan]) -> Barriers:
    """Create the barriers. A target counts as having passed those that are not in its plan."""
    barriers = Barriers(plan.host.name for plan in plans if not plan.in_pass)
    keys = {task.key for plan in plans for task in plan.tasks if task.barrier}
    for plan in plans:
        for key in keys.difference(task.key for task in plan.tasks):
            barriers.arrive(plan.host.name, key)
    return barriers


class _Throttle:
    """A queue of targets, of which the first ``limit`` may run."""

    def __init__(self, limit: int) -> None:
        self._limit = limit
        self._queue: dict[str, asyncio.Event] = {}

    async def enter(self, target: str) -> None:
        admitted = self._queue[target] = asyncio.Event()
        self._admit()
        await admitted.wait()

    def leave(self, target: str) -> None:
        self._queue.pop(target, None)
        self._admit()

    def _admit(self) -> None:
        for admitted in islice(self._queue.values(), min(self._limit, len(self._queue))):
            admitted.set()

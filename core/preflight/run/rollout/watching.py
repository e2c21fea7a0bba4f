"""Check the health of the changed targets while a rollout goes on."""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping
from typing import Protocol

from preflight.events import Counts, HealthChecked, HealthPhase
from preflight.run.rollout.members import ON_TRIAL, Member, Members

WATCH_INTERVAL_S = 60.0


class MemberRun(Protocol):
    """The run of one target, as the rollout sees it."""

    health: dict[HealthPhase, HealthChecked]

    @property
    def counts(self) -> Counts: ...

    @property
    def is_overlapped(self) -> bool: ...

    async def check_health(
        self, *, retries_connection: bool = False, ends_soak: bool = False, is_repeat: bool = False
    ) -> HealthChecked | None: ...


class Watcher:
    """Runs the checks in ``group``, so that a cancel reaches them only by their scopes."""

    def __init__(
        self,
        runs: Mapping[str, MemberRun],
        group: asyncio.TaskGroup,
        concurrency: int,
        on_result: Callable[[Member, HealthChecked | None], None],
    ) -> None:
        self._runs = runs
        self._group = group
        self._on_result = on_result
        self._slots = asyncio.Semaphore(concurrency)
        self._locks: defaultdict[Member, asyncio.Lock] = defaultdict(asyncio.Lock)
        self.is_stopped = False

    async def watch(self, members: Members) -> None:
        while True:
            await asyncio.sleep(WATCH_INTERVAL_S)
            self.start_checks(members.watched())

    def start_checks(self, members: Iterable[Member]) -> None:
        """Check the targets that are not being checked, so that a slow one delays no other."""
        for member in members:
            if not self._locks[member].locked():
                self._group.create_task(self._check(member))

    async def check_all(
        self,
        members: Iterable[Member],
        *,
        ends_soak: bool = False,
        just_checked: Collection[Member] = (),
    ) -> None:
        """Check the targets. Those that were ``just_checked`` need only prove a new login."""
        start = self._group.create_task
        if checks := [start(self._check(m, ends_soak, m in just_checked)) for m in members]:
            await asyncio.wait(checks)

    async def _check(
        self, member: Member, ends_soak: bool = False, is_repeat: bool = False
    ) -> None:
        async with self._locks[member], self._slots:
            if self.is_stopped or member.is_released:
                return
            run, is_soaking = self._runs[member.name], member.state in ON_TRIAL
            health = await run.check_health(
                retries_connection=is_soaking,
                ends_soak=ends_soak,
                is_repeat=is_repeat and not member.is_unhealthy_or_unknown,
            )
            if health and health.verdict == "unknown" and health.checks and not is_soaking:
                health = await run.check_health()  # it may have been switched off in mid-check
        self._on_result(member, health)

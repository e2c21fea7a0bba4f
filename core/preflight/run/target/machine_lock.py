"""What an apply does about the lock on one machine. ``notes/lock.py`` has the lock's files.

Each login has its own :class:`MachineLock`, which goes through these states:

    LOOKING ──── first change ───→ HOLDING ──── last task ───→ RELEASED
       │                              │
       ├─→ OUTDATED                   └─→ OVERLAPPED
       └─→ OVERLAPPED

In ``OUTDATED``, another apply holds the lock, or has held it since the login. Nothing has been
changed, but the checks and the tracking files are out of date. The target therefore calls
:meth:`MachineLock.wait`, and then logs in again.
"""

from __future__ import annotations

import asyncio
import random
import secrets
import time
from collections.abc import Callable
from contextlib import suppress
from datetime import UTC, datetime
from enum import Enum, auto

from msgspec.structs import replace

from preflight.advice import Advice
from preflight.errors import NotStartedError, PreflightError, Reason, TargetUnreachable
from preflight.events import Event, TargetBusy
from preflight.events.types import timestamp
from preflight.interfaces.logins import without_logins
from preflight.interfaces.target import ConnectionProcess, HoldsLocks, Target
from preflight.notes.changes import ChangeSettings
from preflight.notes.lock import ENDED, Holder, LockState, Verb, perform, step
from preflight.notes.storage import JournalLine, prepare_to_write
from preflight.plan.planner import TargetPlan
from preflight.run.context import StartAgain
from preflight.warnings import NamedWarning, Warn

WAIT_S = 600.0
_FIRST_POLL_S, _LAST_POLL_S = 0.2, 3.0


class _State(Enum):
    LOOKING = auto()
    OUTDATED = auto()
    HOLDING = auto()
    UNLOCKABLE = auto()  # in place of HOLDING, if no lock can be made
    RELEASED = auto()
    OVERLAPPED = auto()


class MachineLock:
    """The lock as one login sees it. ``earlier`` is that of the login before, after a wait."""

    def __init__(
        self,
        target: Target,
        plan: TargetPlan,
        settings: ChangeSettings,
        emit: Callable[[Event], None],
        warn: Callable[[NamedWarning], None],
        earlier: MachineLock | None = None,
    ) -> None:
        self._target = target
        self._settings = settings
        self._has_barrier = any(task.barrier for task in plan.tasks)
        self._emit = emit
        self._warn = warn
        note = settings.note
        self._own = Holder(
            project=note.project,
            token=secrets.token_hex(8),
            run=note.run,
            user=note.user,
            playbook=note.playbook,
            since=note.at,
            passes=settings.if_locked == "pass",
            in_waves=plan.in_waves,
        )
        self._state = _State.LOOKING
        self._verb: Verb = "take"
        self._process: ConnectionProcess | None = None  # that holds the lock
        self._taking = asyncio.Lock()  # background tasks share the lock
        self._found = LockState.parse(target.account.locks, note.project)
        # The marks that tell of no other apply since the login.
        self._known = {self._own.token, *self._found.stamps}
        self._known.update(earlier._found.stamps if earlier else ())
        self._waited_s: float = earlier._waited_s if earlier else 0
        self.overlap = ""
        """Why the machine fails with ``overlapped``."""

    @property
    def is_outdated(self) -> bool:
        """Whether the machine must wait, and start again."""
        return self._state is _State.OUTDATED

    @property
    def is_held(self) -> bool:
        return self._state is _State.HOLDING

    async def look(self) -> None:
        """Raise :class:`StartAgain` if the lock is taken. Only an entry costs a round trip."""
        if self._found.holders:
            self._found = await self._perform("look")
            if self._awaited() or self._others_since_login():
                self._state = _State.OUTDATED
                raise StartAgain

    async def before_change(self) -> None:
        """Hold the lock. Raises :class:`StartAgain`, or a ``PreflightError`` for the task."""
        async with self._taking:
            if self._state is _State.LOOKING:
                await self._take()
            elif self._state is _State.HOLDING:
                await self._take_again()
        if self._state is _State.OUTDATED:
            raise StartAgain
        if self._state is _State.OVERLAPPED:
            error = NotStartedError(self.overlap, Reason.OVERLAPPED)
            error.may_retry = False
            raise error

    async def confirm(self) -> None:
        """Like :meth:`before_change`, but first ask whether another apply has passed this one."""
        if self.is_held:
            self._found = await self._perform("look")
            self._fail_if_passed()
            await self.before_change()

    async def try_to_hold(self) -> bool:
        """Take the lock for a write that the apply can do without."""
        has_changed_nothing = self._state is _State.LOOKING
        with suppress(StartAgain, PreflightError):
            await self.before_change()
            return True
        if has_changed_nothing:
            self._state, self.overlap = _State.RELEASED, ""
        return False

    async def keep(self) -> None:
        """Take the lock again if the connection was lost, and is back."""
        if self._state is _State.HOLDING:
            with suppress(PreflightError), without_logins():
                await self.before_change()

    async def release(self, journal: JournalLine | None = None) -> None:
        """Let other applies have the machine, and find out whether one has not waited.

        The closing line of the ``journal`` shares the round trip.
        """
        if self.is_held:
            self._state = _State.RELEASED
            with suppress(PreflightError), without_logins():  # else it ends with the connection
                self._found = await self._perform_once("release", journal)
                self._fail_if_passed()

    async def wait(self) -> None:
        """Wait until nobody holds the lock. Raises ``PreflightError`` if the machine must fail."""
        began = answered_at = time.monotonic()
        delay_s, announced = _FIRST_POLL_S, ""
        if not self._awaited() and (others := self._others_since_login()):
            self._announce(others[0], 0)
        while not self._is_passed_before_change() and (holder := self._awaited()):
            limit_s = self._limit_s(holder)
            left_s = limit_s and limit_s - self._waited_s - (time.monotonic() - began)
            if left_s is not None and left_s <= 0:
                raise self._busy_error(holder, limit_s or 0)
            if holder.token != announced:
                announced = holder.token
                self._announce(holder, left_s)
            # The jitter separates two applies that have each found the other's entry.
            await asyncio.sleep(delay_s * random.uniform(0.5, 1))
            delay_s = min(delay_s * 1.5, _LAST_POLL_S)
            try:
                self._found, answered_at = await self._perform("look"), time.monotonic()
            except TargetUnreachable:  # the holder may be rebooting the machine
                if time.monotonic() - answered_at >= WAIT_S:
                    raise
        self._waited_s += time.monotonic() - began
        if self.overlap:
            raise PreflightError(Reason.OVERLAPPED, self.overlap)

    # Taking the lock

    async def _take(self) -> None:
        self._own = replace(self._own, since=datetime.now(UTC))
        await self._try_to_take()
        if self._found.is_refused and self._found.holders and not self._others_since_login():
            self._verb = self._verb_among(self._found.holders)
            if self._verb != "take":
                await self._try_to_take()
        if self._found.is_refused:
            if self._found.is_taken:  # in one of two folders
                await self._perform("release")
                self._known.add(self._own.token + ENDED)
            if not self._is_passed_before_change():
                self._state = _State.OUTDATED
        elif self._verb == "join":  # the holder may end first
            self._known.update(mark + ENDED for mark in self._found.stamps)

    async def _take_again(self) -> None:
        """Other entries do not matter now. An apply that has changed anything has left its mark."""
        if await self._connection_process() != self._process:
            self._verb = "join" if self._verb == "join" else "pass"
            await self._try_to_take()
            self._fail_if_passed()

    async def _try_to_take(self) -> None:
        self._found = await self._perform(self._verb)
        if self._found.is_refused:
            return
        self._state = _State.HOLDING if self._found.is_taken else _State.UNLOCKABLE
        if self._state is _State.UNLOCKABLE:
            text = "going on without a lock, because none can be stored with the tracking files"
            self._warn(Warn.TARGET_BUSY.saying(text, is_advisory=True))

    def _verb_among(self, holders: list[Holder]) -> Verb:
        """Return how this apply gets the lock that these others hold. With ``take``, it waits."""
        settings = self._settings
        if settings.if_locked == "join" or all(it.run == settings.retried_run for it in holders):
            return "join"
        if settings.if_locked != "pass":
            return "take"
        if holders[0].run not in settings.own_runs:  # else the run has warned as it started
            self._warn(Warn.TARGET_BUSY.saying(f"not waiting, although {_holding(holders[0])}"))
        return "pass"

    async def _perform(self, verb: Verb) -> LockState:
        """Run a step. If its answer is lost, run it once more, which does no harm."""
        with suppress(TargetUnreachable):
            return await self._perform_once(verb)
        return await self._perform_once(verb)

    async def _perform_once(self, verb: Verb, journal: JournalLine | None = None) -> LockState:
        takes = verb in ("take", "pass", "join")
        process = await self._connection_process() if takes else None
        lock_step = step(
            self._target.name, self._own, verb, self._known, process.pid if process else 0
        )
        try:
            if takes:
                await prepare_to_write(self._target)
            found = await perform(self._target, self._own.project, lock_step, journal)
        except TimeoutError as exc:
            raise TargetUnreachable("the machine did not answer about its lock") from exc
        except PreflightError as exc:
            if exc.reason is not Reason.UNKNOWN_OUTCOME:
                raise
            raise TargetUnreachable("the connection was lost") from exc
        self._process = process or self._process
        return found

    async def _connection_process(self) -> ConnectionProcess | None:
        target = self._target
        return await target.connection_process() if isinstance(target, HoldsLocks) else None

    # Other applies

    def _others_since_login(self) -> list[Holder]:
        stamps = self._found.stamps.items()
        return [holder for mark, holder in stamps if holder and mark not in self._known]

    def _fail_if_passed(self) -> None:
        if others := self._others_since_login():
            self._fail(
                f"{others[0]} has overlapped with this apply, so the machine may have parts of both"
            )

    def _is_passed_before_change(self) -> bool:
        """Fail if starting again could undo an emergency notice that came after the login."""
        for other in [] if self._own.passes else self._others_since_login():
            if other.passes and other.token not in self._known:
                self._fail(f"nothing was changed, because {other} has not waited for this apply")
        return self._state is _State.OVERLAPPED

    def _fail(self, problem: str) -> None:
        self._state = _State.OVERLAPPED
        self.overlap = f"{problem}: agree on which version is right, and apply it again"

    # Waiting

    def _awaited(self) -> Holder | None:
        holders = self._found.holders
        return holders[0] if holders and self._verb_among(holders) == "take" else None

    def _limit_s(self, holder: Holder) -> float | None:
        """A run that holds machines while they wait for this one may be what the holder awaits."""
        if self._settings.if_locked == "leave":
            return 0
        may_block_holder = self._has_barrier or (self._own.in_waves and holder.in_waves)
        return None if self._settings.if_locked == "wait" and not may_block_holder else WAIT_S

    def _announce(self, holder: Holder, left_s: float | None) -> None:
        self._emit(
            TargetBusy(
                target=self._target.name,
                user=holder.user,
                playbook=holder.playbook,
                run=holder.run,
                since=timestamp(holder.since.timestamp()),
                remaining_ms=None if left_s is None else round(left_s * 1000),
            )
        )

    def _busy_error(self, holder: Holder, limit_s: float) -> PreflightError:
        waited = f" after {limit_s / 60:g} minutes of waiting" if limit_s else ""
        fix = Advice.WAIT_FOR_RUN
        if self._settings.if_locked == "wait" or self._has_barrier:
            fix = "; that run may in turn be waiting for this one, so apply again after it"
        problem = f"nothing was changed{waited}, because {_holding(holder)}"
        return PreflightError(Reason.TARGET_BUSY, problem + fix)


def _holding(holder: Holder) -> str:
    return f"{holder} has held the machine's lock since {holder.since.astimezone():%H:%M}"

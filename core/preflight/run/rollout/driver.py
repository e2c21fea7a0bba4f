"""Run a rollout. Begin reading at :meth:`Rollout._roll_out`.

A wave runs in *rounds*: first the targets that try a change, and after their soak the others.
Whatever happens meanwhile (a target ends, a check has a result, the operator pauses) moves a member
and calls ``_update``, which halts if it must, and wakes all that wait.

The runner creates the :class:`Rollout`. The package's docstring lists the five rules that comments
refer to by number. The terms of this file:

- A *member* is a target of the rollout. ``members.py`` shows its states.
- The *first check* is the silent dry run with which each target finds the changes that it *needs*.
- To *call* a member is to give it its *turn*, in which it runs its tasks.
- A *resumed* member goes first, because an earlier rollout broke it or did not finish its soak. It
  is *awaited* if a halt is open there, and *absent* if it is offline, refused or not selected.
- A *head start* lets targets begin while others are still being checked (``head_start.py``).
- A member is *in doubt* while the rollout asks the operator whether to go on.
- A member that has ended is *released* to other runs while the rollout only waits for offline ones.

The class has four parts: the main loop, the ``Gate`` methods that targets call, the reactions to
whatever happens meanwhile, and the events.
"""

from __future__ import annotations

import asyncio
import time
from collections import defaultdict
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from contextlib import suppress
from itertools import chain

from msgspec.structs import replace

from preflight.control import RolloutCommand, Stopped
from preflight.events import (
    Diagnostic,
    HealthChecked,
    PlannedWave,
    RolloutChanged,
    RolloutPlan,
    RolloutPlanned,
    TargetJudged,
    WaveChanged,
)
from preflight.events.types import Judgement, RolloutState, WaveState
from preflight.events.warning_gate import warning_event
from preflight.notes.settings import NoteSettings
from preflight.run.context import RunContext
from preflight.run.rollout.gate import (
    Answer,
    FirstCheckResult,
    Sources,
    Stage,
    TaskChange,
    source_path,
)
from preflight.run.rollout.halt_rules import RolloutHalts, entries_about, goes_first
from preflight.run.rollout.head_start import HeadStart
from preflight.run.rollout.judging import Judge, describe
from preflight.run.rollout.members import (
    IN_ROUND,
    ON_TRIAL,
    WAITING,
    WATCHED,
    Member,
    Members,
    State,
)
from preflight.run.rollout.planning import broken_target_absent
from preflight.run.rollout.prior_faults import may_await_change
from preflight.run.rollout.proof import Proof
from preflight.run.rollout.unhealthy_holders import UnhealthyHolders, free_to_change
from preflight.run.rollout.versions import Versions
from preflight.run.rollout.watching import MemberRun, Watcher
from preflight.run.rollout.waves import WaveFormer, is_all_at_once
from preflight.run.scheduling.barriers import Barriers
from preflight.system.listing import first_few
from preflight.warnings import Warn

_MAX_NAMES = 8
_MAX_TASKS = 3
_CHECKS_PER_SOAK = 10
_MIN_SOAK_INTERVAL_S = 1.0
_MAX_STAY_S = 10.0


class Rollout:
    """One rollout. It is the ``Gate`` of its targets."""

    def __init__(
        self,
        plan: RolloutPlan,
        runs: Mapping[str, MemberRun],
        barriers: Barriers,
        context: RunContext,
        concurrency: int,
        *,
        is_retry: bool,
        must_start_together: bool,
        halts: RolloutHalts,
    ) -> None:
        self._halts = halts
        self._settings = context.notes or NoteSettings()
        self._is_retry = is_retry
        self._plan = plan
        self._runs = runs
        self._has_slot_for_each = len(runs) <= concurrency
        self._barriers = barriers
        self._emit, self._control = context.emit, context.control
        self._waiting = context.waiting if context.wait_for_targets_s else None
        self._members = Members(plan)
        versions, needs_proof = Versions(), not is_all_at_once(plan)
        self._proof = Proof(self._members, versions, is_required=needs_proof)
        self._held = UnhealthyHolders(self._members, versions, is_required=needs_proof)
        self._judge = Judge(
            self._members, self._emit_judgement, is_reviewed=context.review is not None
        )
        self._group = asyncio.TaskGroup()
        self._watcher = Watcher(runs, self._group, concurrency, self._checked)
        self._turns: defaultdict[str, asyncio.Event] = defaultdict(asyncio.Event)
        self._updated = asyncio.Event()  # set and replaced by ``_wake_all``
        self._sources: Sources = {}  # as each was first used
        self._awaited: set[str] = set()  # the machines with an open halt, even if not selected
        # Whether to halt, and not just warn, if such a machine is absent.
        self._waits_for_absent = context.run.warning_gate.policy.is_error(Warn.BROKEN_TARGET_ABSENT)
        self._head_start: HeadStart | None = None  # until the first wave ends
        if is_all_at_once(plan) and not must_start_together:
            self._head_start = HeadStart(self._members, concurrency, plan.max_failed)
        self._wave = 0  # the number of the current wave, or 0 before the first
        self._is_paused = False
        self._is_health_current = True  # no target has ended since all were last checked
        self._unsoaked: set[Member] = set()  # the latest round, if it has passed without a soak
        self._announced: tuple[RolloutState, str] = ("running", "")
        self.halt: RolloutChanged | None = None
        self.failed_last_check: set[str] = set()  # changed targets, by their latest health

    async def run(self, run_target: Callable[[str], Awaitable[str]]) -> None:
        """Run all targets with ``run_target``, which returns a target's status."""
        self._control.on_rollout_command = self._obey
        async with self._group:
            for name in self._runs:
                self._group.create_task(self._follow(name, run_target), name=name)
            watching = self._group.create_task(self._watcher.watch(self._members))
            with suppress(Stopped):
                async with self._control.scope(""):
                    await self._roll_out()
            self._hand_over_results()
            watching.cancel()
            self._watcher.is_stopped = True
            self._update()
            for name in self._runs:
                self._turns[name].set()

    async def _roll_out(self) -> None:
        """Wait for the first check of all targets, then run waves until the end or a halt."""
        members = self._members
        if not await self._call_ready_until(lambda: not members.count(State.CHECKING)):
            return

        # Halt before any wave if the rollout cannot begin where an earlier one stopped.
        refused = sorted(m.name for m in members if m.status == "refused" and m.is_resumed)
        if refused and self._is_retry:  # rule 5: an apply can begin there
            names = first_few(refused, _MAX_NAMES)
            cause = f"a retry must begin with {names}, where the rollout stopped"
            self._halt(f"{cause}, but cannot run there: use apply instead", needs_apply=True)
            return
        self._recall_halts()
        self._emit_plan()
        await self._finish_head_start()

        # Form each wave from the queued members that may change now. If there is none, halt.
        former = WaveFormer(self._plan, members.count(*WAITING))
        are_released_checked = False  # for the next wave
        while await self._until(lambda: self._can_choose() or bool(self._to_release())):
            if unchanged := self._awaited_but_up_to_date():
                await self._soak_without_turn(unchanged)
                continue
            if self._to_release():
                await self._release_ended()
                are_released_checked = False
                continue
            if not (queue := self._queue()):
                break
            if not are_released_checked and any(member.is_released for member in members):
                await self._check_released()
                are_released_checked = True
                continue
            needs = {member: member.first_check.needs for member in queue}
            held, awaited = self._held.among(needs), self._still_awaited()
            ready = free_to_change(queue, held)
            if awaited:  # a machine that is broken too has nothing to lose, and may try the fix
                ready = [m for m in ready if m.is_awaited or (m.is_resumed and m.is_unhealthy)]
            if ready:
                await self._run_wave(former.next_wave(ready))
                are_released_checked = False
            elif any(m.is_awaited for m in members.having(State.OFFLINE, State.CHECKING)):
                await self._updated.wait()  # under --wait-for-targets
            elif absent := awaited.difference(member.name for member in queue):
                self._halt_for(absent)
            else:
                self._halt(self._judge.describe_held(held, chain(*needs.values())))

        # Check the changed targets once more, unless a soak has just done so.
        if not self._is_over and not self._is_health_current:
            await self._watcher.check_all(members.watched(), just_checked=self._unsoaked)

    def _to_release(self) -> list[Member]:
        """Return the members that have ended and are still held, if all others are offline."""
        members, count = self._members, self._members.count
        is_busy = count(*WAITING, *IN_ROUND, *ON_TRIAL) > count(State.OFFLINE)
        if self._waiting is None or is_busy or not count(State.OFFLINE):
            return []
        return [member for member in members if member.status and not member.is_released]

    async def _release_ended(self) -> None:
        """Release the members after the check that they would get at the rollout's end."""
        if not self._is_health_current:
            self._is_health_current = True
            await self._watcher.check_all(self._members.watched())
        if not self._is_over:
            await self._release(self._to_release())

    async def _release(self, members: Sequence[Member]) -> None:
        assert self._waiting is not None
        for member in members:
            member.is_released = True
            await self._waiting.release(member.name)

    async def _check_released(self) -> None:
        """Before a late wave, check the released members that are as this rollout left them."""
        assert self._waiting is not None
        passed = self._members.having(State.PASSED)
        if not (names := [each.name for each in passed if each.is_released and each.health]):
            return
        unchanged = [self._members[name] for name in await self._waiting.claim_unchanged(names)]
        for member in unchanged:
            member.is_released = False
        await self._watcher.check_all(unchanged)
        await self._release([member for member in unchanged if member.state is State.PASSED])

    def _ready(self) -> list[Member]:
        """Return the members that may get a head start now."""
        return self._head_start.ready() if self._head_start and not self._is_paused else []

    async def _call_ready_until(self, is_done: Callable[[], bool]) -> bool:
        """Like ``_until``, but meanwhile call the targets that get a head start."""
        while await self._until(lambda: is_done() or bool(self._ready())) and not is_done():
            self._wave = 1
            self._call(self._plan.waves[0], self._ready())
        return not self._is_over

    async def _finish_head_start(self) -> None:
        """Run the rest of a wave that began during the first check, then apply the limit."""
        members, has_begun = self._members, self._wave > 0

        def has_ended() -> bool:
            is_busy = members.count(*IN_ROUND, State.IN_DOUBT) or self._is_blocked()
            return not (is_busy or self._ready())

        if has_begun:
            await self._call_ready_until(has_ended)
        self._head_start = None
        self._update()
        if has_begun and not self._is_over:
            self._pass_round()
            passed = [member for member in members if member.state is State.PASSED]
            self._emit_wave(self._plan.waves[0], "passed", passed)

    def _recall_halts(self) -> None:
        """Find the open halts and the members that go first, from the notes and the records."""
        members = self._members
        notes = {each.name: each.first_check.earlier for each in members if each.has_reported}
        self._halts.recall(notes, self._settings)
        if self._settings.is_at_once:
            return
        self._awaited, not_awaited = self._halts.awaited, self._halts.not_awaited
        for member in members:
            name = member.name
            member.is_awaited = name in self._awaited
            if name not in notes or member.state not in (State.QUEUED, State.CHECKING):
                continue
            if name in not_awaited:
                member.is_resumed = False
            elif member.is_awaited or goes_first(name, notes):
                member.is_resumed = True
            elif notes[name].broken_at and entries_about(name, notes) and not self._is_retry:
                member.is_resumed = False  # the others went on, unknown to this checkout

    def _still_awaited(self) -> set[str]:
        """Return the machines that have to pass before a working machine may be changed."""
        if not self._waits_for_absent:
            return {member.name for member in self._queue() if member.is_awaited}
        return self._awaited - {member.name for member in self._members.having(State.PASSED)}

    def _awaited_but_up_to_date(self) -> list[Member]:
        """Return the awaited members that ended with their first check, and so had no turn.

        A target does that if its own note shows no halt, as the note of a replacement does.
        """
        unchanged = self._members.having(State.UNCHANGED)
        return [m for m in unchanged if m.is_awaited and m.first_check.is_up_to_date]

    async def _soak_without_turn(self, own: Sequence[Member]) -> None:
        self._wave += 1
        wave = PlannedWave(name="resumed", kind="resumed", targets=[each.name for each in own])
        self._emit_wave(wave, "running", own)
        for member in own:
            member.is_changed = True
            member.first_check = replace(member.first_check, is_up_to_date=False)
            self._judge.finished(member, member.status, self._runs[member.name].counts)
        self._update()
        await self._finish_round(wave)
        if not self._is_over:
            self._emit_wave(wave, "passed", [each for each in own if each.state is State.PASSED])

    def _hand_over_results(self) -> None:
        """Tell which halts may close: those of the passed members, and after a success others."""
        members, halts = self._members, self._halts
        if not halts.notes:  # it has ended before all first checks did
            self._recall_halts()
        halts.passed = {member.name for member in members.having(State.PASSED)}
        is_up_to_date = any(member.first_check.is_up_to_date for member in members)
        has_proof = bool(halts.passed) or (is_up_to_date and not members.count(State.FAILED))
        halts.has_succeeded = has_proof and not self._is_over

    def _halt_for(self, absent: set[str]) -> None:
        warning = broken_target_absent(absent, self._judge.ways_on_without(absent), waits=True)
        self._emit(warning_event(warning))
        self._halt(warning.text, waits_for=absent)

    async def _run_wave(self, wave: PlannedWave) -> None:
        """Run rounds until no member of the wave is waiting."""
        self._wave += 1
        own = [self._members[name] for name in wave.targets]
        while waiting := [each for each in own if each.state in (State.QUEUED, State.HELD)]:
            if self._is_blocked():
                await self._until(lambda: not self._is_blocked())
            else:
                await self._run_round(wave, waiting)
            if self._is_over:
                return
        self._emit_wave(wave, "passed", [each for each in own if each.state is State.PASSED])

    async def _run_round(self, wave: PlannedWave, waiting: Sequence[Member]) -> None:
        """Call the members that may change together, wait for their tasks, and soak them."""
        self._proof.release_failed()
        called = self._proof.next_round(waiting)
        if not called:
            self._halt(
                "background tasks of several targets wait for each other's changes, so no target "
                "can go first: remove 'background' from those tasks, and apply again"
            )
            return
        self._barriers.restart_with(member.name for member in called)
        self._call(wave, called, self._why_split(wave, waiting, called))
        await self._finish_round(wave)

    def _why_split(
        self, wave: PlannedWave, waiting: Sequence[Member], called: Sequence[Member]
    ) -> str:
        """Say why a round leaves out members that the operator expects in this wave."""
        reasons: list[str] = []
        if left := [member for member in waiting if member not in called]:
            names = first_few([member.name for member in left], _MAX_NAMES)
            tasks = [repr(name) for name in self._proof.untried_tasks(left)]
            change = f"the change {first_few(tasks, _MAX_TASKS)}" if tasks else "each change"
            reasons.append(f"{names} must wait, since {change} goes to one target first")
        entries = (each for each in self._plan.waves if each.name == wave.name)
        planned = {name for each in entries if each.kind != "size" for name in each.targets}
        unwell = (each.name for each in self._queue() if each.is_unhealthy_or_unknown)
        if last := [name for name in unwell if name in planned and name not in wave.targets]:
            names = first_few(last, _MAX_NAMES)
            reasons.append(f"{names} must wait, since targets that are not healthy go last")
        return "; ".join(reasons)

    async def _finish_round(self, wave: PlannedWave) -> None:
        members = self._members
        is_running = await self._until(lambda: not members.count(*IN_ROUND, State.IN_DOUBT))
        if is_running and self._plan.soak_ms and members.count(State.SOAKING):
            # The plan may expect services that prove to be one-shot units, or those of Windows.
            is_watching = any(member.check_keys for member in members)
            if self._plan.soaks_last or (is_watching and self._do_others_wait()):
                self._emit_wave(wave, "soaking", members.having(State.SOAKING))
                await self._soak()
            else:
                await self._end_soak()
        if not self._is_over:
            self._pass_round()

    def _do_others_wait(self) -> bool:
        """Return whether other machines wait for this round, in this run or behind a halt."""
        soaking = self._members.having(State.SOAKING)
        may_close_halt = any(member.is_resumed or member.is_awaited for member in soaking)
        others = self._settings.awaitable.difference(member.name for member in soaking)
        return self._members.count(*WAITING) > 0 or (may_close_halt and bool(others))

    def _call(self, wave: PlannedWave, called: Sequence[Member], split: str = "") -> None:
        if self._head_start:
            self._head_start.called.update(called)
        for member in called:
            self._members.move(member, State.CALLED)
            self._turns[member.name].set()
        self._emit_wave(wave, "running", called, split)
        self._wake_all()

    def _pass_round(self) -> None:
        passed = self._members.having(State.SOAKING)
        self._unsoaked = set() if self._plan.soak_ms else set(passed)
        for member in passed:
            self._members.move(member, State.PASSED)
            self._proof.passed(member)

    async def _soak(self) -> None:
        """Check the round about ten times, then all changed targets. A pause prolongs the soak."""
        members, soak_s = self._members, self._plan.soak_ms / 1000
        interval_s = max(soak_s / _CHECKS_PER_SOAK, _MIN_SOAK_INTERVAL_S)
        deadline = time.monotonic() + soak_s
        while (remaining_s := deadline - time.monotonic()) > 0:
            with suppress(TimeoutError):
                async with asyncio.timeout(min(interval_s, remaining_s)):
                    await self._until(lambda: not members.count(*ON_TRIAL))
                    return
            if remaining_s > interval_s:
                self._watcher.start_checks(members.having(*ON_TRIAL))
        await self._end_soak()

    async def _end_soak(self) -> None:
        """Check all changed targets, which also ends the soak in their notes."""
        while await self._until(lambda: not self._is_blocked()):
            await self._watcher.check_all(self._members.watched(), ends_soak=True)
            if not self._is_blocked():
                self._is_health_current = True
                return

    def _queue(self) -> list[Member]:
        return [member for member in self._members if member.state is State.QUEUED]

    def _can_choose(self) -> bool:
        """Return whether the next wave can be formed, or no member is left to wait for."""
        count = self._members.count
        return not self._is_blocked() and (count(State.QUEUED) > 0 or not count(*WAITING))

    def _is_blocked(self) -> bool:
        """Return whether a pause or an open question keeps further targets from beginning."""
        count = self._members.count
        is_asking = count(State.IN_DOUBT) > 0 and not self._head_start  # which has its own rule
        return is_asking or (self._is_paused and count(*WAITING, *IN_ROUND) > 0)

    @property
    def _is_over(self) -> bool:
        return self._watcher.is_stopped or self._control.request_for("") is not None

    async def _until(self, condition: Callable[[], bool]) -> bool:
        """Wait until ``condition`` holds. Return False if the rollout is over."""
        while not self._is_over and not condition():
            await self._updated.wait()
        return not self._is_over

    # The gate: the methods that targets call. ``gate.py`` documents them.

    async def admit(self, target: str, stage: Stage) -> bool:
        member = self._members[target]
        if self._is_over:
            return False
        if stage == "stay":
            return await self._is_called_soon(member)
        if stage == "turn":
            await self._turns[target].wait()
            self._turns[target].clear()
        elif stage == "connect":
            if await self._until(lambda: not self._is_blocked()) and member.state is State.CALLED:
                self._members.move(member, State.RUNNING)
        elif stage == "offline":
            self._judge.rule(member, State.OFFLINE, "is offline")
            self._set_aside(member, State.OFFLINE)
        else:
            self._set_aside(member, State.CHECKING)
        return not self._is_over

    async def _is_called_soon(self, member: Member) -> bool:
        """Wait briefly for the first round, unless another target may need the member's slot."""

        def is_decided() -> bool:
            may_wait = self._has_slot_for_each and not self._wave
            return not (may_wait or member in self._ready())

        with suppress(TimeoutError):
            async with asyncio.timeout(_MAX_STAY_S):
                await self._until(is_decided)
        return member.state is State.CALLED and not (self._is_over or self._is_blocked())

    async def report(self, target: str, first_check: FirstCheckResult) -> bool:
        member = self._members[target]
        member.first_check, member.has_reported = first_check, True
        member.is_resumed &= not first_check.earlier.has_later_apply
        self._proof.record(member, [*first_check.has, *first_check.needs])
        if not first_check.is_up_to_date:
            member.health = member.health_before = self._runs[target].health.get("before")
            self._set_aside(member, State.QUEUED)
        if self._halts.notes and target not in self._halts.notes:  # it has come online late
            self._recall_halts()
        member.is_resumed |= member.is_awaited
        earlier = first_check.earlier
        may_go_first = member.is_resumed or earlier.broken_at or earlier.unproven_at
        return first_check.is_up_to_date and not may_go_first

    async def begin(self, target: str, sources: Sources) -> bool:
        member = self._members[target]
        if member.state is State.CHECKING:  # it was offline when it was called
            self._set_aside(member, State.QUEUED)
            return False
        # Only a soak ends an unfinished one, even after the others have gone on.
        owes_soak = member.first_check.earlier.unproven_at and not member.is_unhealthy_or_unknown
        member.is_changed = member.is_resumed or bool(owes_soak)
        return await self._until(lambda: not self._is_blocked()) and self._are_unedited(sources)

    async def may_await_change(self, target: str) -> bool:
        member = self._members[target]
        member.may_await_change = may_await_change(member, self._members)
        return member.may_await_change

    async def ask(self, target: str, change: TaskChange, sources: Sources) -> Answer:
        member = self._members[target]
        if not self._are_unedited(sources):
            return "stop"
        self._proof.record(member, [change])
        # The first check did not show every change, so a harmful one may turn up only now.
        is_unforeseen = self._proof.is_unforeseen(member, change)
        is_at_risk = is_unforeseen and not member.is_unhealthy_or_unknown
        if is_at_risk and (held := self._held.among({member: [change]})):
            self._halt(self._judge.describe_held(held, [change]))
            return "stop"
        # Rule 2: the member waits if another target is still trying this change.
        if not self._proof.claim(member, change):
            summary = f"{target} waits before {change.name!r}, which another target tries first"
            self._emit(Diagnostic(level="info", summary=summary))
            self._set_aside(member, State.HELD)
            return "wait"
        self._sources |= sources
        member.is_changed = True
        return "go"

    def _set_aside(self, member: Member, state: State) -> None:
        """Make a member wait in ``state``, without holding up the others at a barrier."""
        self._barriers.leave(member.name)
        self._members.move(member, state)
        self._update()

    def _are_unedited(self, sources: Sources) -> bool:
        """Halt and return False if a source differs from what an earlier target received."""
        for key, digest in sources.items():
            if self._sources.get(key, digest) != digest:
                path = source_path(key)
                reason = (
                    f"{path} was edited during the rollout, so the targets would get different "
                    "versions: finish the edit, and apply again"
                )
                self._halt(reason, needs_apply=True)
                return False
        return True

    # What happens meanwhile.

    async def _follow(self, name: str, run_target: Callable[[str], Awaitable[str]]) -> None:
        """Run one target, and judge it however it ends."""
        status, member, run = "failed", self._members[name], self._runs[name]
        try:
            status = await run_target(name)
        finally:
            member.status = status
            member.health = run.health.get("after", member.health)
            if run.is_overlapped and self._settings.is_at_once:
                # That says nothing about the change, and an emergency notice must reach the others.
                self._judge.rule(member, State.UNCHANGED, "was changed by another run")
            else:
                self._judge.finished(member, status, run.counts)
            self._is_health_current = False
            self._update()

    def _checked(self, member: Member, health: HealthChecked | None) -> None:
        """Judge a member's new health. ``health`` is ``None`` without news or after a cancel."""
        if member.is_released:  # since this check began
            return
        request = self._control.request_for(member.name)
        if health is not None and health.changed_by:
            reason = (
                f"another run ({health.changed_by}) has changed {member.name}, so its health no "
                "longer shows whether this change works: find out what that run changed, "
                "before you apply again"
            )
            self._halt(reason, needs_apply=True)
        elif health is not None:
            self._judge.checked(member, health)
        elif request is not None and request.path and member.state in WATCHED:
            self._judge.rule(member, State.FAILED, "was cancelled")
        self.failed_last_check.discard(member.name)
        if member.is_unhealthy_or_unknown or member.state is State.FAILED:
            self.failed_last_check.add(member.name)
        self._update()

    def _obey(self, command: RolloutCommand | None) -> None:
        """Follow an operator's command. ``None`` means that a console has left."""
        if command == "halt":
            self._halt("by the operator", by_operator=True)
        elif command == "accept" and not self._is_over:
            self._judge.accept_doubts()
        elif command is not None:
            self._is_paused = command == "pause"
        self._update()

    def _wake_all(self) -> None:
        self._updated.set()
        self._updated = asyncio.Event()

    def _update(self) -> None:
        """Wake all that wait in ``_until``, and halt the rollout if there is a reason to."""
        self._wake_all()
        if self._is_over:
            return
        if not self._control.has_console:
            self._judge.fail_doubts()
        reason = self._judge.reason_to_halt(self._proof, self._plan.max_failed)
        # A head start holds targets back by itself. Its halt comes later, since only the first
        # check tells whether any target is left to spare, and which must note the halt.
        if reason and not self._head_start:
            self._halt(reason)
        else:
            self._emit_state()

    def _halt(
        self,
        reason: str,
        *,
        by_operator: bool = False,
        needs_apply: bool = False,
        waits_for: Collection[str] = (),
    ) -> None:
        if self._is_over:
            return
        self._watcher.is_stopped = True
        self.halt = RolloutChanged(
            state="halted",
            wave=self._wave or 1,
            reason=reason,
            by_operator=by_operator,
            needs_apply=needs_apply,
            waits_for=sorted(waits_for),
            advice=self._judge.advice_in(reason),
        )
        self._emit(self.halt)
        for member in self._members.having(State.OFFLINE):
            self._control.cancel(member.name, "halt")
        self._update()

    # Events.

    def _emit_plan(self) -> None:
        members = self._members
        called = self._head_start.called if self._head_start else ()
        to_change = [each for each in members if each.state is State.QUEUED or each in called]
        waves = WaveFormer(self._plan, members.count(*WAITING)).all_waves(to_change)
        in_order = [each.name for each in members if each.first_check.is_up_to_date]
        offline = [m.name for m in members if m.status == "unreachable" or m.state is State.OFFLINE]
        self._emit(RolloutPlanned(waves=waves, in_order=in_order, offline=offline))
        if waves and waves[0].kind == "resumed":
            names = first_few(waves[0].targets, _MAX_NAMES)
            summary = f"{names}: changed by a rollout that did not finish, so this one begins there"
            self._emit(Diagnostic(level="info", summary=summary))
        answered = {member.name for member in members if member.has_reported}
        if waves and not self._waits_for_absent and (absent := self._awaited - answered):
            advice = self._judge.ways_on_without(absent)
            self._emit(warning_event(broken_target_absent(absent, advice, waits=False)))

    def _emit_wave(
        self, wave: PlannedWave, state: WaveState, members: Sequence[Member], split: str = ""
    ) -> None:
        names = [member.name for member in members]
        self._emit(
            WaveChanged(wave=self._wave, name=wave.name, state=state, targets=names, split=split)
        )

    def _emit_judgement(self, member: Member, judgement: Judgement) -> None:
        self._emit(
            TargetJudged(
                target=member.name,
                wave=self._wave or 1,
                judgement=judgement,
                reason=member.reason,
                awaited_change=member.may_await_change,
            )
        )

    def _emit_state(self) -> None:
        state: RolloutState = "paused" if self._is_paused else "running"
        if reason := describe(self._members.having(State.IN_DOUBT)):
            state = "asking"
        if (state, reason) != self._announced:
            self._announced = state, reason
            self._emit(RolloutChanged(state=state, wave=self._wave or 1, reason=reason))

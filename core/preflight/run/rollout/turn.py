"""One target's side of a rollout.

The first check predicts the target's changes, so that it can wait for their proof untouched. But a
condition may read a command's output, and a plugin may find new content. So each task asks again
between its check and its apply, and only what it asks for then counts as tried.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Mapping, Sequence

from msgspec.structs import replace

from preflight.errors import PreflightError, Reason
from preflight.events import HealthChecked
from preflight.interfaces.module import ItemResult
from preflight.interfaces.target import Target
from preflight.notes.changes import file_prefix
from preflight.notes.keeper import NoteKeeper
from preflight.notes.storage import are_as_at_login
from preflight.plan.planner import SERVICES_CHECK, TargetPlan
from preflight.run.context import TargetContext
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.rollout.changes import hash_sources, identify
from preflight.run.rollout.first_answers import FirstAnswers
from preflight.run.rollout.gate import FirstCheckResult, Gate, Sources, Stage, TaskChange
from preflight.run.rollout.outcome import failed_checks
from preflight.run.scheduling.barriers import BarrierGroup
from preflight.run.scheduling.limiter import Slot
from preflight.run.task.task_setup import resolve_task

_AT_ONCE_S = 0.5  # the rollout may be in another process
_UNFORESEEN = "another diff than in the first check"


class Turn:
    """The steps of one target, in the order in which it takes them."""

    def __init__(
        self, plan: TargetPlan, gate: Gate, slot: Slot, barriers: BarrierGroup, note: NoteKeeper
    ) -> None:
        self._plan = plan
        self._name = plan.host.name
        self._gate = gate
        self._slot = slot
        self._note = note
        self._barriers = barriers
        self._needs: dict[str, TaskChange] = {}
        self._has: dict[str, TaskChange] = {}
        self._has_fault = False  # in the first check
        self.answers = FirstAnswers(plan)  # renewed for each first check
        self._asking = asyncio.Lock()  # background tasks share the target's slot

    async def admit(self, stage: Stage) -> bool:
        return await self._may_wait(self._gate.admit(self._name, stage))

    async def _may_wait(self, question: Awaitable[bool]) -> bool:
        """Return the rollout's answer. The machine may change while it waits for that."""
        asked_at = time.monotonic()
        answer = await question
        if time.monotonic() - asked_at > _AT_ONCE_S:
            self.answers.discard()
        return answer

    def begin_first_check(self, context: TargetContext) -> TargetContext:
        """Return the context in which the first check reports to this turn."""
        self.answers = FirstAnswers(self._plan)
        return replace(self.answers.recording(context), on_checked=self.record_check)

    async def record_check(self, inputs: TaskInputs, results: Sequence[ItemResult]) -> bool:
        """The ``on_checked`` of the first check."""
        if needed := [each for each in results if each.needs_change]:
            self._needs[inputs.spec.key] = identify(inputs, self._plan, needed)
        examined = (each for each in results if not (each.cannot_tell or each.is_skipped))
        if in_place := [each for each in examined if not each.needs_change]:
            self._has[inputs.spec.key] = identify(inputs, self._plan, in_place)
        return False

    async def may_finish(self) -> bool:
        """Report that the target is up to date, and return whether it needs no turn."""
        first_check = replace(self._result(), is_up_to_date=True)
        # Tags may leave out what broke a resumed target, so that this run cannot repair it.
        return await self._gate.report(self._name, first_check) or bool(
            self._plan.left_out_by_flags
        )

    async def queue(
        self, context: TargetContext, statuses: Mapping[str, str], health: HealthChecked | None
    ) -> None:
        """Report what the target needs, given the ``statuses`` of the first check."""
        plan = self._plan
        self.answers.end_first_check(context, statuses)
        for spec in plan.tasks:
            if context.review is not None and context.approval(spec.key) is None:
                self._needs.pop(spec.key, None)
            elif statuses.get(spec.key) == "ignored" and not spec.read_only:  # not checked yet
                self._needs.setdefault(spec.key, identify(resolve_task(context, spec), plan, ()))
        checks = {check.key for check in health.checks} if health else set[str]()
        for spec in plan.health:
            if spec.key in checks:
                checks |= identify(resolve_task(context, spec), plan, ()).values
        self._has_fault = bool(failed_checks(health))
        trusted = self._note.trusted_checks(health) if health else frozenset[str]()
        trusted |= checks & {SERVICES_CHECK.key}  # a crash expects no change
        first_check = replace(self._result(), checks=frozenset(checks), trusted_checks=trusted)
        await self._gate.report(self._name, first_check)

    async def stay(self, target: Target) -> bool:
        """Try to take the turn on the first check's login. After False, use :meth:`wait`."""
        is_posix = target.info.runtime_kind == "posix-shell"
        if not (is_posix and target.note_file and await self.admit("stay")):
            return False
        # Reading the notes also proves that the connection is alive, before the turn is used up.
        is_ready = await are_as_at_login(target, file_prefix(self._name))
        return is_ready and await self.admit("turn") and await self.admit("connect")

    async def wait(self) -> bool:
        """Wait without a slot until the target is called. Return False if the rollout is over."""
        self.answers.discard()
        self._slot.release()
        if not await self.admit("turn"):
            return False
        await self._slot.reacquire()
        return await self.admit("connect")

    async def begin(self, context: TargetContext) -> bool:
        sources: Sources = {}
        for spec in self._plan.tasks:
            if spec.key in self._needs or spec.key in self._has:
                sources |= await hash_sources(resolve_task(context, spec))
        may_begin = await self._may_wait(self._gate.begin(self._name, sources))
        if may_begin and self._has_fault and await self._gate.may_await_change(self._name):
            self._note.presume_healthy()
        return may_begin

    async def ask(self, inputs: TaskInputs, results: Sequence[ItemResult]) -> bool:
        """The ``on_checked`` of the real pass. Raises if the change must not be made."""
        needed = [each for each in results if each.needs_change]
        if not needed:
            return False
        spec, change = inputs.spec, identify(inputs, self._plan, needed)
        # This catches new content even if no two targets have the same diff.
        foreseen = self._needs.get(spec.key) or self._has.get(spec.key)
        if foreseen and not change.diffs <= foreseen.diffs:
            change = replace(change, diffs=change.diffs | {_UNFORESEEN})
        async with self._asking:
            answer = await self._gate.ask(self._name, change, await hash_sources(inputs))
            has_waited = answer == "wait"
            while answer == "wait" and await self.wait():
                answer = await self._gate.ask(self._name, change, await hash_sources(inputs))
        if answer != "go":
            raise PreflightError(Reason.HALTED, "not applied, because the rollout halted")
        if has_waited and spec.throttle:
            await self._barriers.take_turn(self._name, spec.key, spec.throttle)
        return has_waited

    def _result(self) -> FirstCheckResult:
        earlier, left_out = self._plan.earlier_statuses, self._plan.left_out_by_retry
        done = frozenset(key for key in left_out if earlier.get(key) in ("ok", "changed"))
        return FirstCheckResult(
            needs=[*self._needs.values()],
            has=[*self._has.values()],
            done=done,
            earlier=self._note.earlier_rollouts,
        )

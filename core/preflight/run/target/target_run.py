"""Take one target through the steps of a run.

    connect ─→ refuse? ─→ rehearse ─→ render ahead ─→ tasks ─→ health ─→ report
                          (a review)  (an apply)

The runner, or a worker process, has one :class:`TargetRun` for each target. Begin reading at
``_take_steps``. A *visit* goes through these steps once. It returns an :data:`Ending`, or ``None``
if the target must wait for its *turn*, the time at which a rollout lets it make its changes.

A *first check* is a silent dry run of all tasks. It is used in three cases:

- A rollout visits the target twice, on one login if its turn comes soon. The first visit has the
  first check in place of the tasks, and is the only visit if the target is up to date. On one
  login, the second visit reuses the answers of the first: see ``rollout/first_answers.py``.
- A target has an *objection* if a warning about it is an error. It must not be changed, so
  its apply also has the first check in place of the tasks.
- While a halt is open, an apply without waves begins with the first check, and refuses the target
  if it needs a change.

If another apply holds the machine's lock, at the login or at the first change, the target waits for
it and begins the visit again: see ``machine_lock.py``.

In a polling cycle of ``watch`` (``plan.in_pass``), the health checks come right after the login, so
that no task can delay them.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from functools import partial
from typing import TYPE_CHECKING, cast

from msgspec.structs import asdict, replace

from preflight.control import Stopped
from preflight.errors import PreflightError, Reason, TargetOfflineError
from preflight.events import CheckOutcome, Counts, HealthChecked, HealthPhase
from preflight.interfaces.logins import observe_logins
from preflight.interfaces.sudo import StartsSudoShells
from preflight.interfaces.target import NO_SHELL, Target
from preflight.notes.keeper import NoteKeeper
from preflight.plan.ansible_facts import usable_facts, wanted_facts
from preflight.plan.planner import TargetPlan
from preflight.run.context import RunContext, StartAgain, TargetContext, Waiting
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.requirements import RequirementChecker
from preflight.run.review.health_review import health_difference, health_digest
from preflight.run.review.target_review import TargetReview
from preflight.run.scheduling.barriers import BarrierGroup
from preflight.run.scheduling.limiter import Slot
from preflight.run.scheduling.offline_targets import connect_when_online
from preflight.run.target.action_guard import action_objections
from preflight.run.target.ansible_facts import collect_ansible_facts
from preflight.run.target.custom_facts import collect_facts
from preflight.run.target.first_check import FirstCheck
from preflight.run.target.halt_guard import HaltGuard
from preflight.run.target.health import can_become, evaluate_health
from preflight.run.target.outcomes import Outcomes
from preflight.run.target.render_ahead import FailingPass, RenderingError, render_ahead
from preflight.run.target.reported_pass import ReportedPass
from preflight.run.target.resumption import finished_changes, obstacles_to_retry
from preflight.run.target.target_report import TargetReport
from preflight.run.target.task_pass import TaskPass
from preflight.templating.derived import DerivedSecrets
from preflight.templating.scope import Scope
from preflight.warnings import Warn

if TYPE_CHECKING:
    from preflight.run.rollout.gate import Gate, Stage
    from preflight.run.rollout.turn import Turn
    from preflight.run.target.machine_lock import MachineLock
    from preflight.run.target.services import ServiceWatch

Ending = Callable[[], str]
"""Reports the target's end and returns its status, once the connection is closed."""


class TargetRun:
    """Runs one target's plan. :attr:`health` holds the latest verdict of each phase."""

    def __init__(self, plan: TargetPlan, context: RunContext) -> None:
        self._plan = plan
        self._context = context
        self.name = plan.host.name
        self.report = TargetReport(plan, context)
        self.health = self.report.health
        self._note = NoteKeeper(context.notes)
        self._turn: Turn | None = None  # in a rollout
        self._lock: MachineLock | None = None  # of the latest login
        self._has_begun_turn = False
        self._services: ServiceWatch | None = None
        self._checked_scope: Scope | None = None  # of the latest health checks

    @property
    def counts(self) -> Counts:
        return self.report.outcomes.counts

    @property
    def is_overlapped(self) -> bool:
        return self.report.is_overlapped

    @property
    def _is_cut_short(self) -> bool:
        return self.counts.failed > 0 or self.report.outcomes.is_halted

    async def run(self, slot: Slot, barriers: BarrierGroup, gate: Gate | None = None) -> str:
        """Run the plan and return ok, failed, unreachable, refused or cancelled.

        The caller holds ``slot``. Cancel only through the run's control, so that the remaining
        tasks are reported.
        """
        self.report.started()
        if gate is not None and self._plan.in_waves:
            from preflight.run.rollout.turn import Turn

            self._turn = Turn(self._plan, gate, slot, barriers, self._note)
        async with self._context.connection_scope(self._plan):
            if ending := await self._visit(slot, barriers, is_first=True):
                return ending()
        while self._turn and await self._unless_cancelled(self._turn.wait):
            if ending := await self._visit(slot, barriers, is_first=False):
                return ending()
        return self.report.not_started(self._context.control.request_for(self.name))

    async def _visit(self, slot: Slot, barriers: BarrierGroup, *, is_first: bool) -> Ending | None:
        """Connect, take the steps and disconnect. Return ``None`` if a rollout holds it back."""
        while True:
            async with AsyncExitStack() as connection:
                try:
                    return await self._visit_once(connection, slot, barriers, is_first=is_first)
                except StartAgain:
                    if ending := await self._wait_for_lock(slot):
                        return ending
            is_first = is_first and not self._has_begun_turn

    async def _wait_for_lock(self, slot: Slot) -> Ending | None:
        """Return ``None`` if the target can start again."""
        assert self._lock is not None
        report = self.report
        report.outcomes = Outcomes(self._plan, dry_run=False)
        try:
            async with self._context.control.scope(self.name), slot.released():
                if waiting := self._context.waiting:
                    await waiting.before_lock_wait(self.name)
                await self._lock.wait()
        except Stopped as stop:
            return partial(report.cancelled_early, stop.request)
        except PreflightError as exc:
            if exc.reason in (Reason.TARGET_BUSY, Reason.OVERLAPPED):
                return partial(report.finished, "failed", reason=exc.reason, message=exc.message)
            return partial(report.unreachable, exc)
        return None

    async def _look_at_lock(self, target: Target) -> None:
        run, settings = self._context, self._context.change_settings
        if settings and not run.dry_run and target.info.runtime_kind != NO_SHELL:
            from preflight.run.target.machine_lock import MachineLock  # a check does without it

            warn = self.report.warn_once
            self._lock = MachineLock(target, self._plan, settings, run.emit, warn, self._lock)
            await self._lock.look()

    async def _visit_once(
        self, connection: AsyncExitStack, slot: Slot, barriers: BarrierGroup, *, is_first: bool
    ) -> Ending | None:
        """Raises :class:`StartAgain` with the ``connection`` still open."""
        run, report = self._context, self.report
        try:
            # A run of health checks may borrow an open connection: see ``Engine.borrow``.
            lender, target = run.borrowed or (None, None)
            is_open = lender == self._plan.host  # a playbook may set other credentials
            if target is None or not is_open:
                target = self._note.attach(run.make_target(self._plan.host))
                connection.push_async_callback(target.__aexit__, None, None, None)
            connection.callback(report.emit_notices, target)
            async with run.control.scope(self.name):
                deadline = report.start + run.wait_for_targets_s
                if not is_open:
                    # A login counts even if its session dies, or a later attempt fails sooner.
                    with observe_logins(report.record_login):
                        await connect_when_online(
                            target, slot, deadline, run.emit, self._admit, run.waiting
                        )
                # For a borrowed connection, or a transport without logins.
                report.record_login()
                scope = await self._build_scope(target)
                await self._open_notes(target, scope)
                await self._look_at_lock(target)
                await report.change_tracker.identify(
                    target,
                    partial(self._log_in_beside, target),
                    is_apply=not run.dry_run,
                    is_allowed=not run.run.warning_gate.policy.is_error(Warn.OTHER_MACHINE),
                )
        except Stopped as stop:
            return partial(report.cancelled_early, stop.request)
        except PreflightError as exc:
            return partial(report.unreachable, exc)
        report.ready(target, self._note.overtaking_run, self._note.soak_left_s)
        try:
            with observe_logins(self._discard_answers):
                async with self._target_context(target, scope) as context:
                    ending = await self._take_steps(context, slot, barriers, is_first=is_first)
                if ending is None and is_first:
                    return await self._stay_for_turn(target, slot, barriers)
                return ending
        finally:
            self._discard_answers()

    def _discard_answers(self) -> None:
        """The answers of a rollout's first check hold only for its login."""
        if self._turn:
            self._turn.answers.discard()

    async def _open_notes(self, target: Target, scope: Scope) -> None:
        account = target.account
        if account.own_notes or account.sharing or account.has_colleagues:
            from preflight.run.target.sharing import share_notes

            await share_notes(target, self._plan, self._context, scope)
        self._note.open(target)

    @asynccontextmanager
    async def _log_in_beside(self, target: Target, name: str) -> AsyncGenerator[Target | None]:
        """Log in to another host, and read its shared notes if this run reads those of its own."""
        async with self._context.other_hosts.log_in(name, notices=target.notices) as other:
            if other and target.account.sharing:
                from preflight.notes.shared import read_shared

                with suppress(PreflightError):
                    await read_shared(other)
            yield other

    async def _stay_for_turn(
        self, target: Target, slot: Slot, barriers: BarrierGroup
    ) -> Ending | None:
        """Make the second visit on the open connection, or return ``None`` to wait without it."""
        if not (self._turn and await self._unless_cancelled(partial(self._turn.stay, target))):
            return None
        try:
            async with self._context.control.scope(self.name):
                scope = await self._build_scope(target)
        except Stopped as stop:
            return partial(self.report.cancelled_early, stop.request)
        except PreflightError as exc:
            return partial(self.report.unreachable, exc)
        self.report.ready(target, self._note.overtaking_run, self._note.soak_left_s)
        async with self._target_context(target, scope) as context:
            return await self._take_steps(context, slot, barriers, is_first=False)

    async def _take_steps(
        self, context: TargetContext, slot: Slot, barriers: BarrierGroup, *, is_first: bool
    ) -> Ending | None:
        """Take the steps of one visit. Return ``None`` if the target must wait for its turn."""
        plan, report, turn = self._plan, self.report, self._turn
        if plan.in_pass and not context.run.warning_gate.target_error(self.name):
            await self._evaluate_health(context, "after")
        if refusal := await self._refusal(context):
            return refusal
        if is_first and (refusal := await self._refusal_of_actions(context)):
            return refusal

        if context.waiting and not (context.dry_run or (turn and is_first)):
            await self._unless_cancelled(partial(self._object_if_outdated, context.waiting))

        # A reviewed apply first rehearses its tasks, and refuses the target if any differs.
        review = TargetReview(is_resumed=bool(plan.left_out_by_retry))
        if context.dry_run:
            report.health_digest = await health_digest(plan, context)
        if context.review is not None:
            from preflight.run.target.rehearsal import Rehearsal

            review.finished = finished_changes(plan, context)
            if differences := await Rehearsal(plan, context, review).differences():
                return report.objected if report.objection else partial(report.refused, differences)

        try:
            rendered = {} if context.dry_run else await render_ahead(plan, context)
        except RenderingError as cause:
            await self._run_pass(FailingPass(plan, context, cause))
            return report.completed

        # The first visit of a rollout only finds out what the target needs.
        if turn and is_first:
            first = FirstCheck(plan, turn.begin_first_check(context), rendered, barriers)
            return await self._check_first(first, context, turn)
        if report.objection and not context.dry_run:
            return await self._check_first(FirstCheck(plan, context, rendered, barriers), context)
        if turn is None:
            return await self._run_without_waves(context, rendered, review, slot, barriers)

        # This is the target's turn in a rollout. Each change needs the rollout's permission.
        if not await self._unless_cancelled(partial(turn.begin, context)):
            return None
        self._has_begun_turn = True
        from preflight.run.target.wave_pass import WavePass  # only a rollout needs it

        tasks = WavePass(
            plan, context, rendered, review, slot, barriers, answers=turn.answers, ask=turn.ask
        )
        ending = await self._run_tasks(tasks, context)
        self._report_halts(context)
        return ending

    async def _run_without_waves(
        self,
        context: TargetContext,
        rendered: dict[int, TaskInputs],
        review: TargetReview,
        slot: Slot,
        barriers: BarrierGroup,
    ) -> Ending:
        """Run a check or a plain apply, which must heed the open halts."""
        plan, guard = self._plan, HaltGuard(self._plan, context)
        if guard.waits_for and not context.dry_run:
            first = FirstCheck(plan, context, rendered, barriers)
            await first.run()
            if first.is_up_to_date:  # a second pass could make a change that this one did not show
                return await self._finish_unchanged(first, context)
            if refusal := self._refusal_for_halt(context):
                return refusal
        tasks = ReportedPass(plan, context, rendered, review, slot, barriers)
        ending = await self._run_tasks(tasks, context)
        statuses = tasks.outcomes.statuses
        unchecked = (t for t in plan.tasks if statuses.get(t.key) == "ignored")
        may_change = self.counts.changed or any(not task.tolerates_failure for task in unchecked)
        if context.dry_run and may_change:
            guard.object_to_change()
        self._report_halts(context)
        return ending

    def _refusal_for_halt(self, context: TargetContext) -> Ending | None:
        """Refuse a target that needs a change, if an open halt forbids that."""
        if self._context.control.request_for(self.name) is not None:
            return None  # the first check was cancelled, so the tasks will be too
        if (error := HaltGuard(self._plan, context).object_to_change()) is None:
            return None
        self._report_halts(context)
        return partial(self.report.failed, error)

    async def _run_tasks(self, tasks: ReportedPass, context: TargetContext) -> Ending:
        report = self.report
        await self._run_pass(tasks)
        if self._lock and self._lock.is_outdated:
            raise StartAgain
        if self.counts.changed or self.counts.failed:
            report.warn_of_refusal()
            if report.objection:
                return report.objected
        target, statuses = context.target, tasks.outcomes.statuses
        if tasks.may_have_changed:
            await self._unless_cancelled(
                partial(report.change_tracker.after_tasks, target, statuses)
            )
        await self._settle_notes(context)
        if tasks.may_have_changed:
            from preflight.launchers.last_change import announce_change  # a check does without it

            await self._unless_cancelled(
                partial(announce_change, target, self._plan.tasks, statuses)
            )
        release = self._lock.release if self._lock and self._lock.is_held else None
        await self._unless_cancelled(partial(report.close_journal, target, release))
        if self._lock:
            await self._unless_cancelled(self._lock.release)
            report.overlap = self._lock.overlap

        if tasks.outcomes.is_halted and not self._note.has_noted_change:
            return report.completed  # like every target that a halt leaves out, it is not judged
        is_bundle = context.verify_folder is not None
        if not (is_bundle and self.counts.failed):  # it may have stopped for a restart
            await self._evaluate_health(context, "after", has_new_facts=tasks.may_have_changed)
        return report.completed

    async def _refusal(self, context: TargetContext) -> Ending | None:
        """Refuse a target that cannot run the tasks, continue a retry, or run the health checks."""
        if error := context.run.warning_gate.target_error(self.name):
            return partial(self.report.failed, error)
        violations = context.requirements.violations(self._plan)
        if violations := violations or await obstacles_to_retry(self._plan, context):
            if context.dry_run:  # the verdict does not depend on the tasks
                await self._evaluate_health(context, "after")
            return partial(self.report.refused, violations)
        if difference := await health_difference(self._plan, context):
            reason, message = Reason.NOT_AS_REVIEWED, f"nothing was changed, because {difference}"
            return partial(self.report.finished, "refused", reason=reason, message=message)
        return None

    async def _object_if_outdated(self, waiting: Waiting) -> None:
        """Keep a target that has had to wait from getting what has since been replaced."""
        if not (text := await waiting.objection(self.name)):
            return
        warning = Warn.RUN_OUTDATED.saying(text)
        if self._context.run.warning_gate.policy.is_error(warning.name):
            self.report.objection = self.report.objection or warning
        else:
            self.report.warn(warning)

    async def _refusal_of_actions(self, context: TargetContext) -> Ending | None:
        for warning in action_objections(self._plan, context):
            self.report.warn(warning)
        if (error := context.run.warning_gate.target_error(self.name)) is None:
            return None
        if context.dry_run:  # the verdict does not depend on the tasks
            await self._evaluate_health(context, "after")
        return partial(self.report.failed, error)

    async def _run_pass(self, tasks: TaskPass) -> None:
        self.report.outcomes = tasks.outcomes  # they also count after an internal error
        await tasks.run()

    async def _settle_notes(self, context: TargetContext) -> None:
        tracker = self.report.change_tracker
        if tracker.overrules_note and not (context.dry_run or self._is_cut_short):
            await self._unless_cancelled(partial(self._overrule_note, context))
        if self._context.state and self._note.may_write:
            left = await self._context.state.triggers(self.name)
            statuses = self.report.outcomes.statuses
            await self._unless_cancelled(partial(self._note.settle, left, statuses))

    async def _overrule_note(self, context: TargetContext) -> None:
        """Leave the note to another apply that has come meanwhile."""
        if self._lock and await self._lock.try_to_hold():
            await context.change_tracker.overrule_note(context.target)

    async def _check_first(
        self, first: FirstCheck, context: TargetContext, turn: Turn | None = None
    ) -> Ending | None:
        """Run the first check, and finish the target if it is up to date.

        In a rollout, any other target is queued for its wave, and the result is ``None``. A target
        that has an objection, and would need a change, ends with that objection.
        """
        await first.run()
        is_done = first.is_up_to_date and (turn is None or await turn.may_finish())
        health = None
        if is_done and turn and self._note.can_prove_recovery:
            # Tags let a broken target skip its wave. But if it looks healthy, nothing holds its
            # change back from the others, so it must soak.
            health = await self._evaluate_health(context, "before")
            is_done = not (health and health.verdict == "healthy")
        if is_done:
            return await self._finish_unchanged(first, context)
        if turn is None or (self.report.objection and not first.is_up_to_date):
            return self.report.objected
        if not first.is_up_to_date and (refusal := self._refusal_for_halt(context)):
            return refusal  # the playbook's `rollout` changes all targets at once
        health = health or await self._evaluate_health(context, "before")
        self._report_halts(context)
        await turn.queue(first.context, first.outcomes.statuses, health)
        return None

    async def _finish_unchanged(self, first: FirstCheck, context: TargetContext) -> Ending:
        first.publish()
        self.report.outcomes = first.outcomes
        await self._settle_notes(context)
        if self._lock:
            await self._unless_cancelled(self._lock.release)
        await self._evaluate_health(context, "after")
        self._report_halts(context)
        return self.report.completed

    def _report_halts(self, context: TargetContext) -> None:
        """A rollout does not mention a soak that it repeats, unless a halt is open there."""
        guard = HaltGuard(self._plan, context)
        self.report.halts = [
            each
            for each in guard.notices()
            if each.is_open or each.kind == "broken" or not self._turn
        ]
        self.report.noted_halts = guard.noted_halts()

    async def _admit(self, stage: Stage) -> bool:
        return self._turn is None or await self._turn.admit(stage)

    async def _unless_cancelled(self, step: Callable[[], Awaitable[bool | None]]) -> bool:
        """Run ``step`` and return whether its result is true. Return False after a cancel."""
        with suppress(Stopped):
            async with self._context.control.scope(self.name):
                return bool(await step())
        return False

    async def check_health(
        self, *, retries_connection: bool = False, ends_soak: bool = False, is_repeat: bool = False
    ) -> HealthChecked | None:
        """Evaluate the health again after :meth:`run`, on a new connection.

        Returns ``None`` if the target has no health checks or is cancelled. With
        ``retries_connection``, an offline target gets as many retries as its checks have.
        If the checks have just passed (``is_repeat``), they run only if the login casts doubt on
        that, and the result is otherwise ``None``.
        """
        if not self._plan.checks:
            return None
        retries = max(check.retries for check in self._plan.checks) if retries_connection else 0
        try:
            target = self._note.attach(self._context.make_target(self._plan.host))
            try:
                async with self._context.control.scope(self.name):
                    await _connect(target, retries)
                    if is_repeat and await self._is_as_checked(target):
                        return None
                    scope = await self._build_scope(target)
                    await self._open_notes(target, scope)
                async with self._target_context(target, scope) as context:
                    return await self._evaluate_health(context, "soak", ends_soak=ends_soak)
            finally:
                await target.__aexit__(None, None, None)
        except Stopped:
            return None
        except TargetOfflineError as exc:
            return self.report.health_unknown("soak", exc.message, is_unreachable=True)
        except PreflightError as exc:
            return self.report.health_unknown("soak", f"cannot connect: {exc.message}")

    async def _is_as_checked(self, target: Target) -> bool:
        """Return whether the checks' sudo works, no service has crashed, and no run has come."""
        if (scope := self._checked_scope) is None:
            return False
        if isinstance(target, StartsSudoShells) and not self._plan.service_tasks:
            target.expect_no_sudo_commands()  # reading the shared tracking files proves sudo
        await self._open_notes(target, scope)
        if self._note.is_overtaken_at_login():
            return False
        async with self._target_context(target, scope) as context:
            if not await can_become(self._plan, context):
                return False
            services = await self._check_services(context, "soak")
        return services is None or services.verdict == "healthy"

    async def _evaluate_health(
        self,
        context: TargetContext,
        phase: HealthPhase,
        *,
        has_new_facts: bool = False,
        ends_soak: bool = False,
    ) -> HealthChecked | None:
        """Evaluate and report the health. Return ``None`` without checks or after a cancel."""
        if not self._plan.checks:
            return None
        if self._plan.in_pass and phase in self.health:  # it was judged ahead of the tasks
            return self.health[phase]
        try:
            async with context.control.scope(self.name):
                if has_new_facts:
                    context = replace(context, scope=await self._build_scope(context.target))
        except Stopped:
            return None
        except PreflightError as exc:
            return self.report.health_unknown(phase, exc.message)
        if difference := await health_difference(self._plan, context):
            return self.report.health_unknown(phase, difference)
        before, self._checked_scope = self.health.get("before"), context.scope
        check_services = partial(self._check_services, context, phase)
        health = await evaluate_health(self._plan, context, phase, before, check_services)
        if health and phase == "soak" and health.verdict in ("unhealthy", "unknown"):
            others = self.report.change_tracker.applies_since_login(context.target.account)
            if others:
                health = replace(health, reason=f"{health.reason}; meanwhile there was {others}")
        ends_soak |= self._is_cut_short  # such a target gets no soak
        with suppress(Stopped):
            async with context.control.scope(self.name):
                health = health and await self._note.note_health(
                    health, self.health, ends_soak=ends_soak
                )
        return health and self.report.report_health(health)

    async def _check_services(
        self, context: TargetContext, phase: HealthPhase
    ) -> CheckOutcome | None:
        if not self._plan.service_tasks:
            return None
        from preflight.run.target.services import ServiceWatch  # many runs have no service

        self._services = self._services or ServiceWatch(self._plan)
        is_after_apply = phase != "before" and not context.dry_run
        statuses = self.report.outcomes.statuses if is_after_apply else {}
        with suppress(Stopped):
            async with context.control.scope(self.name):
                return await self._services.check(
                    context,
                    [key for key, status in statuses.items() if status == "skipped"],
                    ends_tasks=is_after_apply and phase == "after",
                    is_changed=self.counts.changed > 0,
                )
        return None

    @asynccontextmanager
    async def _target_context(self, target: Target, scope: Scope) -> AsyncGenerator[TargetContext]:
        run = self._context.run
        if self._plan.in_pass:
            run = replace(run, in_pass=True, may_wake_screen=False)
        async with self._context.open_modules(self.name, scope) as modules:
            yield TargetContext(
                **asdict(replace(self._context, run=run)),
                host=self._plan.host,
                tasks=self._plan.tasks,
                skipped_by_tag=self._plan.skipped_by_tag,
                target=target,
                note=self._note,
                change_tracker=self.report.change_tracker,
                lock=self._lock,
                modules=modules,
                scope=scope,
                requirements=RequirementChecker(
                    target, scope, requires=modules.requires, is_plugin=modules.is_plugin
                ),
            )

    async def _build_scope(self, target: Target) -> Scope:
        """Build the template scope, gathering facts only if a template needs them."""
        facts: dict[str, object] = {"os": {"family": target.info.family}}
        failed_facts: dict[str, str] = {}
        if self._plan.needs_facts:
            facts = await collect_facts(target, self._plan.own_facts, failed_facts.__setitem__)
        for message in failed_facts.values():  # only a task that reads the fact fails
            self.report.warn(Warn.CUSTOM_FACT_FAILED.saying(message, is_advisory=True))
        wanted = wanted_facts(self._plan, self._context.playbook)
        secrets = DerivedSecrets(self._context.secret, self._context.hide)
        return Scope(
            vars=self._plan.vars,
            facts=facts,
            failed_facts=failed_facts,
            ansible_facts=usable_facts(await collect_ansible_facts(target, wanted), self._plan),
            env=cast("dict[str, object]", facts.get("env", {})),
            target=self._plan.names(),
            secret=secrets.find,
            on_derived=secrets.mask_derived,
            add_secret=secrets.add,
        )


async def _connect(target: Target, retries: int) -> None:
    if retries:
        from preflight.run.task.retries import retry_delays  # few runs need it

        for delay_s in retry_delays(retries):
            with suppress(TargetOfflineError):
                await target.__aenter__()
                return
            await asyncio.sleep(delay_s)
    await target.__aenter__()

"""Connect to one target and run its tasks in order."""

from __future__ import annotations

import asyncio
import time
from collections.abc import AsyncGenerator, Callable
from contextlib import asynccontextmanager, suppress
from functools import partial
from typing import cast

from msgspec.structs import asdict, replace

from preflight.control import CancelRequest, Stopped
from preflight.errors import PreflightError, Reason, TargetOfflineError
from preflight.events import (
    Counts,
    Diagnostic,
    HealthChecked,
    HealthPhase,
    PlannedAction,
    PlannedTask,
    PlanRefused,
    Status,
    TargetFinished,
    TargetReady,
    TargetStarted,
    TargetUnreachableEvent,
    Violation,
)
from preflight.events.types import UNREACHABLE
from preflight.interfaces.effects import Touch
from preflight.interfaces.target import Target, WarningNotice
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import Action, TaskSpec, actions_of
from preflight.project.playbook.scopes import Scopes
from preflight.project.templating.derived import DerivedSecrets
from preflight.project.templating.results import Result
from preflight.project.templating.scope import Scope, has_template
from preflight.project.templating.template import render
from preflight.run.context import Modules, RunContext, TargetContext
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.requirements import RequirementChecker
from preflight.run.review.enforcing import EnforcingReview
from preflight.run.review.health_review import health_difference, health_digest
from preflight.run.review.recording import RecordingReview
from preflight.run.review.target_review import TargetReview
from preflight.run.review.task_review import TaskReview
from preflight.run.scheduling.barriers import BarrierGroup, Stage
from preflight.run.scheduling.limiter import Slot
from preflight.run.scheduling.offline_targets import connect_when_online
from preflight.run.state.model import PartialApply, UnfinishedWork
from preflight.run.target.background import BackgroundTasks
from preflight.run.target.content import describe_content, source_digests
from preflight.run.target.custom_facts import collect_facts
from preflight.run.target.health import evaluate_health
from preflight.run.target.look import Look
from preflight.run.target.outcomes import Outcomes
from preflight.run.target.prefetch import CheckPrefetcher
from preflight.run.target.rehearsal import Rehearsal
from preflight.run.target.render_ahead import render_ahead
from preflight.run.target.resumption import (
    finished_changes,
    obstacles_to_retry,
    without_differences,
)
from preflight.run.task.results import absent_results, with_earlier_changes
from preflight.run.task.retries import retry_delays
from preflight.run.task.task_run import TaskRun, resolve_task
from preflight.system.cancellation import unwrap_exception_group


class TargetRun:
    """Runs one target's plan. :attr:`health` holds the latest verdict of each phase."""

    def __init__(self, plan: TargetPlan, context: RunContext) -> None:
        self._plan = plan
        self._context = context
        self._name = plan.host.name
        self._start = time.monotonic()
        self._outcomes = Outcomes(plan, dry_run=context.dry_run)
        self._has_looked = False
        self._rendered: dict[int, TaskInputs] = {}  # for the next pass over the tasks
        self._pending: list[TaskSpec] = []  # what the look did not find up to date
        self._changed: list[TaskSpec] = []  # the tasks that may have changed something
        self._is_held_back = False
        self._health_difference = ""
        self._differences: list[Violation] = []  # from the review; no task runs if there are any
        self._health_digest = ""
        self.health: dict[HealthPhase, HealthChecked] = {}

    @property
    def counts(self) -> Counts:
        return self._outcomes.counts

    @property
    def has_unreviewed_change(self) -> bool:
        """Whether the target was refused, or failed, only because it differs from the review."""
        return self._outcomes.has_unreviewed_change

    async def run(self, slot: Slot, barriers: BarrierGroup) -> str:
        """Run the plan and return ok, failed, unreachable, refused or cancelled.

        The caller holds ``slot``. Cancel only through the run's control, so that the remaining
        tasks are reported.
        """
        plan, context = self._plan, self._context
        context.emit(
            TargetStarted(
                target=self._name,
                transport=plan.host.transport,
                address=plan.host.address,
                groups=plan.host.groups,
                tasks=[
                    PlannedTask(
                        key=task.key,
                        name=_display_name(task, plan),
                        module=task.module,
                        barrier=task.barrier,
                        background=task.in_background,
                        on_change=task.on_change,
                    )
                    for task in plan.tasks
                ],
                actions=[
                    PlannedAction(key=action.key, name=_display_name(action, plan), uses=action.ref)
                    for action in actions_of(plan.tasks)
                ],
                health=[
                    PlannedTask(key=task.key, name=_display_name(task, plan), module=task.module)
                    for task in plan.health
                ],
            )
        )
        async with context.connection_scope(plan):
            status = await self._connect_and_run(slot, barriers)
        # A rollout may hold the target for hours, so it waits without a connection or plugins.
        while status is None:
            if not await self._wait_for_wave(slot, barriers):
                return self.not_started(context.control.request_for(self._name))
            status = await self._connect_and_run(slot, barriers)
        return status

    async def check_health(self, *, retries_connection: bool = False) -> HealthChecked | None:
        """Evaluate the health again after :meth:`run`, on a new connection.

        Returns ``None`` if the target has no health checks or is cancelled. With
        ``retries_connection``, an offline target gets as many retries as its checks have.
        """
        if not self._plan.health:
            return None
        retries = max(check.retries for check in self._plan.health) if retries_connection else 0
        try:
            target = self._context.make_target(self._plan.host)
            try:
                async with self._context.control.scope(self._name):
                    await _connect(target, retries)
                    scope = await self._build_scope(target)
                async with self._target_context(target, scope) as context:
                    return await self._evaluate_health(context, "soak")
            finally:
                await target.__aexit__(None, None, None)
        except Stopped:
            return None
        except TargetOfflineError as exc:
            return self._health_unknown("soak", UNREACHABLE + exc.message)
        except PreflightError as exc:
            return self._health_unknown("soak", f"cannot connect: {exc.message}")

    async def _connect_and_run(self, slot: Slot, barriers: BarrierGroup) -> str | None:
        """Return the target's status, or ``None`` if a rollout holds it back."""
        self._is_held_back = False
        plan, context = self._plan, self._context
        try:
            target = context.make_target(plan.host)
        except PreflightError as exc:
            return self._unreachable(exc)
        error: Stopped | PreflightError | None = None
        violations: list[Violation] = []
        try:
            try:
                async with context.control.scope(self._name):
                    deadline = self._start + context.wait_for_targets_s
                    admit = partial(self._admit, barriers)
                    await connect_when_online(target, slot, deadline, context.emit, admit)
                    scope = await self._build_scope(target)
            except (Stopped, PreflightError) as exc:
                error = exc
            else:
                violations = await self._run_plan(target, scope, slot, barriers)
        finally:
            await target.__aexit__(None, None, None)
        if self._is_held_back:
            return None
        if isinstance(error, Stopped) and error.request.by == "halt":
            return self.not_started(self._context.control.request_for(""))
        if isinstance(error, Stopped):
            return self._cancelled_early(error.request)
        if error is not None:
            self._emit_notices(target)
            return self._unreachable(error)
        if self._health_difference:
            message = f"nothing was changed, because {self._health_difference}"
            return self._finished("refused", reason=Reason.NOT_AS_REVIEWED, message=message)
        return self._refused(violations) if violations else self._completed()

    async def _admit(self, barriers: BarrierGroup, stage: Stage) -> bool:
        return not self._plan.in_waves or await barriers.admit(self._name, stage)

    def _completed(self) -> str:
        """Report the end of the tasks. A target with health checks is ok only if they passed."""
        status, health = self._outcomes.status, self.health.get("after")
        is_unwell = health is not None and health.verdict in ("unhealthy", "unknown")
        if self._outcomes.fails_only_for_review and not is_unwell:
            self._outcomes.has_unreviewed_change = True
            return self._finished(status, reason=Reason.NOT_AS_REVIEWED)
        if status != "ok" or not self._plan.health:
            return self._finished(status)
        if health is None:
            message = "cancelled before its health was known"
            return self._finished("cancelled", reason=Reason.CANCELLED, message=message)
        if health.verdict == "unhealthy":
            message = f"unhealthy: {health.reason}"
            return self._finished("failed", reason=Reason.UNHEALTHY, message=message)
        if health.verdict == "unknown":
            message = f"health unknown: {health.reason}"
            return self._finished("failed", reason=Reason.HEALTH_UNKNOWN, message=message)
        return self._finished("ok")

    async def _run_plan(
        self, target: Target, scope: Scope, slot: Slot, barriers: BarrierGroup
    ) -> list[Violation]:
        """Run the tasks, or return the reasons for which none may run."""
        self._context.emit(TargetReady(target=self._name, info=target.info, mac=target.account.mac))
        self._emit_notices(target)
        try:
            async with self._target_context(target, scope) as context:
                violations = context.requirements.violations(self._plan)
                if violations := violations or await obstacles_to_retry(self._plan, context):
                    if context.dry_run:  # the verdict does not depend on the tasks
                        await self._evaluate_health(context, "after")
                    return violations
                if context.dry_run:
                    self._health_digest = await health_digest(self._plan, context)
                self._health_difference = await health_difference(self._plan, context)
                if self._health_difference:
                    return []
                is_unreviewed_apply = not context.dry_run and context.review is None
                is_due = is_unreviewed_apply and not self._has_looked
                if is_due and not await self._render_ahead(context):
                    return []
                if self._plan.in_waves:
                    self._is_held_back = not await self._run_in_rollout(context, slot, barriers)
                    if self._is_held_back:
                        return []
                else:
                    await self._run_tasks(context, slot, barriers)
                if self._differences:
                    return self._differences
                is_bundle = context.verify_folder is not None
                if not (is_bundle and self.counts.failed):  # it may have stopped for a restart
                    await self._evaluate_health(context, "after")
                return []
        finally:
            self._emit_notices(target)

    async def _render_ahead(self, context: TargetContext) -> bool:
        """Return whether the tasks can be rendered. If not, the target has failed."""
        rendered = await render_ahead(self._plan, context, self._outcomes)
        self._rendered = rendered or {}
        return rendered is not None

    async def _run_in_rollout(
        self, context: TargetContext, slot: Slot, barriers: BarrierGroup
    ) -> bool:
        """Run the tasks if they change nothing, or if the rollout lets them. Else return False."""
        if not self._has_looked:
            self._has_looked = True
            look = Look(self._plan, context)
            await self._run_tasks(look.context, slot, barriers, lambda: look.is_in_order)
            self._pending = look.pending
            if look.is_in_order and await self._offer(context, barriers, is_in_order=True):
                look.publish()
                return True
            self._outcomes = Outcomes(self._plan, dry_run=False)
            await self._evaluate_health(context, "before")
        if not await self._offer(context, barriers):
            return False
        await self._run_tasks(context, slot, barriers)
        return True

    async def _offer(
        self, context: TargetContext, barriers: BarrierGroup, *, is_in_order: bool = False
    ) -> bool:
        """Tell the rollout the target's content, and return whether the target may go on."""
        with suppress(Stopped):
            async with context.control.scope(self._name):
                before = self.health.get("before")
                content = await describe_content(self._plan, context, before, self._pending)
                return await barriers.offer(self._name, replace(content, is_in_order=is_in_order))
        return False

    async def _wait_for_wave(self, slot: Slot, barriers: BarrierGroup) -> bool:
        """Wait until the rollout calls the target. Return False after a halt or a cancel."""
        with suppress(Stopped):
            async with self._context.control.scope(self._name):
                slot.release()
                if await barriers.admit(self._name, "held"):
                    await slot.reacquire()
                    return await barriers.admit(self._name, "connect")
        return False

    @asynccontextmanager
    async def _target_context(self, target: Target, scope: Scope) -> AsyncGenerator[TargetContext]:
        async with self._context.open_modules(self._name, scope) as modules:
            yield TargetContext(
                **asdict(self._context),
                host=self._plan.host,
                tasks=self._plan.tasks,
                target=target,
                modules=modules,
                scope=scope,
                requirements=RequirementChecker(
                    target, scope, requires=modules.requires, is_plugin=modules.is_plugin
                ),
            )

    async def _evaluate_health(
        self, context: TargetContext, phase: HealthPhase
    ) -> HealthChecked | None:
        if not self._plan.health:
            return None
        try:
            async with context.control.scope(self._name):
                if phase == "after" and self._changed:  # the facts may have changed too
                    context = replace(context, scope=await self._build_scope(context.target))
        except Stopped:
            return None
        except PreflightError as exc:
            return self._health_unknown(phase, exc.message)
        if difference := await health_difference(self._plan, context):
            return self._health_unknown(phase, difference)
        before = self.health.get("before")
        changes = self._pending if phase == "before" else self._changed
        health = await evaluate_health(self._plan, context, phase, before, changes)
        return health and self._report_health(health)

    def _health_unknown(self, phase: HealthPhase, reason: str) -> HealthChecked | None:
        """Report that the health checks, if there are any, could not run."""
        if not self._plan.health:
            return None
        reason = " ".join(self._context.mask(reason).split())
        return self._report_health(
            HealthChecked(target=self._name, phase=phase, verdict="unknown", reason=reason)
        )

    def _report_health(self, health: HealthChecked) -> HealthChecked:
        self.health[health.phase] = health
        self._context.emit(health)
        return health

    def _emit_notices(self, target: Target) -> None:
        """Emit the target's connection notices, each once per run."""
        for message in target.notices:
            if message not in self._context.shown_notices:
                self._context.shown_notices.add(message)
                level = "warning" if isinstance(message, WarningNotice) else "info"
                self._context.emit(Diagnostic(target=self._name, level=level, summary=str(message)))

    def not_started(self, request: CancelRequest | None) -> str:
        """Report a target that was cancelled before it started, or else left out by a halt."""
        reason, message = Reason.HALTED, "the rollout halted"
        if request is not None:
            subject = "this target" if request.path else "the run"
            reason, message = "", f"{subject} was cancelled ({request.by})"
            self._cancel_tasks(request)
        self._context.emit(
            TargetFinished(
                target=self._name,
                status="not_started",
                counts=self.counts,
                reason=reason,
                message=message,
            )
        )
        return "not_started"

    def crashed(self, detail: str) -> str:
        """Report a target that was stopped by an internal error."""
        return self._finished("failed", message=f"internal error: {detail}")

    async def _build_scope(self, target: Target) -> Scope:
        """Build the template scope, gathering facts only if a template needs them."""
        host = self._plan.host
        facts: dict[str, object] = {}
        if self._plan.needs_facts:
            facts = await collect_facts(target, self._plan.own_facts, self._warn)
        secrets = DerivedSecrets(self._context.secret, self._context.hide)
        return Scope(
            vars=self._plan.vars,
            facts=facts,
            env=cast("dict[str, object]", facts.get("env", {})),
            target=host.names(),
            secret=secrets.find,
            on_derived=secrets.mask_derived,
        )

    def _warn(self, message: str) -> None:
        self._context.emit(Diagnostic(target=self._name, level="warning", summary=message))

    async def _run_tasks(
        self,
        target_context: TargetContext,
        slot: Slot,
        barriers: BarrierGroup,
        goes_on: Callable[[], bool] = lambda: True,
    ) -> None:
        """Run the tasks in order while ``goes_on``, overlapping those marked as background."""
        unapplied: set[Touch] = set()
        target_context.results.update(absent_results(self._plan.tasks, self._plan.earlier_statuses))
        state = target_context.state
        stored = await state.unfinished(self._name) if state else UnfinishedWork()
        unfinished = self._half_applied_by_retried_run() | stored.half_applied
        target_review = TargetReview(is_resumed=bool(self._plan.left_out_by_retry))
        if target_context.review is not None and not target_context.only_checks:
            target_review.finished = finished_changes(self._plan, target_context)
            rehearsal = Rehearsal(
                self._plan, target_context, target_review, unfinished, self._adopt_triggers
            )
            self._differences = await rehearsal.run()
            if self._differences or not await self._render_ahead(target_context):
                return
        prefetcher = CheckPrefetcher(target_context, self._plan, self._rendered)
        self._rendered = {}

        async def run(index: int, spec: TaskSpec) -> None:
            if not goes_on():
                return
            task_context = await self._adopt_triggers(spec, target_context, self._outcomes)
            inputs = prefetcher.take_inputs(index) or resolve_task(task_context, spec)
            # A background task could invalidate prefetched results at any time.
            check = partial(prefetcher.check, index) if background.is_idle else None
            task_run = TaskRun(
                task_context,
                spec,
                index,
                inputs=inputs,
                check=check,
                unapplied=unapplied,
                earlier=unfinished.get(spec.key),
                lost_commands=stored.lost_commands.get(spec.key, ()),
                review=_task_review(task_context, inputs, target_review),
            )
            status = self._skip_if_blocked(task_run, spec)
            is_untriggered = status is None and self._outcomes.is_untriggered(spec)
            if is_untriggered and not await task_run.limit_to_due_items():
                status = await task_run.run(is_triggered=False)
            if spec.barrier and not target_context.only_checks:
                prefetcher.invalidate()
                barriers.arrive(self._name, spec.key)
                if status is None:
                    await self._stop_finished_plugins(target_context.modules, index)
                    status = await self._wait_at_barrier(task_run, spec, slot, barriers)
            if spec.throttle and status is None and task_run.will_start():
                status = await self._wait_for_turn(task_run, spec, barriers)
            if self._plan.in_waves and status is None and not target_context.only_checks:
                status = await self._refuse_edited_source(task_run, spec, task_context, barriers)
            status = status or await task_run.run()
            # A failed target keeps its turn until it ends, so that --fail-fast stops the next one.
            if spec.throttle and not (status == "failed" and background.is_idle):
                barriers.end_turn(self._name, spec.key)
            if spec.register:
                result = self._with_retried_changes(task_run, spec, status)
                if (earlier := self._plan.earlier_readings.get(spec.key)) is not None:
                    result = without_differences(result, earlier, task_run.report.found)
                target_context.results[spec.key] = result
            may_have_changed = task_run.report.has_changed or status not in ("ok", "skipped")
            if may_have_changed and not target_context.dry_run:
                self._changed.append(spec)
                prefetcher.invalidate(index if status == "changed" else None)
            unapplied.update(task_run.report.unapplied)
            self._outcomes.record(
                spec.key,
                status,
                name=task_run.report.name,
                refusal_reason=task_run.report.refusal_reason,
            )

        with unwrap_exception_group():
            async with asyncio.TaskGroup() as group:
                background = BackgroundTasks(group, target_context)
                for index, spec in enumerate(self._plan.tasks):
                    await background.run(spec, partial(run, index, spec))

    def _with_retried_changes(self, task_run: TaskRun, spec: TaskSpec, status: Status) -> Result:
        """Return a task's result, in which the items that a retried run changed are changed."""
        earlier = self._plan.changed_items.get(spec.key, [])
        found = [index for index, identity in earlier if task_run.has_item(index, identity)]
        if len(found) < len(earlier) and status in ("ok", "changed", "ignored"):
            self._warn(
                f"{spec.key} differs from the earlier run, so '{spec.register}' lacks items that "
                "were changed then: check that no work is left undone"
            )
        return task_run.result(status, changed_earlier=set(found))

    def _half_applied_by_retried_run(self) -> dict[str, PartialApply]:
        return {
            key: PartialApply(creates="", finished_items=items)
            for key, items in self._plan.unfinished.items()
        }

    async def _adopt_triggers(
        self, spec: TaskSpec, context: TargetContext, outcomes: Outcomes
    ) -> TargetContext:
        """Note whether a handler is due, and add its earlier causes to the results it reads."""
        state = context.state if spec.on_change else None
        causes = await state.adopt(self._name, spec.key) if state else None
        if causes is None:
            return context
        outcomes.due.add(spec.key)
        read = causes.keys() & spec.reads.keys() & context.results.keys()
        if not read or context.digests is None:
            return context
        results = dict(context.results)
        for key in sorted(read):
            results[key], is_whole = with_earlier_changes(
                results[key], causes[key], context.digests
            )
            if not is_whole and not context.dry_run:
                self._warn(
                    f"{spec.key} is due from an earlier run, but the output or loop items of {key} "
                    "may have differed in that run: check that no work is left undone"
                )
        return replace(context, results=results)

    async def _stop_finished_plugins(self, modules: Modules, index: int) -> None:
        """Stop the plugins that no task from ``index`` on uses. The others may hold state.

        A waiting target gives up its slot, so every target's plugins could otherwise run at once.
        """
        plan = self._plan
        later = [*plan.tasks[index:], *plan.health]
        needed = {task.module for task in later if task.key not in plan.skipped_by_tag}
        if finished := set(
            filter(modules.is_plugin, {task.module for task in plan.tasks} - needed)
        ):
            await modules.stop_plugins(finished)

    async def _wait_at_barrier(
        self, task_run: TaskRun, spec: TaskSpec, slot: Slot, barriers: BarrierGroup
    ) -> Status | None:
        """Wait at a barrier; return a status only if the task was cancelled meanwhile."""
        try:
            async with self._context.control.scope(f"{self._name}/{spec.key}"), slot.released():
                await barriers.wait(spec.key)
            return None
        except Stopped as stop:
            status = task_run.stopped(Stopped(stop.request, "nothing_running"))
        with suppress(Stopped):  # a cancelled target needs no slot
            async with self._context.control.scope(self._name):
                await slot.reacquire()
        return status

    async def _wait_for_turn(
        self, task_run: TaskRun, spec: TaskSpec, barriers: BarrierGroup
    ) -> Status | None:
        """Wait at a throttle; return a status only if the task was cancelled or blocked."""
        try:
            async with self._context.control.scope(f"{self._name}/{spec.key}"):
                await barriers.take_turn(self._name, spec.key, spec.throttle)
        except Stopped as stop:
            return task_run.stopped(Stopped(stop.request, "nothing_running"))
        return self._skip_if_blocked(task_run, spec)

    async def _refuse_edited_source(
        self, task_run: TaskRun, spec: TaskSpec, context: TargetContext, barriers: BarrierGroup
    ) -> Status | None:
        """Fail a task that would send another version of a source than earlier targets got."""
        try:
            async with context.control.scope(f"{self._name}/{spec.key}"):
                sources = await source_digests(spec, context)
                edited = sources and await barriers.edited_source(self._name, spec.key, sources)
        except Stopped as stop:
            return task_run.stopped(Stopped(stop.request, "nothing_running"))
        if not edited:
            return None
        error = f"{edited} was edited during the rollout, so it was not sent"
        return task_run.report.finished("failed", reason=Reason.HALTED, error=error)

    def _skip_if_blocked(self, task_run: TaskRun, spec: TaskSpec) -> Status | None:
        """Report a skipped or cancelled task; return ``None`` if it should run."""
        path = f"{self._name}/{spec.key}"
        request = self._context.control.request_for(path)
        if spec.key in self._plan.skipped_by_tag:
            is_due = bool(spec.on_change) and not self._outcomes.is_untriggered(spec)
            if is_due and not self._context.dry_run:
                self._warn(f"{spec.key} is due, but the tags leave it out: apply without them")
            return task_run.skip(Reason.TAG_FILTERED)
        if request is not None:
            return task_run.stopped(Stopped(request, "nothing_running"))
        if (skip_reason := self._outcomes.skip_reason(spec)) is None:
            return None
        return task_run.skip(*skip_reason)

    def _cancelled_early(self, request: CancelRequest) -> str:
        message = f"cancelled by {request.by} before its first task"
        self._cancel_tasks(request)
        return self._finished("cancelled", reason=Reason.CANCELLED, message=message)

    def _refused(self, violations: list[Violation]) -> str:
        if violations[0].reason == Reason.TARGET_UNREACHABLE:
            return self._unreachable(TargetOfflineError(violations[0].message))
        self._context.emit(PlanRefused(target=self._name, violations=violations))
        if violations[0].reason == Reason.NOT_AS_REVIEWED:
            self._outcomes.has_unreviewed_change = True
            message = "it differs from the review, so nothing was changed"
            return self._finished("refused", reason=Reason.NOT_AS_REVIEWED, message=message)
        if self._plan.tasks:  # else the violation names a task of the retried run
            for violation in violations:
                self._outcomes.record(violation.task, "failed")
        tasks = "1 task" if len(violations) == 1 else f"{len(violations)} tasks"
        message = f"{tasks} can't run here; nothing was changed"
        if violations[0].reason == Reason.NOT_RESUMABLE:
            message = "cannot continue from the retried run, and nothing was changed: use apply"
        return self._finished("refused", reason=violations[0].reason, message=message)

    def _unreachable(self, exc: PreflightError) -> str:
        login_failed = not isinstance(exc, TargetOfflineError)
        self._context.emit(
            TargetUnreachableEvent(target=self._name, reason=exc.message, login_failed=login_failed)
        )
        self._health_unknown("after", UNREACHABLE + exc.message)
        for task in self._plan.tasks[:1]:
            self._outcomes.record(task.key, "unreachable")
        return self._finished("unreachable", reason=exc.reason, message=exc.message)

    def _cancel_tasks(self, request: CancelRequest) -> None:
        """Count all tasks as cancelled if the request names this target, not the whole run."""
        if request.path:
            for task in self._plan.tasks:
                self._outcomes.record(task.key, "cancelled")

    def _finished(self, status: str, *, reason: str = "", message: str = "") -> str:
        checks = self._plan.health_of_apply if self._health_digest else []
        self._context.emit(
            TargetFinished(
                target=self._name,
                status=status,
                counts=self.counts,
                reason=reason,
                message=message,
                elapsed_ms=round((time.monotonic() - self._start) * 1000, 1),
                health_of_apply=[_display_name(check, self._plan) for check in checks],
                health_digest=self._health_digest,
            )
        )
        return status


async def _connect(target: Target, retries: int) -> None:
    for delay_s in retry_delays(retries):
        with suppress(TargetOfflineError):
            await target.__aenter__()
            return
        await asyncio.sleep(delay_s)
    await target.__aenter__()


def _task_review(context: TargetContext, inputs: TaskInputs, target: TargetReview) -> TaskReview:
    if context.dry_run:
        return RecordingReview(context, inputs, target.pending)
    return EnforcingReview(context, inputs, target) if context.review else TaskReview()


def _display_name(task: TaskSpec | Action, plan: TargetPlan) -> str:
    """Render a task's name if that is possible without the target."""
    if not has_template(task.name):
        return task.name
    try:
        scope = Scope(vars=plan.vars, target=plan.host.names())
        return str(render(task.name, Scopes(scope).of(task)))
    except PreflightError:
        return task.name

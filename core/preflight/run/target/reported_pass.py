"""The pass that the operator sees, with background tasks, barriers and throttles."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from functools import partial

from preflight.control import Stopped
from preflight.events import Status
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import TaskSpec
from preflight.run.context import TargetContext
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.review.recording import RecordingReview
from preflight.run.review.target_review import TargetReview
from preflight.run.review.task_review import TaskReview
from preflight.run.scheduling.barriers import BarrierGroup
from preflight.run.scheduling.limiter import Slot
from preflight.run.target.background import BackgroundTasks
from preflight.run.target.task_pass import TaskPass
from preflight.run.task.task_run import TaskRun
from preflight.system.cancellation import unwrap_exception_group


class ReportedPass(TaskPass):
    """A check or an apply. ``review`` has what the rehearsal found, if there was one."""

    def __init__(
        self,
        plan: TargetPlan,
        context: TargetContext,
        rendered: dict[int, TaskInputs],
        review: TargetReview,
        slot: Slot,
        barriers: BarrierGroup,
    ) -> None:
        super().__init__(plan, context, rendered)
        self._target_review = review
        self._slot = slot
        self._barriers = barriers
        self.may_have_changed = False

    async def _run_tasks(self) -> None:
        async def run(index: int, spec: TaskSpec) -> None:
            if self._must_start_again:
                return
            # A background task could invalidate prefetched results at any time.
            status = await self._run_task(index, spec, may_prefetch=background.is_idle)
            if lock := self.context.lock:  # the task may have rebooted the machine
                with suppress(Stopped):
                    async with self.context.control.scope(self._name):
                        await lock.keep()
            # A failed target keeps its turn until it ends, so that --fail-fast stops the next one.
            if spec.throttle and not (status == "failed" and background.is_idle):
                self._barriers.end_turn(self._name, spec.key)

        with unwrap_exception_group():
            async with asyncio.TaskGroup() as group:
                background = BackgroundTasks(group, self.context)
                for index, spec in enumerate(self._plan.tasks):
                    await background.run(spec, partial(run, index, spec))

        await self._sshd.end_guard(self.context)
        if self._must_start_again:
            return
        if self.outcomes.status == "ok":  # otherwise a task that would cure a line may not have run
            is_pending = self.context.dry_run and bool(self._unapplied or self.outcomes.changed)
            await self._sshd.report_settings(self.context, has_pending_changes=is_pending)

    @property
    def _must_start_again(self) -> bool:
        return self.context.lock is not None and self.context.lock.is_outdated

    def _review(self, context: TargetContext, inputs: TaskInputs) -> TaskReview:
        if context.dry_run:
            return RecordingReview(context, inputs, self._target_review.pending)
        if context.review:
            from preflight.run.review.enforcing import EnforcingReview

            return EnforcingReview(context, inputs, self._target_review)
        return TaskReview()

    async def _perform(self, task_run: TaskRun, spec: TaskSpec, index: int) -> Status:
        status = await self._skip(task_run, spec)
        if spec.barrier:
            self._prefetcher.invalidate()
            self._barriers.arrive(self._name, spec.key)
            if status is None:
                await self._stop_finished_plugins(index)
                status = await self._wait_at_barrier(task_run, spec)
        if spec.throttle and status is None and task_run.will_start():
            status = await self._wait_for_turn(task_run, spec)
        status = status or await task_run.run()
        is_untouched = status in ("ok", "skipped") and not task_run.report.has_changed
        if not (is_untouched or self.context.dry_run):
            self.may_have_changed = True
        return status

    async def _stop_finished_plugins(self, index: int) -> None:
        """Stop the plugins that no task from ``index`` on uses. The others may hold state.

        A waiting target gives up its slot, so every target's plugins could otherwise run at once.
        """
        plan, modules = self._plan, self.context.modules
        later = [*plan.tasks[index:], *plan.health]
        needed = {task.module for task in later if task.key not in plan.skipped_by_tag}
        if finished := set(
            filter(modules.is_plugin, {task.module for task in plan.tasks} - needed)
        ):
            await modules.stop_plugins(finished)

    async def _wait_at_barrier(self, task_run: TaskRun, spec: TaskSpec) -> Status | None:
        """Wait at a barrier; return a status only if the task was cancelled meanwhile."""
        try:
            async with (
                self.context.control.scope(f"{self._name}/{spec.key}"),
                self._slot.released(),
            ):
                await self._barriers.wait(spec.key)
            return None
        except Stopped as stop:
            status = task_run.stopped(Stopped(stop.request, "nothing_running"))
        with suppress(Stopped):  # a cancelled target needs no slot
            async with self.context.control.scope(self._name):
                await self._slot.reacquire()
        return status

    async def _wait_for_turn(self, task_run: TaskRun, spec: TaskSpec) -> Status | None:
        """Wait at a throttle; return a status only if the task was cancelled or blocked."""
        try:
            async with self.context.control.scope(f"{self._name}/{spec.key}"):
                await self._barriers.take_turn(self._name, spec.key, spec.throttle)
        except Stopped as stop:
            return task_run.stopped(Stopped(stop.request, "nothing_running"))
        return self._skip_if_blocked(task_run, spec)

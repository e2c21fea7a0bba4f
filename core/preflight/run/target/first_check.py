"""A rollout's first check: the silent pass, on all targets together."""

from __future__ import annotations

from contextlib import suppress

from preflight.control import Stopped
from preflight.events import Status
from preflight.interfaces.effects import Touch
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import TaskSpec
from preflight.run.context import TargetContext
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.scheduling.barriers import BarrierGroup
from preflight.run.target.silent_pass import SilentPass
from preflight.run.task.task_run import TaskRun


class FirstCheck(SilentPass):
    """Keeps to throttles, as ``check`` does."""

    def __init__(
        self,
        plan: TargetPlan,
        context: TargetContext,
        rendered: dict[int, TaskInputs],
        barriers: BarrierGroup,
    ) -> None:
        super().__init__(plan, context, rendered)
        self._barriers = barriers
        self._swap: tuple[TaskSpec, set[Touch]] | None = None  # see _run_task

    async def _run_task(self, index: int, spec: TaskSpec, *, may_prefetch: bool = True) -> Status:
        """Hide a built-in action's new folder from its other steps, if nothing else is pending.

        They do not wait for it, and so ask the same as in the turn, which reuses the answers.
        """
        if self._swap and (self._unapplied or not spec.shares_builtin_action(self._swap[0])):
            self._unapplied |= self._swap[1]
            self._swap = None
        may_hide = not (self._unapplied or self._swap) and spec.swaps_own_folder
        status = await super()._run_task(index, spec, may_prefetch=may_prefetch)
        if may_hide and status == "changed":
            self._swap = spec, set(self._unapplied)
            self._unapplied.clear()
        return status

    async def _run_tasks(self) -> None:
        await super()._run_tasks()
        if self.is_up_to_date:  # no other pass follows
            await self._sshd.report_settings(self.context, has_pending_changes=False)

    async def _perform(self, task_run: TaskRun, spec: TaskSpec, index: int) -> Status:
        if not spec.throttle:
            return await super()._perform(task_run, spec, index)
        with suppress(Stopped):  # the task reports the cancel
            async with self.context.control.scope(f"{self._name}/{spec.key}"):
                await self._barriers.take_turn(self._name, spec.key, spec.throttle)
        status = await super()._perform(task_run, spec, index)
        self._barriers.end_turn(self._name, spec.key)
        return status

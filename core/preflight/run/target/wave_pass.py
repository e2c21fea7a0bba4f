"""The pass of a target's turn in a rollout, which reuses the answers of its first check."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence

from msgspec.structs import replace

from preflight.errors import PreflightError, Reason
from preflight.events import Status
from preflight.interfaces.module import ItemResult
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import TaskSpec
from preflight.run.context import LeftOut, TargetContext
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.review.target_review import TargetReview
from preflight.run.rollout.first_answers import FirstAnswers, only_reads
from preflight.run.scheduling.barriers import BarrierGroup
from preflight.run.scheduling.limiter import Slot
from preflight.run.target.reported_pass import ReportedPass
from preflight.run.task.task_run import TaskRun


class WavePass(ReportedPass):
    """The apply in a rollout. ``ask`` gets the rollout's permission for a task's change."""

    def __init__(
        self,
        plan: TargetPlan,
        context: TargetContext,
        rendered: dict[int, TaskInputs],
        review: TargetReview,
        slot: Slot,
        barriers: BarrierGroup,
        *,
        answers: FirstAnswers,
        ask: Callable[[TaskInputs, Sequence[ItemResult]], Awaitable[bool]],
    ) -> None:
        async def on_checked(inputs: TaskInputs, results: Sequence[ItemResult]) -> bool:
            answers.task_checked(inputs, results)
            try:
                return await ask(inputs, results)
            except PreflightError as exc:
                # A target that is left with only some of its changes has failed.
                if exc.reason is Reason.HALTED and not self.outcomes.touched:
                    raise LeftOut from exc
                raise

        asking = replace(answers.replaying(context), on_checked=on_checked)
        super().__init__(plan, asking, rendered, review, slot, barriers)
        self._answers = answers

    async def _perform(self, task_run: TaskRun, spec: TaskSpec, index: int) -> Status:
        if spec.barrier or spec.throttle:
            self._answers.discard()
        status = await super()._perform(task_run, spec, index)
        has_failed = status not in ("ok", "changed", "skipped")
        if has_failed or (task_run.has_started and not only_reads(spec, self.context)):
            self._answers.discard()
        return status

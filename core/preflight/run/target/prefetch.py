"""Run the checks of upcoming tasks in the same round trip as the current one.

A satisfied target then costs a few round trips instead of one per task. Only batchable checks are
prefetched. A result is discarded after a failure, a barrier, or a change that overlaps its
:attr:`CheckResult.footprint`. In practice, only a series of new files and folders is kept.

A command that runs discards all results. So once a check has found a command due, later batches
end with that command.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial

from msgspec.structs import replace

from preflight.errors import PreflightError
from preflight.interfaces.effects import CHANGES_ANYTHING, overlaps
from preflight.interfaces.module import CheckResult, TaskContext
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import TaskSpec
from preflight.run.context import TargetContext
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.task.check_batching import MAX_BATCH, PreparedCheck, can_batch, check_batch
from preflight.run.task.task_run import TaskRun, resolve_task

_MIN_BATCH = 3  # a small batch after a change, since more changes are likely


class CheckPrefetcher:
    """Runs the checks of one target's tasks, with prefetching.

    ``resolved`` has, by task index, the inputs that exist already.
    """

    def __init__(
        self,
        context: TargetContext,
        plan: TargetPlan,
        resolved: dict[int, TaskInputs] | None = None,
    ) -> None:
        self._context = context
        self._plan = plan
        self._prefetched: dict[int, CheckResult] = {}
        self._resolved = resolved or {}
        self._due_commands: set[int] = set()  # as earlier checks found them; only a forecast
        self._batch_size = MAX_BATCH
        self._max_batch_size = MAX_BATCH
        self._used = 0  # results of the last batch
        self._last_checked = 0, CHANGES_ANYTHING  # a task's index and footprint

    def take_inputs(self, index: int) -> TaskInputs | None:
        """Hand over the inputs of a task, if they have been resolved before its turn."""
        inputs = self._resolved.pop(index, None)
        if inputs is not None and index not in self._prefetched:
            inputs.source_watch.reset()  # an earlier task may have built a source since
        return inputs

    def invalidate(self, changed_index: int | None = None) -> None:
        """Discard the results that may be stale; pass a task's index if it applied its change."""
        last_index, footprint = self._last_checked
        change = footprint if last_index == changed_index else CHANGES_ANYTHING
        self._due_commands.update(
            index
            for index, result in self._prefetched.items()
            if result.needs_change and self._is_command(index)
        )
        self._prefetched = {
            index: result
            for index, result in self._prefetched.items()
            if not overlaps(change, result.footprint)
        }
        if change == CHANGES_ANYTHING:
            self._batch_size = 0
        else:
            self._batch_size = min(self._max_batch_size, self._used * 4 + _MIN_BATCH)

    async def check(self, index: int, prepared: PreparedCheck) -> CheckResult:
        """Return the check result of the task at ``index``, or raise its error."""
        self._last_checked = index, CHANGES_ANYTHING  # in case the check fails
        result = self._prefetched.pop(index, None)
        if result is not None and not prepared.ctx.after_failure:
            self._used += 1
        else:
            result = await self._check_with_upcoming(index, prepared)
        self._last_checked = index, result.footprint
        if index in self._due_commands and not result.needs_change:
            self._due_commands.clear()  # an earlier change may have satisfied the others too
        return result

    async def _check_with_upcoming(self, index: int, prepared: PreparedCheck) -> CheckResult:
        self._prefetched.clear()
        self._used = 0
        count = self._batch_size
        self._batch_size = min(self._max_batch_size, count * 4 + _MIN_BATCH)
        upcoming = dict(self._upcoming(index, count, prepared.ctx)) if count else {}
        if not upcoming:
            return await prepared.check()
        # The result may become stale, so a check that warns is repeated in its turn.
        warned: set[int] = set()

        def note_warning(position: int, _warning: object) -> None:
            warned.add(position)

        batch = [prepared]
        for position, check in upcoming.items():
            ctx = replace(check.ctx, on_warning=partial(note_warning, position))
            batch.append(replace(check, ctx=ctx))
        outcomes = await check_batch(batch)
        if outcomes is None:
            self._batch_size = self._max_batch_size = 0
            return await prepared.check()
        for position, outcome in zip(upcoming, outcomes[1:], strict=True):
            if isinstance(outcome, CheckResult) and position not in warned:
                self._prefetched[position] = outcome
        if isinstance(outcomes[0], PreflightError):
            raise outcomes[0]
        return outcomes[0]

    def _upcoming(
        self, index: int, count: int, ctx: TaskContext
    ) -> Iterator[tuple[int, PreparedCheck]]:
        """Yield the checks after ``index``, up to a due command or one that cannot be batched.

        Errors are left for each task to report when it runs.
        """
        if not self._is_batchable(self._plan.tasks[index]):
            return
        for position in range(index + 1, min(index + 1 + count, len(self._plan.tasks))):
            if position - 1 in self._due_commands:
                return
            spec = self._plan.tasks[position]
            if spec.barrier:  # even one that this target skips
                return
            # If an on_change task does run, it discards the prefetched results.
            if spec.key in self._plan.skipped_by_tag or spec.on_change:
                continue
            if not self._is_batchable(spec):
                return
            if position not in self._resolved:
                self._resolved[position] = resolve_task(self._context, spec)
            task_run = TaskRun(
                self._context,
                spec,
                position,
                inputs=self._resolved[position],
                unapplied=ctx.unapplied,
            )
            try:
                prepared = task_run.prepare_check(ctx.scope)
            except PreflightError:
                return
            if prepared is None:
                continue
            if prepared.ctx.become != ctx.become:
                return
            yield position, prepared

    def _is_command(self, index: int) -> bool:
        return index in self._resolved and self._resolved[index].module.is_command

    def _is_batchable(self, spec: TaskSpec) -> bool:
        is_plain = spec.for_each is None and spec.timeout is None
        must_wait = spec.barrier or spec.throttle or spec.reads
        return is_plain and not must_wait and can_batch(spec, self._context)

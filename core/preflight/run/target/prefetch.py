"""Run the checks of upcoming tasks in the same round trip as the current one.

A satisfied target then costs a few round trips instead of one per task. Only batchable checks are
prefetched. A result is discarded after a failure, a barrier, or a change that overlaps its
:attr:`CheckResult.footprint`. In practice, only a series of new files, new folders and registry
values is kept. A loop is prefetched whole, or not at all.

A command that runs discards all results. So once a check has found a command due, later batches
end with that command.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from itertools import islice

from msgspec.structs import replace

from preflight.errors import PreflightError
from preflight.interfaces.effects import CHANGES_ANYTHING, Touch, overlaps
from preflight.interfaces.module import CheckResult, TaskContext
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import TaskSpec
from preflight.run.context import TargetContext
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.review.task_review import TaskReview
from preflight.run.task.check_batching import (
    MAX_BATCH,
    Outcome,
    PreparedCheck,
    TaskChecks,
    can_batch,
    check_batch,
)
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
        self._prefetched: dict[int, list[CheckResult]] = {}  # by task, one for each item
        self._resolved = resolved or {}
        self._due_commands: set[int] = set()  # as earlier checks found them; only a forecast
        self._batch_size = MAX_BATCH
        self._max_batch_size = MAX_BATCH
        self._used = 0  # results of the last batch
        self._footprints: dict[int | None, list[Touch]] = {}  # of the task that was checked last

    def take_inputs(self, index: int) -> TaskInputs | None:
        """Hand over the inputs of a task, if they have been resolved before its turn."""
        inputs = self._resolved.pop(index, None)
        if inputs is not None and index not in self._prefetched:
            inputs.source_watch.reset()  # an earlier task may have built a source since
        return inputs

    def invalidate(self, changed_index: int | None = None) -> None:
        """Discard the results that may be stale; pass a task's index if it applied its change."""
        changes = self._footprints.pop(changed_index, None) or [CHANGES_ANYTHING]
        self._due_commands.update(
            index for index, results in self._prefetched.items() if self._is_due(index, results)
        )
        self._prefetched = {
            index: results
            for index, results in self._prefetched.items()
            if not any(overlaps(change, each.footprint) for change in changes for each in results)
        }
        if CHANGES_ANYTHING in changes:
            self._batch_size = 0
        else:
            self._batch_size = min(self._max_batch_size, self._used * 4 + _MIN_BATCH)

    def checks_of(self, index: int) -> TaskChecks:
        return TaskChecks(partial(self._check_single, index), partial(self._check_items, index))

    async def _check_single(self, index: int, prepared: PreparedCheck) -> CheckResult:
        """Return the check result of the task at ``index``, or raise its error."""
        self._footprints.clear()
        (outcome,) = await self._check_items(index, [prepared]) or [await prepared.check()]
        if isinstance(outcome, PreflightError):
            raise outcome
        self._footprints[index] = [outcome.footprint]
        if index in self._due_commands and not outcome.needs_change:
            self._due_commands.clear()  # an earlier change may have satisfied the others too
        return outcome

    async def _check_items(
        self, index: int, batch: Sequence[PreparedCheck]
    ) -> Sequence[Outcome] | None:
        """Return the outcomes of some items, or ``None`` if they must be checked one by one."""
        earlier = self._footprints.get(index, [])
        self._footprints = {index: [CHANGES_ANYTHING]}  # unless all checks succeed
        outcomes: Sequence[Outcome] | None = self._prefetched.pop(index, [])
        if len(outcomes) == len(batch) and not any(each.ctx.after_failure for each in batch):
            self._used += 1
        else:
            outcomes = await self._check_with_upcoming(index, batch)
        if outcomes and len(results := _results(outcomes)) == len(batch):
            self._footprints[index] = earlier + [result.footprint for result in results]
        return outcomes

    async def _check_with_upcoming(
        self, index: int, batch: Sequence[PreparedCheck]
    ) -> Sequence[Outcome] | None:
        self._prefetched.clear()
        self._used = 0
        count, ctx = self._batch_size, batch[0].ctx
        self._batch_size = min(self._max_batch_size, count * 4 + _MIN_BATCH)
        upcoming = dict(self._upcoming(index, count, MAX_BATCH + 1 - len(batch), ctx))
        # A result may become stale, so a check that warns or prints is repeated in its turn.
        noisy: set[int] = set()
        checks = list(batch)
        for position, ahead in upcoming.items():
            note = partial(_note, noisy, position)
            checks += (replace(c, ctx=replace(c.ctx, on_warning=note, output=note)) for c in ahead)
        if len(checks) == 1:
            return None
        if (outcomes := await check_batch(checks)) is None:
            self._batch_size = self._max_batch_size = 0
            return None
        remaining = iter(outcomes[len(batch) :])
        follows_command = self._is_due(index, _results(outcomes[: len(batch)]))
        for position, ahead in upcoming.items():
            if follows_command and ctx.dry_run and not ctx.unapplied:
                break  # these checks could not know that a command may install what they miss
            results = _results(islice(remaining, len(ahead)))
            if len(results) == len(ahead) and position not in noisy:
                self._prefetched[position] = results
            follows_command = self._is_due(position, results)
        return outcomes[: len(batch)]

    def _upcoming(
        self, index: int, count: int, room: int, ctx: TaskContext
    ) -> Iterator[tuple[int, list[PreparedCheck]]]:
        """Yield the checks of the ``count`` tasks after ``index``, while there is ``room``.

        They end at a due command, or a task that cannot be batched. Errors are left for each task
        to report when it runs.
        """
        if not (count and self._is_batchable(self._plan.tasks[index])):
            return
        review = TaskReview()  # the task's own review comes in its turn
        review.is_enforced = ctx.review.is_enforced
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
                review=review,
            )
            try:
                checks = list(islice(task_run.prepare_checks(ctx.scope), room + 1))
            except PreflightError:
                return
            room -= len(checks)
            if room < 0 or any(check.ctx.become != ctx.become for check in checks):
                return
            if checks:
                yield position, checks

    def _is_due(self, index: int, results: Sequence[CheckResult]) -> bool:
        """Return whether the task is a command that has to run."""
        is_command = self._context.module_inputs(self._plan.tasks[index].module).is_command
        return is_command and any(result.needs_change for result in results)

    def _is_batchable(self, spec: TaskSpec) -> bool:
        must_wait = spec.barrier or spec.throttle or spec.reads
        return spec.timeout is None and not must_wait and can_batch(spec, self._context)


def _results(outcomes: Iterable[Outcome]) -> list[CheckResult]:
    return [outcome for outcome in outcomes if isinstance(outcome, CheckResult)]


def _note(noisy: set[int], position: int, *_message: object) -> None:
    noisy.add(position)

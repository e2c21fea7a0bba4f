"""Run the checks of upcoming tasks in the same round trip as the current one.

A satisfied target then costs a few round trips instead of one per task. Only batchable checks are
prefetched, and a loop whole or not at all. An answer waits for its task in one of two places: with
the results of an earlier batch, or in the *next checks*, which have travelled with a change.

:meth:`CheckPrefetcher.task_ended` decides which answers are still good:

- All, if the task was skipped, or needed nothing but a batchable check.
- After a change: the checks that travelled with it, and the results outside its
  :attr:`CheckResult.footprint`. In practice, those are new files, new folders and registry values.
- After a change, even a command: the results that :attr:`CheckResult.survives_changes`, unless the
  change names their path. Their own apply tests them. After one has failed that test, none are
  kept, since each such failure costs two round trips.
- After a handler that a dry run only reports: the results that do not depend on which changes the
  dry run has left unapplied.
- None after anything else, such as a wait, a user's ``read_only`` command or a failure. A barrier
  discards them before it starts.

The footprint of a command is everything. So once a check has found a command due, later batches end
with that command.

``task_pass.py`` keeps one :class:`CheckPrefetcher` for a target's tasks.
``run/task/check_batching.py`` defines which checks are *batchable*, and sends the batches. The
other terms of this file:

- A task's *turn* is the time at which it really runs. An *index* or *position* is a task's place in
  the plan.
- A check's *footprint* is the part of the target on which its result depends.
- A *due command* is a command whose check has found that it must run.
- A *marked* step is a step of a built-in action that has ``_check_ahead``
  (``run/task/own_guards.py``).
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from functools import partial
from itertools import chain, islice

from msgspec.structs import replace

from preflight.errors import PreflightError
from preflight.events import Status
from preflight.interfaces.effects import CHANGES_ANYTHING, Touch, overlaps
from preflight.interfaces.module import CheckResult, TaskContext
from preflight.interfaces.target import NextChecks, Query
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import TaskSpec
from preflight.run.context import TargetContext
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.review.task_review import TaskReview
from preflight.run.task.check_batching import (
    MAX_BATCH,
    Outcome,
    Postponed,
    PreparedCheck,
    TaskChecks,
    can_batch,
    check_alone,
    check_batch,
    request_of,
)
from preflight.run.task.own_guards import check_with_answer, only_fetching
from preflight.run.task.results import silent_success
from preflight.run.task.task_run import TaskRun
from preflight.run.task.task_setup import resolve_task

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
        self._postponed: set[int] = set()  # tasks that the last batch could not check at all
        self._noisy: set[int] = set()  # tasks whose checks warned or printed in the last batch
        # The tasks whose results may no longer hold once a dry run leaves another change unapplied.
        self._depend_on_unapplied: set[int] = set()
        self._resolved = resolved or {}
        self._is_apply = not (context.dry_run or context.only_checks)
        # The keys of the tasks that register a result, and have not ended yet.
        self._awaited_results = {spec.key for spec in plan.tasks if spec.register}
        self._due_commands: set[int] = set()  # as earlier checks found them; only a forecast
        self._batch_size = MAX_BATCH  # how many later tasks the next batch may include
        self._max_batch_size = MAX_BATCH  # 0 once a batch has failed, which ends prefetching
        self._used = 0  # how many tasks have used their results from the last batch
        self._footprints: dict[int | None, list[Touch]] = {}  # of the task that was checked last
        self._resources: dict[int | None, list[Touch]] = {}  # those that this task has named
        self._keeps_survivors = True  # false once an apply has found its check outdated
        self._next_checks: NextChecks | None = None  # the checks that travel with a change
        self._carrier = -1  # the task with whose change they travel

    def take_inputs(self, index: int) -> TaskInputs | None:
        """Hand over the inputs of a task, if they have been resolved before its turn."""
        inputs = self._resolved.pop(index, None)
        if inputs is not None and self._survives(index) and inputs.source_watch.is_outdated():
            del self._prefetched[index]
        if inputs is not None and index not in self._prefetched:
            inputs.source_watch.reset()  # an earlier task may have built a source since
        return inputs

    def task_ended(self, index: int, task_run: TaskRun, status: Status) -> None:
        """Discard the answers that a task may have outdated. Its status alone does not tell.

        All answers are discarded after a command, wait, plugin or handler has run, even if it ended
        ``ok``, and after a task with ``barrier``, even if it was skipped. A change or a failure in
        an apply discards them too, with one exception: if the task only created a file or folder,
        or set registry values, the checks that found other such work stay valid. Checks of plain
        new paths also outlast other changes, because their applies test them again.

        A handler that a dry run only reports has not run. It does add to the unapplied changes, so
        the checks that depend on those are repeated.
        """
        spec = self._plan.tasks[index]
        self._awaited_results.discard(spec.key)
        is_apply = self._is_apply
        if task_run.had_outdated_check:
            self._keeps_survivors = False
            self._prefetched.clear()
        # A failed or cancelled task may have changed anything.
        if is_apply and status not in ("ok", "changed", "skipped"):
            self.invalidate()
        elif task_run.has_reached_apply:
            if status != "changed":  # somebody else may have made the change, and others with it
                self._footprints.clear()
            self.invalidate(index)
        elif task_run.has_started and self._is_reported_handler(spec):
            for position in self._depend_on_unapplied:
                self._prefetched.pop(position, None)
        elif task_run.has_started and (
            not self._is_batchable(spec) or (spec.on_change and is_apply)
        ):
            if status == "skipped" and not spec.throttle and task_run.is_switched_off():
                return  # a loop starts even if it skips every item
            # It may have waited while the machine changed. That is no reason for smaller batches.
            self._prefetched.clear()
            self._next_checks = None

    def invalidate(self, changed_index: int | None = None) -> None:
        """Discard the results that may be stale; pass a task's index if it applied its change."""
        changes = self._footprints.get(changed_index) or [CHANGES_ANYTHING]
        if changed_index != self._carrier:
            self._next_checks = None
        self._due_commands.update(
            index for index, results in self._prefetched.items() if self._is_due(index, results)
        )
        named = self._resources.get(changed_index, [CHANGES_ANYTHING])

        def is_outdated(index: int, result: CheckResult) -> bool:
            if self._keeps_survivors and self._survives(index):
                paths = [Touch("reads", resource) for resource in result.resources]
                return any(overlaps(change, path) for change in named for path in paths)
            return any(overlaps(change, result.footprint) for change in changes)

        self._prefetched = {
            index: results
            for index, results in self._prefetched.items()
            if not any(is_outdated(index, each) for each in results)
        }
        # Make the next batch smaller, since another change would waste its results too. The size
        # grows again with each batch that is sent.
        if CHANGES_ANYTHING in changes:
            self._batch_size = 0
        else:
            self._batch_size = min(self._max_batch_size, self._used * 4 + _MIN_BATCH)

    def checks_of(self, index: int) -> TaskChecks:
        return TaskChecks(
            single=partial(self._check_single, index),
            together=partial(self._check_items, index),
            after_change=partial(self._checks_after, index),
        )

    def _checks_after(self, index: int, ctx: TaskContext) -> NextChecks | None:
        """Return what may travel with the last change of a task.

        The checks of the next tasks are sent together with the change, so a series of new folders,
        small files and commands costs one round trip each. The target runs the checks after the
        change and answers separately, so a check that hangs does not delay the change's result. The
        checks are discarded if the change fails.

        Only checks are sent ahead, never a change. In a reviewed apply, each change still begins
        with its own inspection. No checks are sent with a plugin's change, or with a task that has
        a ``timeout`` or a ``concurrency``.
        """
        spec = self._plan.tasks[index]
        if not (ctx.is_remote and self._max_batch_size):
            return None
        if spec.concurrency > 1 or self._context.modules.is_plugin(spec.module):
            return None  # it is not known which of its changes is the last
        if spec.timeout is not None or ctx.review.is_enforced:
            return None  # the time is the task's own, and a reviewed change inspects for itself
        self._carrier = index
        self._next_checks = NextChecks(partial(self._request_after, index, ctx))
        return self._next_checks

    async def _request_after(self, index: int, ctx: TaskContext) -> Query | None:
        """Return the batch that the next task will send if the change of this one succeeds."""
        self.invalidate(index)
        self._due_commands.discard(index)
        if index + 1 in self._prefetched:
            return None
        # Only the next task that has checks matters: the batch would begin with its checks.
        for position, own in islice(self._upcoming(index, MAX_BATCH, MAX_BATCH, ctx), 1):
            if position not in self._prefetched and position not in self._postponed:
                checks = chain(own, *self._batched_with(position, own).values())
                return await request_of([check.quiet() for check in checks])
        return None

    async def _check_single(self, index: int, prepared: PreparedCheck) -> CheckResult:
        """Return the check result of the task at ``index``, or raise its error."""
        self._footprints.clear()
        (outcome,) = await self._check_items(index, [prepared]) or [await prepared.check()]
        if isinstance(outcome, PreflightError):
            raise outcome
        self._footprints[index] = [outcome.footprint]
        self._resources = {index: _named_changes([outcome])}
        if index in self._due_commands and not outcome.needs_change:
            self._due_commands.clear()  # an earlier change may have satisfied the others too
        return outcome

    async def _check_items(
        self, index: int, batch: Sequence[PreparedCheck]
    ) -> Sequence[Outcome] | None:
        """Return the outcomes of some items, or ``None`` if they must be checked one by one."""
        earlier = self._footprints.get(index, [])
        self._footprints = {index: [CHANGES_ANYTHING]}  # unless all checks succeed
        named, self._resources = self._resources.get(index, []), {}
        outcomes: Sequence[Outcome] | None = self._prefetched.pop(index, [])
        # A check that is repeated after a failure must look at the target again.
        is_known = len(outcomes) == len(batch) and not any(each.ctx.after_failure for each in batch)
        if self._plan.tasks[index].check_ahead is True:
            outcomes = [await self._check_marked(index, batch[0], outcomes if is_known else [])]
        elif is_known:
            self._used += 1
        elif index in self._postponed:
            outcomes = [await check_alone(prepared) for prepared in batch]
        elif self._needs_no_new_batch(index):
            outcomes = await check_batch(batch) if len(batch) > 1 else None
        else:
            outcomes = await self._check_with_upcoming(index, batch)
        if outcomes and len(results := _results(outcomes)) == len(batch):
            self._footprints[index] = earlier + [result.footprint for result in results]
            self._resources[index] = named + _named_changes(results)
        return outcomes

    async def _check_marked(
        self, index: int, prepared: PreparedCheck, fetched: Sequence[Outcome]
    ) -> CheckResult:
        """Check a step that has ``_check_ahead``, with any answer that was ``fetched`` for it.

        Without an answer, the step begins a new batch, unless later tasks already have results that
        a new batch would discard.
        """
        if fetched:
            self._used += 1
        elif not self._has_results_after(index):
            fetched = await self._check_with_upcoming(index, [only_fetching(prepared)]) or []
        if answers := _results(fetched):
            return await check_with_answer(prepared, *answers)
        return await prepared.check()

    async def _check_with_upcoming(
        self, index: int, batch: Sequence[PreparedCheck]
    ) -> Sequence[Outcome] | None:
        """Send a task's checks together with those of the next tasks, and store their results.

        Return the outcomes of the task's own checks, or ``None`` if they must be checked one by
        one.
        """
        self._prefetched = {
            position: results
            for position, results in self._prefetched.items()
            if position > index and self._survives(position)
        }
        self._postponed.clear()
        self._depend_on_unapplied.clear()
        self._used = 0
        upcoming, ctx = self._batched_with(index, batch), batch[0].ctx
        self._batch_size = min(self._max_batch_size, self._batch_size * 4 + _MIN_BATCH)
        # If this batch has travelled with the previous change, its answer is already on its way.
        sent = self._next_checks if self._is_batchable(self._plan.tasks[index]) else None
        known = sent.answer_to if sent and sent.fetch else None
        # A result may become stale, so a check that warns or prints is repeated in its turn.
        self._noisy = noisy = set[int]()
        checks = list(batch)
        for position, ahead in upcoming.items():
            on_message = partial(_note, noisy, position)
            checks += (self._watched(position, check.quiet(on_message)) for check in ahead)
        if len(checks) == 1 and known is None:
            return None
        if (outcomes := await check_batch(checks, known)) is None:
            # The batch timed out or was incomplete, so stop prefetching on this target.
            self._batch_size = self._max_batch_size = 0
            return None

        # Hand out the other outcomes. A task keeps its results only if all its checks succeeded.
        remaining = iter(outcomes[len(batch) :])
        follows_command = self._is_due(index, _results(outcomes[: len(batch)]))
        for position, ahead in upcoming.items():
            if follows_command and ctx.dry_run and not ctx.unapplied:
                break  # these checks could not know that a command may install what they miss
            of_task = list(islice(remaining, len(ahead)))
            if all(isinstance(outcome, Postponed) for outcome in of_task):
                self._postponed.add(position)
            results = _results(of_task)
            if len(results) == len(ahead) and position not in noisy:
                self._prefetched[position] = results
            follows_command = self._is_due(position, results)
        return outcomes[: len(batch)]

    def _watched(self, position: int, check: PreparedCheck) -> PreparedCheck:
        """Return a check that notes whether its result depends on the unapplied changes.

        Most checks only ask whether there are any. Once there are some, that answer stays the same.
        """
        note = partial(self._depend_on_unapplied.add, position)
        if not check.ctx.unapplied:
            note()
            return check
        unapplied = _WatchedChanges(check.ctx.unapplied, note)
        return replace(check, ctx=replace(check.ctx, unapplied=unapplied))

    def _batched_with(
        self, index: int, own: Sequence[PreparedCheck]
    ) -> dict[int, list[PreparedCheck]]:
        """Return, by task, the later checks that share the round trip of a task's ``own``."""
        count = self._batch_size if self._is_batchable(self._plan.tasks[index]) else 0
        return dict(self._upcoming(index, count, MAX_BATCH + 1 - len(own), own[0].ctx))

    def _upcoming(
        self, index: int, count: int, room: int, ctx: TaskContext
    ) -> Iterator[tuple[int, list[PreparedCheck]]]:
        """Yield the checks of the ``count`` tasks after ``index``, while there is ``room``.

        They end at a due command, or a task that cannot be batched. A task that is known to be
        skipped neither ends them nor counts. Errors are left for each task to report when it runs.

        A batch has at most 30 checks, and each item of a loop counts as one check. A skipped task
        costs no round trip unless it has ``barrier``. A task that reads a registered result can
        join a batch once that result exists.

        Invariant: no check is fetched past a task that is expected to outdate it. In the loop,
        ``return`` ends the batch, and ``continue`` passes over one task. For example, if the next
        tasks are a file, a handler, a folder, a barrier and a file, the batch has the checks of
        the first file and of the folder.
        """
        review = TaskReview()  # the task's own review comes in its turn
        review.is_enforced = ctx.review.is_enforced
        for position in range(index + 1, len(self._plan.tasks)):
            # Decide from the plan alone whether the batch ends here, or passes over this task.
            follows_due_command = position - 1 in self._due_commands
            if not count or follows_due_command:
                return
            spec = self._plan.tasks[position]
            if spec.barrier:  # even one that this target skips
                return
            if self._survives(position):  # its change will outdate most later checks
                return
            # If a handler is triggered, ``task_ended`` decides which answers outlast it.
            if spec.key in self._plan.skipped_by_tag or spec.on_change:
                continue

            # Resolve the task's inputs, and keep them for its turn (``take_inputs``).
            if position not in self._resolved and self._has_its_results(spec):
                self._resolved[position] = resolve_task(self._context, spec)
            # A marked step need not wait for the results that it reads: they are forecast.
            is_forecast = spec.check_ahead is True and not self._has_its_results(spec)
            task_run = TaskRun(
                self._with_forecast(spec) if is_forecast else self._context,
                spec,
                position,
                inputs=None if is_forecast else self._resolved.get(position),
                unapplied=ctx.unapplied,
                review=review,
            )
            if not self._is_batchable(spec):
                if task_run.is_switched_off():  # if it runs after all, it discards all answers
                    continue
                return

            # Prepare one check more than fits, which is enough to tell that a loop is too long.
            try:
                checks = list(islice(task_run.prepare_checks(ctx.scope), room + 1))
            except PreflightError:
                if is_forecast:  # the error may come from the forecast, and not from the task
                    continue
                return
            room -= len(checks)
            # A loop is prefetched whole or not at all, and one batch runs as one account.
            if room < 0 or any(check.ctx.become != ctx.become for check in checks):
                return
            if spec.check_ahead is True:
                checks = [only_fetching(each) for each in checks]
            if checks:
                count -= 1
                yield position, checks

    def _with_forecast(self, spec: TaskSpec) -> TargetContext:
        """Return a context in which the results that a marked step awaits are uneventful."""
        forecast = {key: silent_success(name) for key, name in spec.reads.items()}
        return replace(self._context, results=forecast | self._context.results)

    def _is_due(self, index: int, results: Sequence[CheckResult]) -> bool:
        """Return whether the task is a command that has to run."""
        is_command = self._context.module_inputs(self._plan.tasks[index].module).is_command
        return is_command and any(result.needs_change for result in results)

    def _survives(self, index: int) -> bool:
        """Return whether a task has results, and its apply will test each of them."""
        results = self._prefetched.get(index)
        return bool(results) and all(result.survives_changes for result in results)

    def _has_its_results(self, spec: TaskSpec) -> bool:
        return self._awaited_results.isdisjoint(spec.reads)

    def _needs_no_new_batch(self, index: int) -> bool:
        """Return whether a dry run checks a task by itself, as the last batch has gone past it."""
        if index in self._noisy and not self._is_apply:
            return True
        return self._has_results_after(index) and self._is_reported_handler(self._plan.tasks[index])

    def _has_results_after(self, index: int) -> bool:
        """Return whether there are results that a new batch would discard."""
        return any(each > index and not self._survives(each) for each in self._prefetched)

    def _is_reported_handler(self, spec: TaskSpec) -> bool:
        """Return whether a dry run reports this handler without running or waiting for anything.

        That holds if its check is batchable. A command without a guard does even less than one that
        tests a path, so it is judged as one. A dry run never retries, and a timeout is no wait.
        """
        if self._is_apply or not spec.on_change:
            return False
        params = dict(spec.params)
        if command := self._context.module_inputs(spec.module).command:
            params[command.guard_path_param] = "/"
        return self._is_batchable(replace(spec, params=params, retries=0, timeout=None))

    def _is_batchable(self, spec: TaskSpec) -> bool:
        lacks_results = spec.check_ahead is not True and not self._has_its_results(spec)
        must_wait = spec.barrier or spec.throttle or lacks_results
        return spec.timeout is None and not must_wait and can_batch(spec, self._context)


class _WatchedChanges(Collection[Touch]):
    """The unapplied changes of a dry run. Calls ``on_read`` if a check asks which they are."""

    def __init__(self, changes: Collection[Touch], on_read: Callable[[], None]) -> None:
        self._changes = changes
        self._on_read = on_read

    def __len__(self) -> int:
        return len(self._changes)

    def __iter__(self) -> Iterator[Touch]:
        self._on_read()
        return iter(self._changes)

    def __contains__(self, change: object) -> bool:
        self._on_read()
        return change in self._changes


def _results(outcomes: Iterable[Outcome]) -> list[CheckResult]:
    return [outcome for outcome in outcomes if isinstance(outcome, CheckResult)]


def _named_changes(results: Iterable[CheckResult]) -> list[Touch]:
    """Return the changes that checks have named. A plain new folder leaves its content missing."""
    return [
        Touch("writes" if result.survives_changes else "edits", resource)
        for result in results
        for resource in result.resources
    ]


def _note(noisy: set[int], position: int, *_message: object) -> None:
    noisy.add(position)

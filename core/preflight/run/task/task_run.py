"""One task on one target, from its condition to its ``task_finished`` event.

:class:`TaskRun` decides whether the task runs, and makes sure that it emits exactly one
``task_finished``, however it ends. ``task_setup.py`` builds the task's pipeline, and
``pipeline.py`` checks and applies the items. Begin reading at :meth:`TaskRun.run`.

A task is in one of three stages, and can end in any of them:

    preparing ───────────→ checking ────────────────→ applying
              has_started           has_reached_apply

- *Preparing*: the conditions are evaluated, and the pipeline is built. No item has been reported,
  so a skip, a cancel or a failure is a single event.
- *Checking*: the pipeline exists. If the task ends early, the pipeline's reporter must end the
  remaining items before the task's own event.
- *Applying*: the check has found an item to change, so the target may no longer be as it was.

The stage is not stored. It follows from ``_pipeline``, which is set once, in ``_start``.
"""

from __future__ import annotations

import logging
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from functools import partial

from preflight.control import Scope as CancelScope
from preflight.control import Stopped
from preflight.errors import PreflightError, Reason
from preflight.events import NO_FACTS, MessageFacts, Status
from preflight.interfaces.effects import CHANGES_ANYTHING, Touch, on_path
from preflight.interfaces.module import ApplyResult, VerificationError
from preflight.interfaces.shares import using_shares
from preflight.plan.completed_tasks import item_identity
from preflight.project.playbook.model import TaskSpec
from preflight.project.playbook.scopes import Scopes
from preflight.run.context import LeftOut, StartAgain, TargetContext
from preflight.run.inputs.bundled_sources import unpack_for_plugin, verify_folders
from preflight.run.inputs.state_digests import due_indexes
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.review.refusal import ReviewError
from preflight.run.review.task_review import TaskReview
from preflight.run.state.model import PartialApply
from preflight.run.task.check_batching import PreparedCheck, TaskChecks
from preflight.run.task.dry_run import classify_failure
from preflight.run.task.failed_facts import root_scope
from preflight.run.task.journal import TaskJournal
from preflight.run.task.pipeline import Pipeline
from preflight.run.task.results import TaskResults
from preflight.run.task.sshd_judge import SshdJudge, TaskJudge
from preflight.run.task.task_report import TaskReport
from preflight.run.task.task_setup import TaskSetup, resolve_task
from preflight.run.task.timeout import TaskTimeout
from preflight.templating.results import Result
from preflight.templating.template import evaluate_condition

_log = logging.getLogger(__name__)


class TaskRun:
    """One execution of a task. All keyword arguments are optional:

    - ``inputs``: the task's inputs, if they have been resolved already.
    - ``checks``: given if the task's checks may be prefetched.
    - ``unapplied``: in a dry run, what earlier tasks would change.
    - ``earlier``: how far an earlier run got, if it left the task half applied.
    - ``lost_commands``: the commands that an earlier run may have left running.
    - ``review``: the task's review, which must have been made with the same ``inputs``.
    - ``sshd``: what the tasks of a pass share about the target's SSH server.
    """

    def __init__(
        self,
        context: TargetContext,
        spec: TaskSpec,
        index: int,
        *,
        inputs: TaskInputs | None = None,
        checks: TaskChecks | None = None,
        unapplied: Collection[Touch] = (),
        earlier: PartialApply | None = None,
        lost_commands: Collection[str] = (),
        review: TaskReview | None = None,
        sshd: SshdJudge | None = None,
    ) -> None:
        self._context = context
        self._spec = spec
        self._scope_path = f"{context.target.name}/{spec.key}"
        self._inputs = inputs = inputs or resolve_task(context, spec)
        review = review or TaskReview()
        results = TaskResults(inputs, dry_run=context.dry_run or context.only_checks)
        self.report = TaskReport(context, inputs, index, review, results)
        self.report.lost_commands.update(lost_commands)
        self._setup = TaskSetup(
            context=context,
            spec=spec,
            inputs=inputs,
            review=review,
            results=results,
            report=self.report,
            journal=TaskJournal(context, inputs, self.report, earlier),
            timeout=TaskTimeout(partial(context.control.cancel, self._scope_path, "timeout")),
            sshd=TaskJudge(sshd or SshdJudge(), spec),
            checks=checks,
            unapplied=unapplied,
        )

        # Only these two attributes are assigned again, each at most once.
        self._pipeline: Pipeline | None = None
        self.failure: PreflightError | None = None

    # Running the task

    async def run(self, *, is_triggered: bool = True) -> Status:
        """Run the task under its timeout and return its status. A handler needs a trigger."""
        context, timeout = self._context, self._setup.timeout
        self.report.restart_clock()
        if self._spec.timeout is not None:
            timeout.start(self._spec.timeout)

        # A task that ends normally has reported its own result when the block returns. A task that
        # raises has not, so each ``except`` reports one. An expired timeout cancels the scope, and
        # therefore arrives as ``Stopped``.
        try:
            async with (
                using_shares(context.target),
                context.control.scope(self._scope_path) as cancel_scope,
            ):
                if not is_triggered:
                    return await self._skip_for_now(Reason.NOTHING_CHANGED, cancel_scope)
                return await self._run_if_enabled(cancel_scope)
        except Stopped as stop:
            await self._setup.journal.compare_sources()  # the task may have finished first
            return self.stopped(stop)
        except StartAgain:
            self._skip_remaining_items(Reason.TARGET_BUSY)
            return self.skip(Reason.TARGET_BUSY)
        except LeftOut:
            self._skip_remaining_items(Reason.HALTED)
            self.report.refusal_reason = Reason.HALTED
            return self.skip(Reason.HALTED, "the rollout halted")
        except ReviewError as refusal:
            return self._refused(refusal)
        except PreflightError as error:
            return self._failed(error)
        finally:
            timeout.stop()

    async def _run_if_enabled(self, cancel_scope: CancelScope) -> Status:
        """Run or skip the task. Its timeout does not count a wait for a sudo password."""
        context, timeout = self._context, self._setup.timeout
        report_wait = partial(self.report.waits.waiting, "password")
        try:
            with context.sudo.postponing(context.host.name, timeout.postpone, report_wait):
                if not await self._evaluate_and_record_basis():
                    return await self._skip_for_now(Reason.WHEN_FALSE, cancel_scope)
                return await self._start(cancel_scope)
        except PreflightError as error:
            await self._conclude_without_check(cancel_scope, error)
            raise

    async def _evaluate_and_record_basis(self) -> bool:
        """Return whether the conditions hold.

        Every result needs a basis for ``status``, even a skip or a broken condition. The source
        files are part of the basis only if the task runs.
        """
        journal = self._setup.journal
        try:
            is_enabled = self._is_enabled()
        except PreflightError:
            await journal.record_basis(with_sources=False)
            raise
        await journal.record_basis(with_sources=is_enabled)
        return is_enabled

    async def _start(self, cancel_scope: CancelScope) -> Status:
        """Build the pipeline, which ends the stage *preparing*, and run it."""
        context, setup = self._context, self._setup
        if not self._spec.reads:  # an unknown result in the name must not fail the task
            self.report.render_name()
        module = setup.module()
        ctx = setup.task_context(cancel_scope)
        if self.report.lost_commands and not context.dry_run:
            from preflight.run.task.lost_commands import require_ended  # few runs need it

            await require_ended(self.report.lost_commands, ctx)
            self.report.lost_commands.clear()

        self._pipeline = setup.pipeline(module, ctx)
        if context.verify_folder is not None:  # the run applies a bundle
            verify_folders(self._inputs, context.verify_folder)
            await unpack_for_plugin(self._inputs, context.scope)
        return await self._pipeline.run()

    async def _skip_for_now(self, reason: Reason, cancel_scope: CancelScope) -> Status:
        """Skip the task. In a dry run, earlier changes may yet remove the reason."""
        if self._setup.review.may_run_after_all:
            await self._conclude_without_check(cancel_scope, None)
        return self.skip(reason)

    async def _conclude_without_check(
        self, cancel_scope: CancelScope, failure: PreflightError | None
    ) -> None:
        """Let a review approve a task that the dry run could not check, as far as it is known."""
        if self._context.dry_run:
            with suppress(PreflightError):  # it then has no fingerprint, and is refused
                self._setup.require_support()
                await self._setup.review.conclude(self._setup.task_context(cancel_scope), failure)

    def _is_enabled(self) -> bool:
        """Evaluate the conditions of the enclosing actions and, without a loop, of the task."""
        context, spec, inputs = self._context, self._spec, self._inputs
        root = root_scope(context, spec).tracking_secrets(inputs.secrets)
        if not Scopes(root, context.results.get).actions_enabled(spec):
            return False
        if inputs.items.is_loop:
            return True  # ``when`` is evaluated for each item
        return evaluate_condition(spec.when, inputs.scope)

    # Ending early. Each of these methods emits the task's ``task_finished``.

    def skip(self, reason: Reason, message: str = "", facts: MessageFacts = NO_FACTS) -> Status:
        """Report that the task does not run."""
        return self.report.finished("skipped", reason=reason, message=message, facts=facts)

    def stopped(self, stop: Stopped) -> Status:
        """Report that the task was cancelled, or had finished before the cancel reached it."""
        # A cancel can arrive after the work is done: after the last item of a loop, or after the
        # module has returned its result. The task then reports what it did, and not the cancel.
        if self._pipeline is not None:
            came_in_time = self._pipeline.reporter.cancel_remaining()
            if not came_in_time:
                return self._pipeline.reporter.finish()
            if self._pipeline.changed:  # the cancel has only stopped the steps after the change
                self.report.record_change()
        if isinstance(stop.result, ApplyResult):
            message = stop.result.message or "finished before the cancel"
            self.report.needs_restart = stop.result.needs_restart
            status: Status = "changed" if stop.result.changed else "ok"
            return self.report.finished(status, message=message, facts=stop.result.message_facts)

        # The task's own timeout is a failure. The timeout of an enclosing scope is a cancel.
        by_timeout = stop.request.by == "timeout"
        if by_timeout and stop.request.path == self._scope_path:
            return self._timed_out(stop)
        from preflight.run.task.cancel_message import cancel_message  # few runs need it

        return self.report.finished(
            "cancelled",
            reason=Reason.TIMEOUT if by_timeout else Reason.CANCELLED,
            message=cancel_message(stop, self.report),
        )

    def _timed_out(self, stop: Stopped) -> Status:
        description = f"exceeded its timeout of {self._spec.timeout:g} s"
        if stop.outcome == "lost":
            description += ", and may still be running: its end could not be confirmed"
        return self._failed(PreflightError(Reason.TIMEOUT, description + stop.detail))

    def _refused(self, refusal: ReviewError) -> Status:
        self._skip_remaining_items(refusal.reason)
        return self.report.refused(refusal)

    def _failed(self, error: PreflightError) -> Status:
        _log.debug("%s failed", self._scope_path, exc_info=error)
        self.failure = error
        report = self.report
        if error.reason is Reason.UNKNOWN_VALUE:  # a dry run cannot tell what the task would do
            report.unapplied = {CHANGES_ANYTHING}
        if isinstance(error, VerificationError):
            report.changes = error.changes
        self._skip_remaining_items(error.reason)

        # In a dry run, a failure may only mean that the task waits for an earlier change. But no
        # change on the target can resolve a failure on the controller.
        may_resolve_it = () if report.is_caused_by_controller(error) else self._setup.unapplied
        status, shown = classify_failure(
            error,
            self._spec,
            unapplied=may_resolve_it,
            awaits_results=self._setup.review.awaits_results,
        )
        return report.finished(
            status,
            reason=shown.reason,
            error=report.describe(shown),
            error_parts=shown.parts,
            error_so_far=report.error_so_far(shown),
        )

    def _skip_remaining_items(self, reason: Reason) -> None:
        if self._pipeline is not None:
            self._pipeline.reporter.skip_remaining(reason)

    # Before the task runs, or instead of running it. These methods do not start or end the task.

    def will_start(self) -> bool:
        """Return whether the task's conditions hold and can be evaluated."""
        try:
            return self._is_enabled()
        except PreflightError:
            return False

    def is_switched_off(self) -> bool:
        """Return whether the conditions are known to be false, in a loop for every item."""
        items = self._inputs.items
        try:
            has_enabled_item = self._is_enabled() and any(map(items.is_enabled, items.indexes))
        except PreflightError:
            return False
        return not has_enabled_item

    async def limit_to_due_items(self) -> bool:
        """Limit a handler without a trigger to the loop items that are due from an earlier run.

        Returns whether there are such items. If there are none, the loop stays whole.
        """
        context, items = self._context, self._inputs.items
        if context.state is None or context.digests is None or not items.is_loop:
            return False
        due_digests = await context.state.due_items(context.target.name, self._spec.key)
        due = due_indexes(self._inputs, context.digests, due_digests)
        if due:
            items.not_due = set(items.indexes) - due
        return bool(due)

    def prepare_checks(self, cancel_scope: CancelScope) -> Iterator[PreparedCheck]:
        """Yield the check of each item that will run, for prefetching.

        Raises :class:`PreflightError` if the task cannot be rendered or cannot run here.
        """
        if not self._is_enabled():
            return
        setup, items = self._setup, self._inputs.items
        module = setup.module()
        ctx = setup.task_context(cancel_scope)
        for index in filter(items.is_enabled, items.indexes):
            args, item_ctx = items.args(index), setup.item_context(ctx, index)
            yield PreparedCheck(module=module, args=args, ctx=item_ctx, is_ahead=True)

    async def missing_paths(self, paths: Collection[str]) -> list[str]:
        """Return the ``paths`` that the task's account does not find on the target."""
        touches = [touch for path in paths for touch in on_path("writes", path)]  # no content
        with suppress(Stopped):  # the target's tasks report the cancel
            async with self._context.control.scope(self._scope_path) as cancel_scope:
                ctx = self._setup.task_context(cancel_scope)
                found = await self._inputs.list_paths(touches, ctx)
                return [path for path in paths if path not in found]
        return []

    # After the task has ended

    @property
    def has_started(self) -> bool:
        """Whether the task got as far as its check."""
        return self._pipeline is not None

    @property
    def has_reached_apply(self) -> bool:
        """Whether its check passed an item on to the apply. The task may still end ``ok``."""
        return self._pipeline is not None and bool(self._pipeline.to_apply)

    @property
    def had_outdated_check(self) -> bool:
        """Whether an apply has found its path changed since the check."""
        return self._pipeline is not None and bool(self._pipeline.outdated)

    @property
    def is_empty_loop(self) -> bool:
        return self._inputs.items.is_loop and self.has_started and not self._inputs.items.indexes

    def has_item(self, index: int, identity: str) -> bool:
        """Return whether the finished loop had an earlier run's item at the same index."""
        if index >= len(self._item_statuses):
            return False
        label = self._context.mask(self._inputs.items.loop.label(index))
        return identity == item_identity(label, self.report.basis)

    def result(self, status: Status, *, changed_earlier: Collection[int] = ()) -> Result:
        """Return the value that the finished task registers."""
        after_pending = bool(self._setup.unapplied or self.report.unapplied)
        return self._setup.results.build(
            status,
            self._item_statuses,
            after_pending=after_pending,
            changed_earlier=changed_earlier,
        )

    @property
    def _item_statuses(self) -> Sequence[str]:
        """The status of each loop item. It is empty without a loop, and before the check."""
        return () if self._pipeline is None else self._pipeline.reporter.statuses

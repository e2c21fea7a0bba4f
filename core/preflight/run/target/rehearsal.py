"""Before a reviewed apply changes a target, find out whether the review still holds.

A *review* is a check whose changes an operator has approved. For each approved task it has a
*fingerprint*: hashes of the task's inputs, and of what its check found. By the time of the apply,
the playbook, its files or the machine may have changed, so a task could do what nobody approved.

The obvious way is to compare each task just before it runs. But a difference in the fifth task
then shows only after four have made their changes, which leaves the machine half changed. So the
apply begins with a *rehearsal*, which repeats the whole check without reporting its tasks:

1. Look for approved tasks that are no longer in the plan. Later tasks may depend on them.
2. Check each task as the review did, in a dry run. The base class has the loop: for each task, it
   calls ``_review`` for an object that collects the findings, and then ``_perform``.
3. Compare the findings with the fingerprint (``review/comparing.py``). A task that the review did
   not show differs if it has work now. One that was shown but not approved will not be applied.
4. Return the differences, at most one for each task. If there is any, the caller refuses the target
   untouched. Otherwise the apply is held to what was found here (``review/enforcing.py``).
"""

from __future__ import annotations

from enum import Enum, auto

from msgspec.structs import replace

from preflight.advice import Advice, for_inputs
from preflight.errors import Reason
from preflight.events import Status, Violation
from preflight.plan.planner import TargetPlan
from preflight.plan.review import Fingerprint
from preflight.plan.review_formats import Format
from preflight.project.playbook.model import TaskSpec
from preflight.run.context import TargetContext
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.review.comparing import ComparingReview
from preflight.run.review.differences import Differences
from preflight.run.review.old_formats import OldComparingReview, is_old
from preflight.run.review.old_meanings import NEVER_IS_NEW, changed_meaning
from preflight.run.review.refusal import CHANGED, CHECK_AGAIN, UNSEEN, ReviewError
from preflight.run.review.target_review import TargetReview
from preflight.run.target.silent_pass import SilentPass
from preflight.run.task.task_run import TaskRun
from preflight.templating.results import Result

_ONLY_KNOWN_HERE = f"it is still pending from an earlier run{Advice.REVIEW_HERE}"
_WITHOUT_SPECIFIC_ADVICE = f"{CHANGED}: {CHECK_AGAIN}", f"{UNSEEN}: {CHECK_AGAIN}"


class _Trigger(Enum):
    """Why the rehearsal checks a task. This matters only for *handlers*, which have ``on_change``.

    A check passes over a handler unless a change in this run triggers it, or it is still due from
    an earlier run. Only the controller that made the earlier run knows what is due, and the review
    may come from another controller. The review and the rehearsal can therefore disagree both ways.
    """

    THIS_RUN = auto()
    """The task is no handler, or a task that it follows would change."""
    EARLIER_RUN = auto()
    """The handler, or a part of its loop, is due on this controller. The review may lack it."""
    REVIEW = auto()
    """Nothing calls for the handler here, but the review has checked and approved it."""
    NONE = auto()
    """The handler is skipped."""


class Rehearsal(SilentPass):
    """The rehearsal of one target. It records in ``target_review`` what each task may do."""

    def __init__(
        self, plan: TargetPlan, context: TargetContext, target_review: TargetReview
    ) -> None:
        super().__init__(plan, replace(context, dry_run=True))
        assert context.review is not None
        self._saved_review = context.review
        self._target_review = target_review
        self._differences = Differences(plan, context.review)
        self._comparisons: dict[str, ComparingReview] = {}  # from ``_review`` until ``_perform``

    async def differences(self) -> list[Violation]:
        """Return what differs from the review, or only the error if the connection is lost."""
        self._find_missing_tasks()
        await self.run()
        if self._is_cancelled():
            return []  # the tasks report the cancel
        if (lost := self.failure) and lost.reason == Reason.TARGET_UNREACHABLE:
            task, module = lost.task, lost.module
            return [Violation(task=task, module=module, reason=lost.reason, message=lost.error)]
        return self._differences.violations()

    def _is_cancelled(self) -> bool:
        return self.context.control.request_for(self._name) is not None

    # Step 1: approved tasks that are gone

    def _find_missing_tasks(self) -> None:
        plan = self._plan
        selected = {spec.key for spec in plan.tasks} - plan.skipped_by_tag
        accounted_for = selected | plan.left_out_by_retry
        for key in self._saved_review.approved.get(self._name, ()):
            if key in plan.dormant and self._was_approved_before_0_17(key):
                self._differences.add(key, "", NEVER_IS_NEW)
            elif key not in accounted_for:
                missing = f"it was approved, but is no longer there: {CHECK_AGAIN}"
                self._differences.add(key, "", self._differences.upgrade_message(key) or missing)

    def _was_approved_before_0_17(self, key: str) -> bool:
        """Return whether the task may have meant something else then: see ``old_meanings.py``."""
        approval = self.context.approval(key)
        if approval is None:
            return False
        fingerprint = Fingerprint.parse(approval)
        version = fingerprint.version if fingerprint else self._saved_review.version
        return not Format.of(version).meanings

    # Step 2: the hooks that the base class calls for each task, in this order

    def _review(self, context: TargetContext, inputs: TaskInputs) -> ComparingReview:
        spec = inputs.spec
        review_class = OldComparingReview if is_old(context.approval(spec.key)) else ComparingReview
        comparison = review_class(context, inputs, self._target_review)
        self._comparisons[spec.key] = comparison
        if self._was_approved_before_0_17(spec.key) and (message := changed_meaning(inputs)):
            self._differences.add(spec.key, spec.module, message)
        return comparison

    async def _perform(self, task_run: TaskRun, spec: TaskSpec, index: int) -> Status:
        comparison = self._comparisons.pop(spec.key)
        if self.outcomes.skip_reason(spec) is not None:
            self._note_blocked_task(spec)
            return "skipped"
        if spec.key in self._plan.skipped_by_tag or self._is_cancelled():
            return "skipped"

        trigger = await self._find_trigger(task_run, spec, comparison.expected)
        status = await task_run.run(is_triggered=trigger is not _Trigger.NONE)
        if status != "cancelled":
            try:
                comparison.compare()
            except ReviewError as refusal:
                self._note_difference(spec, refusal, trigger)
        return status

    def _result(self, task_run: TaskRun, spec: TaskSpec, status: Status) -> Result:
        return task_run.result(status)  # as in the review's check, which knew of no retry

    async def _find_trigger(
        self, task_run: TaskRun, spec: TaskSpec, expected: Fingerprint | None
    ) -> _Trigger:
        """Return why the task is checked. If only some loop items are due, limit it to those."""
        if spec.key in self.outcomes.due:
            return _Trigger.EARLIER_RUN
        if not self.outcomes.is_untriggered(spec):
            return _Trigger.THIS_RUN
        # The outcomes lack the change of a task that cannot be checked yet.
        may_be_triggered = self._target_review.pending.would_change.intersection(spec.on_change)
        if may_be_triggered and self.context.was_reviewed(spec.key):
            return _Trigger.THIS_RUN
        if await task_run.limit_to_due_items():
            return _Trigger.EARLIER_RUN
        if expected is not None and not expected.unchecked:
            return _Trigger.REVIEW
        return _Trigger.NONE

    # Step 3: tell the operator why a task differs

    def _note_blocked_task(self, spec: TaskSpec) -> None:
        """An approved task cannot be compared if a failed check blocks it, so report that check."""
        failure = self.failure
        if failure and self.context.approval(spec.key) is not None:
            message = f"its check now fails ({failure.error}): {CHECK_AGAIN}"
            self._differences.add(failure.task, failure.module, message)

    def _note_difference(self, spec: TaskSpec, refusal: ReviewError, trigger: _Trigger) -> None:
        message = for_inputs(refusal.message, spec.builtin_inputs)
        if message.endswith(_WITHOUT_SPECIFIC_ADVICE):  # any other advice holds after an upgrade
            message = self._differences.upgrade_message(spec.key) or message

        # Some work is known only to this controller. Another review from elsewhere would miss it
        # again, so the message must ask for a review here.
        was_reviewed = self.context.was_reviewed(spec.key)
        is_due_but_unseen = trigger is _Trigger.EARLIER_RUN and not was_reviewed
        if self._looks_done_elsewhere(spec) or is_due_but_unseen:
            message = f"{message}; {_ONLY_KNOWN_HERE}" if was_reviewed else _ONLY_KNOWN_HERE
        elif self._differences.has_any_of([*spec.on_change, *spec.reads]):
            return  # it only follows from a task whose difference is already reported
        self._differences.add(spec.key, spec.module, message)

    def _looks_done_elsewhere(self, spec: TaskSpec) -> bool:
        """Return whether other controllers may take an interrupted task for done.

        They do if the task has left its guard path, such as that of ``creates``. Without a guard
        path, a check on any controller finds the unfinished work.
        """
        guard_path = self.context.module_inputs(spec.module).effects(spec.params).guard_path
        return guard_path is not None and self._half_applied(spec) is not None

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

*Handlers*, the tasks with ``on_change``, need care. A check passes over a handler unless it is
*triggered* by a change in this run, or still *due* from an earlier run. Only the controller that
made that run knows what is due, and the review may come from another one. So:

- A handler whose check was approved is checked again, even if nothing calls for it here.
- A handler that is due here, but was not shown, is a difference if it has work. Only a review on
  this controller can show it, so the message asks for one.
"""

from __future__ import annotations

from msgspec.structs import replace

from preflight import __version__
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
from preflight.run.review.old_formats import OldComparingReview, is_old
from preflight.run.review.old_meanings import NEVER_IS_NEW, changed_meaning
from preflight.run.review.refusal import CHANGED, CHECK_AGAIN, UNSEEN, ReviewError
from preflight.run.review.target_review import TargetReview
from preflight.run.target.silent_pass import SilentPass
from preflight.run.task.task_run import TaskRun
from preflight.templating.results import Result

_ONLY_KNOWN_HERE = f"it is still pending from an earlier run{Advice.REVIEW_HERE}"
_PLAIN_DIFFERENCES = f"{CHANGED}: {CHECK_AGAIN}", f"{UNSEEN}: {CHECK_AGAIN}"


class Rehearsal(SilentPass):
    """The rehearsal of one target. It records in ``review`` what each task may do."""

    def __init__(self, plan: TargetPlan, context: TargetContext, review: TargetReview) -> None:
        super().__init__(plan, replace(context, dry_run=True))
        self._target_review = review
        self._reviews: dict[str, ComparingReview] = {}
        self._violations: dict[str, Violation] = {}

    async def differences(self) -> list[Violation]:
        """Return what differs from the review, or only the error if the connection is lost."""
        self._refuse_missing_tasks()
        await self.run()
        if self._is_cancelled():
            return []  # the tasks report the cancel
        if (lost := self.failure) and lost.reason == Reason.TARGET_UNREACHABLE:
            task, module = lost.task, lost.module
            return [Violation(task=task, module=module, reason=lost.reason, message=lost.error)]
        return list(self._violations.values())

    def _is_cancelled(self) -> bool:
        return self.context.control.request_for(self._name) is not None

    def _refuse_missing_tasks(self) -> None:
        plan, review = self._plan, self.context.review
        assert review is not None
        known = {spec.key for spec in plan.tasks} - plan.skipped_by_tag
        known |= plan.left_out_by_retry
        for key in review.approved.get(plan.host.name, ()):
            if key in plan.dormant and self._has_old_meaning(key):
                self._refuse(key, "", NEVER_IS_NEW)
            elif key not in known:
                missing = f"it was approved, but is no longer there: {CHECK_AGAIN}"
                self._refuse(key, "", self._upgrade_refusal(key) or missing)

    def _upgrade_refusal(self, key: str) -> str:
        """Return the message for a step of a built-in action that another release has reviewed.

        Its scripts and steps come with the release, so their names would mean nothing to the user.
        """
        review = self.context.review
        if review is None or review.release == __version__:
            return ""
        actions = filter(None, (spec.builtin_action for spec in self._plan.tasks))
        if not any(key.startswith(f"{action.key}/") for action in actions):
            return ""
        release = f"release {review.release}" if review.release else "an earlier release"
        return (
            f"it was reviewed with {release} of preflight, and an upgrade can change a built-in "
            f"action: {CHECK_AGAIN}"
        )

    def _review(self, context: TargetContext, inputs: TaskInputs) -> ComparingReview:
        key = inputs.spec.key
        comparing = OldComparingReview if is_old(context.approval(key)) else ComparingReview
        self._reviews[key] = comparing(context, inputs, self._target_review)
        if self._has_old_meaning(key) and (refusal := changed_meaning(inputs)):
            self._refuse(key, inputs.spec.module, refusal)
        return self._reviews[key]

    def _has_old_meaning(self, key: str) -> bool:
        """Return whether a release before 0.17.0 has approved the task."""
        if (approval := self.context.approval(key)) is None or self.context.review is None:
            return False
        expected = Fingerprint.parse(approval)
        return not Format.of(expected.version if expected else self.context.review.version).meanings

    async def _perform(self, task_run: TaskRun, spec: TaskSpec, index: int) -> Status:
        review = self._reviews.pop(spec.key)
        if self.outcomes.skip_reason(spec) is not None:
            # An approved task cannot be compared if a failed check blocks it. Name that check.
            if (failure := self.failure) and self.context.approval(spec.key) is not None:
                problem = f"its check now fails ({failure.error}): {CHECK_AGAIN}"
                self._refuse(failure.task, failure.module, problem)
        elif spec.key not in self._plan.skipped_by_tag and not self._is_cancelled():
            return await self._check_and_compare(spec, task_run, review)
        return "skipped"

    def _result(self, task_run: TaskRun, spec: TaskSpec, status: Status) -> Result:
        return task_run.result(status)  # as in the review's check, which knew of no retry

    async def _check_and_compare(
        self, spec: TaskSpec, task_run: TaskRun, review: ComparingReview
    ) -> Status:
        was_seen, expected = self.context.was_reviewed(spec.key), review.expected
        is_triggered = not self.outcomes.is_untriggered(spec)
        if was_seen and self._target_review.pending.would_change.intersection(spec.on_change):
            is_triggered = True  # perhaps by a task that cannot be checked yet
        is_due = spec.key in self.outcomes.due
        if not is_triggered:
            is_due = await task_run.limit_to_due_items()
        # The review may have checked a handler that was due on another controller.
        was_checked = expected is not None and not expected.unchecked
        status = await task_run.run(is_triggered=is_triggered or is_due or was_checked)
        if status == "cancelled":
            return status
        try:
            review.compare()
        except ReviewError as refusal:
            message = for_inputs(refusal.message, spec.builtin_inputs)
            if message.endswith(_PLAIN_DIFFERENCES):
                message = self._upgrade_refusal(spec.key) or message  # other advice still holds
            # An interrupted task may have left its guard path, such as that of ``creates``, so
            # other controllers take it for done. Without one, any check finds the unfinished work.
            guard = self.context.module_inputs(spec.module).effects(spec.params).guard_path
            is_unfinished = self._half_applied(spec) is not None and guard is not None
            if is_unfinished or (is_due and not was_seen):
                message = f"{message}; {_ONLY_KNOWN_HERE}" if was_seen else _ONLY_KNOWN_HERE
            elif self._violations.keys() & {*spec.on_change, *spec.reads}:
                return status  # a consequence, whose cause is already named
            self._refuse(spec.key, spec.module, message)
        return status

    def _refuse(self, key: str, module: str, message: str) -> None:
        """Note a task's first difference. A target that the review did not reach gets only one."""
        if (review := self.context.review) and self._plan.host.name in review.unreachable:
            if self._violations:
                return
            message = f"the target was unreachable during the review: {CHECK_AGAIN}"
        violation = Violation(
            task=key, module=module, reason=Reason.NOT_AS_REVIEWED, message=message
        )
        self._violations.setdefault(key, violation)

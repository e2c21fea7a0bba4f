"""Compare a task of the rehearsal with its fingerprint, by recording it as the review did.

A reviewed apply begins with a *rehearsal*, a silent repetition of the reviewed dry run. The
*fingerprint* that the review saved for a task is called ``expected`` here. If
:meth:`ComparingReview.compare` raises for any task, the target is refused before anything changes.
Otherwise ``_allow`` stores what the task may do, and ``enforcing.py`` holds the real task to that.

A task *waits* if earlier tasks can alter what its check finds. It *builds* on earlier tasks if its
diff assumes their changes to the same file. The package's docstring describes the whole process.

**The guarantee: a task may change only what the operator approved.** A task gets that permission
only through ``_allow``. ``_compare_with`` calls ``_allow`` last, after three tests: of the inputs,
of the findings, and of the folders that the task deletes from. Removing a ``raise`` there, or
widening ``is_harmless``, weakens the guarantee.

For example, the review approved a task that changes a file from A to B. In the rehearsal:

- The file holds A. The findings match, so the task is allowed.
- The file holds C. The findings differ, so the target is refused.
- The file holds B. The findings differ, but nothing is left to overwrite. The task is allowed with
  the rehearsal's findings, which contain no change.

The hooks run in this order: ``bind``, ``record_check`` for each item, ``conclude`` (which calls
``_complete``), and ``compare``. The inherited attributes are explained in ``recording.py``.
"""

from __future__ import annotations

from msgspec.structs import replace

from preflight.interfaces.module import CheckResult, TaskContext
from preflight.plan.review import Fingerprint
from preflight.plan.review_formats import CURRENT
from preflight.run.context import TargetContext
from preflight.run.inputs.state_digests import registered_items
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.review.bound_inputs import require_same_inputs
from preflight.run.review.hashing import changed_parts, clues_to, value_digest
from preflight.run.review.recording import RecordingReview
from preflight.run.review.refusal import CHANGED, UNSEEN, ReviewError, difference, not_as_reviewed
from preflight.run.review.target_review import Rehearsed, TargetReview

_PARTLY_DONE = f"{CHANGED}, and needs only some of the approved changes now"
_INTERRUPTED = f"{CHANGED}, perhaps only because an apply stopped in the middle of this task"


class ComparingReview(RecordingReview):
    """One task in the rehearsal. ``expected`` is ``None`` if the review did not approve it."""

    def __init__(self, context: TargetContext, inputs: TaskInputs, target: TargetReview) -> None:
        self.expected = expected = Fingerprint.parse(context.approval(inputs.spec.key) or "")
        super().__init__(context, inputs, target.pending, expected.format if expected else CURRENT)
        self._target = target  # shared by the target's tasks, and later read by ``enforcing.py``
        self.may_run_after_all |= expected is not None
        self._was_interrupted = False

    async def bind(self, ctx: TaskContext) -> None:
        self._was_interrupted = ctx.after_failure
        if self.expected is not None:
            await super().bind(ctx)
            if self._inputs.check_runs_code:
                require_same_inputs(self.expected, self._bound, self._context)

    def compare(self) -> None:
        """Raise :class:`ReviewError` unless the finished task agrees with the review."""
        findings, expected, spec = self._findings, self.expected, self._inputs.spec
        was_seen = self._context.was_reviewed(spec.key)
        if isinstance(findings.failure, ReviewError):
            raise findings.failure
        if expected is not None:
            try:
                self._compare_with(expected)
            except ReviewError:
                # A task that has become unnecessary is no obstacle, but loses its approval:
                # ``_allow`` was not reached. The error stands if the task may still have work.
                may_get_work = self._waits_for or self._forecast.builds_on
                if findings.changing or findings.has_failed or may_get_work:
                    raise
                if not spec.reads:
                    require_same_inputs(expected, self._bound, self._context)
        # A task that the review did not have must not need a change.
        elif not was_seen and self._forecast.changing:
            raise difference(findings.changed_names(), UNSEEN, findings.effects)
        elif not was_seen and self._waits_for and not (spec.read_only or spec.tolerates_failure):
            self._refuse_failed_check()

    async def _complete(self, ctx: TaskContext) -> None:
        """List the same paths as the review, even if more can be checked now.

        This only collects the findings that ``_compare_with`` judges. It goes by ``expected.waits``
        and ``expected.unchecked``, since the digests can match only if they cover the same paths.
        """
        findings, expected = self._findings, self.expected
        if expected is None or not self._binds.consequences:  # older formats listed no such paths
            return

        # If the approved change is already made, its handlers may still be pending. This goes by
        # the forecast, because an earlier task may give the task work again.
        may_change_in_its_turn = self._forecast.changing or findings.has_failed
        is_found_done = bool(findings.checked) and not may_change_in_its_turn
        # Whoever made an earlier change may also have needed an "only if needed" task.
        was_due_to_change = expected.showed_change or self._target.was_begun
        if was_due_to_change and is_found_done:
            self._target.was_begun = True
            await self._report_done(expected)

        # Where no diff shows what the task will do, bind its text and the stamps of its paths.
        if expected.waits or expected.unchecked or findings.has_failed or self._bound is None:
            links = self._pending.links if self._binds.indirect_names else {}
            await self._bind_as_written(ctx)
            await findings.list_uncertain(ctx, expected.unchecked, links, waits=expected.waits)
            if self._binds.indirect_names:
                await self._list_unnamed_deletions(ctx)
        await findings.list_losses(ctx, expected.unchecked)
        if expected.waits:
            self._target.waiting[self._inputs.spec.key] = findings, ctx.become

    async def _report_done(self, expected: Fingerprint) -> None:
        """Tell the state that an approved change is made, since its handlers may not have run."""
        context, key = self._context, self._inputs.spec.key
        if context.state and key in context.state.tracked_tasks:
            items = registered_items(self._inputs, context.digests, expected.changing)
            await context.state.found_done(context.host.name, key, items)

    def _compare_with(self, expected: Fingerprint) -> None:
        """Raise :class:`ReviewError` unless the task matches its fingerprint, and else allow it."""
        inputs, findings = self._inputs, self._findings
        approved_without_diff = expected.unchecked  # the items that the review could not check

        # Test 1: the inputs on the controller are as reviewed. No task is exempt from this.
        if self._bound is None and not approved_without_diff:
            self._refuse_failed_check()
        key = require_same_inputs(expected, self._bound, self._context)
        if self._as_written:
            self._as_written.require_same_config(expected, key)

        # Test 2: the findings are as reviewed, unless the task is harmless. Each item that the
        # review could check must have been checked now.
        covers_reviewed_items = findings.unchecked <= approved_without_diff
        if not covers_reviewed_items:
            self._refuse_failed_check()
        # If its work is done, as after an interrupted apply, it has nothing to overwrite. This goes
        # by the target as it is now, and counts every file that the task may delete or reach.
        may_touch_files = findings.deleted or findings.behind_links
        finds_work_now = findings.changing or findings.has_failed or may_touch_files
        has_nothing_to_do = findings.has_any_result and not finds_work_now
        # A task that reads results is never exempt, since they may differ in the real run.
        is_harmless = (has_nothing_to_do or inputs.module.only_waits) and not inputs.spec.reads
        if not is_harmless and not (
            covers_reviewed_items and self._finds_the_expected(expected, key)
        ):
            raise self._describe_difference(expected, key)

        # Test 3: a folder from which a later result picks files to delete has the same names in it.
        if findings.prunable and findings.prunable_digest(key) != expected.prunable:
            if not self._target.is_resumed:
                names = changed_parts(key, findings.parts, expected.target_clues)
                raise difference(names or ["the folder that it deletes from"], CHANGED)
            findings.prunable.clear()  # finished tasks may have added to it; the diff still holds

        # The task agrees with the review. Keep its check for the real task only if the module calls
        # the check reusable, and earlier tasks cannot alter what it found.
        check = self._last_result.check
        follows_others = expected.waits or expected.builds
        is_independent = not follows_others and findings.effects.reach == "declared"
        is_lasting = is_independent and check and check.needs_change and check.reusable
        if check and not inputs.effects(inputs.spec.params).only_adds:
            check = replace(check, state=None)  # its change begins with an inspection
        self._allow(approved_without_diff, check if is_lasting else None)

    def _describe_difference(self, expected: Fingerprint, key: bytes) -> ReviewError:
        """Return the refusal for findings that differ. The clues tell which inputs or files do."""
        findings = self._findings
        names = changed_parts(key, self._input_parts(), expected.input_clues)
        problem = _INTERRUPTED if self._was_interrupted and not names else CHANGED
        if not names:
            names = changed_parts(key, findings.parts, expected.target_clues)
        if names:
            return difference(names, problem, findings.effects, or_source=True)

        # No single part is known to differ, so list everything that the task changes.
        names = findings.declared_paths() or findings.changed_names()
        has_fewer_parts = 0 < len(clues_to(key, findings.parts)) < len(expected.target_clues)
        if has_fewer_parts:
            return difference(names, _PARTLY_DONE, findings.effects)
        return difference(names, problem, findings.effects, or_source=True)

    def _finds_the_expected(self, expected: Fingerprint, key: bytes) -> bool:
        """Return whether the findings match the review, or differ only because of finished tasks.

        In a retry, the tasks that this task has waited for or built on may have run already.
        """
        if self._findings.matches(expected.diff, key, expected.unchecked):
            return True
        follows_others = expected.waits or expected.builds
        return follows_others and self._target.finished_tasks_explain(self._findings)

    def _allow(self, unchecked: set[int], check: CheckResult | None = None) -> None:
        """Store what the rehearsal has found, which is all that the real task may do."""
        items = self._inputs.items.known_args().values()
        self._target.rehearsed[self._inputs.spec.key] = Rehearsed(
            params=set(map(value_digest, items)),
            changes={touch for args in items for touch in self._inputs.effects(args).changes},
            bound=self._as_written or self._bound,
            findings=self._findings,
            unchecked=unchecked,
            waits_for=self._waits_for,
            check=check,
        )

    def _refuse_failed_check(self) -> None:
        """Raise :class:`ReviewError` if the task's check has failed."""
        if (failure := self._findings.failure) is not None:
            raise not_as_reviewed(f"its check now fails ({failure.message})")

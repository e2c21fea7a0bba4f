"""Apply a review that an older release has saved, in format 1 to 4.

A review stores an *approval* for each task: digests of what the operator saw. Before the apply, the
rehearsal checks each task again, and must compute those digests as the old release did:

- Formats 2 to 4 store a fingerprint of the task's inputs and its diff.
- Format 1 stores one digest of the masked params and diffs of the items that need a change. It is
  empty if the check failed.

An item whose check had failed is *unchecked*: the review has no diff to compare it with.
"""

from __future__ import annotations

from preflight.events.plain_change import PlainChange
from preflight.interfaces.module import ItemResult
from preflight.plan.review import Fingerprint
from preflight.plan.review_formats import Format
from preflight.run.context import TargetContext
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.review.bound_inputs import require_same_inputs
from preflight.run.review.comparing import ComparingReview
from preflight.run.review.hashing import bytes_digest, value_digest
from preflight.run.review.refusal import CHANGED, ReviewError, difference
from preflight.run.review.target_review import TargetReview
from preflight.run.state.digests import canonical_json


class OldComparingReview(ComparingReview):
    """The rehearsal of one task whose approval :func:`is_old`."""

    def __init__(self, context: TargetContext, inputs: TaskInputs, target: TargetReview) -> None:
        super().__init__(context, inputs, target)
        self._format_1_digests: dict[int, str] = {}  # each changing item's digest, by its index

    def record_check(self, result: ItemResult) -> ItemResult:
        if result.needs_change:
            self._format_1_digests[result.index] = self._format_1_item_digest(result)
        return super().record_check(result)

    def compare(self) -> None:
        """Raise if the task would make a change other than the approved one."""
        findings = self._findings
        if isinstance(findings.failure, ReviewError):
            raise findings.failure
        approval = self._context.approval(self._inputs.spec.key)
        unchecked: set[int] = set()
        if expected := self.expected:
            unchecked = expected.unchecked
            matches = self._matches_fingerprint(expected)
        elif self._is_unchecked_in_format_1(approval):
            unchecked = set(self._inputs.items.known_args())
            matches = True
        else:
            matches = approval == self._format_1_task_digest()
        if findings.changing and not matches:
            raise difference(findings.changed_names(), CHANGED)
        self._allow(unchecked)

    def _matches_fingerprint(self, expected: Fingerprint) -> bool:
        """Return whether the diff is as approved. Raises if the inputs are not."""
        findings = self._findings
        may_change = findings.changing or (self._bound and findings.has_failed)
        if not may_change:
            return True
        key = require_same_inputs(expected, self._bound, self._context)
        return findings.matches(expected.diff, key, expected.unchecked)

    def _is_unchecked_in_format_1(self, approval: str | None) -> bool:
        review = self._context.review
        saved = Format.of(review.version) if review else self._binds
        is_format_1 = not saved.inputs
        return is_format_1 and not approval and not self._inputs.spec.reads

    def _format_1_task_digest(self) -> str | None:
        if self._inputs.items.is_loop:
            return value_digest([sorted(self._format_1_digests.items())])
        return self._format_1_digests.get(0)

    def _format_1_item_digest(self, result: ItemResult) -> str:
        args = self._inputs.items.args(result.index)
        params = self._digest(args) if self._inputs.items.is_loop else args
        old_wording = result.check.as_reviewed if result.check else None
        changes, message = old_wording or (result.changes, result.message)
        return self._digest(params, [*map(PlainChange.of, changes)], message)

    def _digest(self, *values: object) -> str:
        mask = self._context.run.mask_secrets or self._context.mask
        return bytes_digest(mask(canonical_json(values).decode()).encode())


def is_old(approval: str | None) -> bool:
    """Return whether an approval predates format 5, or has no fingerprint."""
    expected = Fingerprint.parse(approval or "")
    return approval is not None and (expected is None or not expected.format.consequences)

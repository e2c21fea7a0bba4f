"""Compare the inspection right before a change with the check that the review has allowed.

A change may have become smaller since then, but it must not contain anything new. The exceptions
are this run's own work: see :meth:`ChangeGate.authorize`.
"""

from __future__ import annotations

from collections.abc import Mapping

from preflight.events import Change
from preflight.interfaces.module import CheckResult
from preflight.run.review.hashing import value_digest
from preflight.run.review.refusal import CHANGED, DELETED, UNSEEN, difference
from preflight.run.review.target_review import TargetReview

Summary = dict[tuple[str, str], str]
"""Maps the path and new value of each change to its old value. Values are hashed."""


class ChangeGate:
    """The changes that one task is allowed, by item."""

    def __init__(self, target: TargetReview) -> None:
        self._target = target
        self._allowed: dict[int, Summary] = {}
        self._after_other_items: set[int] = set()
        self.losses: dict[str, str] = {}  # the stamps of what may be deleted or replaced, by path
        self.collateral: set[str] = set()  # what the review showed as removed along the way

    def record(self, index: int, check: CheckResult | None, *, provisional: bool) -> None:
        """Record the first check of an item, or ``None`` if it failed."""
        if check is not None and check.needs_change:
            self._allowed[index] = summarize(check)
        # An edit needs no such trust, because the content that it must find is known.
        is_edit = check is not None and check.forecast and check.forecast.found
        if provisional and not is_edit:
            self._after_other_items.add(index)

    def authorize(
        self,
        index: int,
        check: CheckResult,
        losses: Mapping[str, str],
        *,
        after_failure: bool,
        runs_programs: bool,
    ) -> None:
        """Raise :class:`ReviewError` unless the item may make the changes in ``check``.

        A diff that was not in the first check counts as this run's own work in three cases:

        - The item follows one that overlaps it, and is no edit. Its diff could not be foreseen, so
          any is accepted, even if someone else has just caused it.
        - It is an edit, and finds exactly the content that this run left.
        - After a failed attempt, an allowed change starts from another value, if the module
          ``runs_programs`` or has made a part of the change.
        """
        for name in check.collateral:
            if name not in self.collateral and name not in self._target.created:
                raise difference([name], DELETED)
        found = summarize(check)
        if index in self._after_other_items or self._target.finds_own_content(check.forecast):
            self._after_other_items.discard(index)  # a further attempt must find the same
            self._allowed[index] = found
            self.losses.update(losses)
        allowed = self._allowed.get(index, {})
        done = {path for path, _ in allowed} - {path for path, _ in found}
        subjects = {change.path: change.subject for change in _bound_changes(check)}
        for (path, after), _ in sorted(found.items() - allowed.items()):
            # A failed attempt may leave a service failed, or a new file without its owner.
            may_be_own_work = runs_programs or subjects[path] in done
            if not (after_failure and may_be_own_work and (path, after) in allowed):
                raise difference([path], UNSEEN)
        for path, stamp in losses.items():
            if self.losses.get(path) != stamp:
                raise difference([path], CHANGED)
        if check.forecast is not None:
            self._target.record_write(check.forecast)
        changes = [*check.changes, *check.implied]
        self._target.created.update(change.path for change in changes if change.before is None)


def _bound_changes(check: CheckResult) -> list[Change]:
    if check.essential is not None:
        return check.essential
    if check.cannot_predict:  # the review has approved that it runs, whatever its message
        return check.changes
    return check.changes or [Change(path="", after=check.message)]


def summarize(check: CheckResult) -> Summary:
    return {
        (change.path, value_digest(change.after)): value_digest(change.before)
        for change in _bound_changes(check)
    }

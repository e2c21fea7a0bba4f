"""Report each item of a ``for_each`` task, and combine their statuses into that of the task.

The task has the first status in ``_PRECEDENCE`` that any item has, except that an unapproved
item skips it unless another item failed. The status may hide an item that is not up to date, so
the task then has that item's ``reason``, even if it is ``ok`` or ``changed``.
"""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from typing import Literal

from preflight.errors import ErrorParts, PreflightError, Reason
from preflight.events import (
    NO_FACTS,
    Change,
    ItemFinished,
    MessageFacts,
    Status,
    TaskProgress,
    status_word,
)
from preflight.interfaces.effects import CHANGES_ANYTHING
from preflight.interfaces.module import ItemResult, TaskContext, VerificationError
from preflight.project.playbook.model import TaskSpec
from preflight.run.inputs.task_items import TaskItems
from preflight.run.review.refusal import ReviewError
from preflight.run.task.dry_run import WaitingError, classify_failure, touches_of
from preflight.run.task.task_report import TaskReport
from preflight.text import escape_controls

_MAX_PLANNED_CHARS = 8 * 1024 * 1024  # limit on the diffs kept between check and apply
_PROGRESS_S = 0.1  # minimum interval between progress events
_UNFINISHED = ("waiting", "queued")
_PRECEDENCE: tuple[Status, ...] = ("failed", "cancelled", "changed", "ignored", "ok")


class LoopReporter:
    """An :class:`ItemReporter` that emits ``item_finished``. A failed item stops no other."""

    def __init__(
        self, spec: TaskSpec, items: TaskItems, ctx: TaskContext, report: TaskReport
    ) -> None:
        self._spec = spec
        self._items = items
        self._ctx = ctx
        self._report = report
        self.statuses: list[Status | Literal["waiting", "queued"]] = []
        self._has_started = False
        self._planned: dict[int, list[Change]] = {}
        self._planned_chars = 0
        self._needs_restart: dict[int, bool | None] = {}
        self._first_failure: tuple[int, PreflightError] | None = None
        self._first_refusal: tuple[int, ReviewError] | None = None
        self._waiting_for_changes: set[int] = set()  # ignored items that have not failed
        self._cannot_tell = False
        self._reason_if_all_skipped = Reason.WHEN_FALSE
        self._has_failed = False
        self._last_progress = 0.0
        self._finished_count = 0
        self._reported_count = -1

    def start(self) -> None:
        self.statuses = ["waiting" for _ in self._items.indexes]
        self._has_started = True
        with suppress(PreflightError):  # reported when the item runs
            self._report.set_params(self._items.first_args())
        self._report.started("check")

    def disabled(self, index: int) -> None:
        reason = Reason.NOTHING_CHANGED if index in self._items.not_due else Reason.WHEN_FALSE
        self._finish_item(index, "skipped", reason=reason)

    def checked(self, result: ItemResult) -> None:
        self._record_upload(result)
        index, changes = result.index, self._visible_changes(result)
        self._needs_restart[index] = result.needs_restart
        message, facts = result.message, result.message_facts
        if result.failure is not None:
            self._fail(index, result.failure, provisional=result.provisional)
        elif result.needs_change:
            self._report.unapplied |= touches_of(changes)
            message = self._report.predicted_change(result, message)
            self._finish_item(index, "changed", message=message, facts=facts, changes=changes)
        elif result.cannot_tell:
            self._skip_undecided(result)
        elif result.is_skipped:
            self._skip_inapplicable(result)
        else:
            caveat = "unless an earlier item changes that" if result.provisional else ""
            message = ", ".join(filter(None, [message, caveat]))
            self._finish_item(index, "ok", message=message, facts=facts, changes=changes)
        self._emit_progress_if_time()

    def queued(self, result: ItemResult) -> None:
        self._record_upload(result)
        index, changes = result.index, self._visible_changes(result)
        self._needs_restart[index] = result.needs_restart
        self.statuses[index] = "queued"
        self._planned_chars += sum(len(f"{change.before}{change.after}") for change in changes)
        if changes and self._planned_chars <= _MAX_PLANNED_CHARS:
            self._planned[index] = changes
        self._emit_progress_if_time()

    def applied(self, result: ItemResult) -> None:
        """Report an apply. The result of an item that was checked again carries that check."""
        index, second_check = result.index, result.check
        self._needs_restart[index] = result.needs_restart
        if second_check is not None and not second_check.needs_change:
            self._report.forget_upload(index)
        planned = self._planned.pop(index, [])
        message, facts = result.message, result.message_facts
        if result.failure is not None:
            self._fail(index, result.failure)
        elif result.cannot_tell:
            self._skip_undecided(result)
        elif result.is_skipped and not result.changed:
            self._skip_inapplicable(result)
        elif not result.changed or (second_check is not None and not second_check.needs_change):
            self._finish_item(index, "ok", message=message, facts=facts)
        else:
            self._report.record_change()
            changes = planned if second_check is None else self._visible_changes(result)
            self._finish_item(index, "changed", message=message, facts=facts, changes=changes)
        self._emit_progress_if_time()

    def end_phase(self) -> None:
        self._emit_progress()

    def finish(self) -> Status:
        report, status = self._report, self._status()
        known = [needed for needed in self._needs_restart.values() if needed is not None]
        report.needs_restart = any(known) if known else None
        if self._first_refusal is not None:
            index, refusal = self._first_refusal
            report.refusal_reason = refusal.reason
            if status != "failed":
                message = self._introduce_item(index) + report.describe(refusal)
                return report.finished("skipped", reason=refusal.reason, message=message)
        if self._first_failure is not None:
            index, exc = self._first_failure
            prefix = self._introduce_item(index)
            return report.finished(
                status,
                reason=exc.reason,
                error=prefix + report.describe(exc),
                error_parts=exc.parts and exc.parts.after(prefix),
                error_so_far=report.error_so_far(exc),
            )
        if self._cannot_tell:
            return report.finished(status, reason=Reason.CANNOT_TELL, message=self._summary())
        reason = self._reason_if_all_skipped if status == "skipped" else ""
        return report.finished(status, reason=reason, message=self._summary())

    def skip_remaining(self, reason: Reason) -> None:
        for index, status in enumerate(self.statuses):
            if status == "queued":
                self._finish_item(index, "skipped", reason=reason)

    def cancel_remaining(self) -> bool:
        for index, status in enumerate(self.statuses):
            if status in _UNFINISHED:
                self._finish_item(index, "cancelled", reason=Reason.CANCELLED)
        return not self._has_started or "cancelled" in self.statuses

    def _status(self) -> Status:
        present = set(self.statuses)
        for status in _PRECEDENCE:
            if status in present:
                return status
        return "skipped" if present or self._items.loop.guarded else "ok"

    def _summary(self) -> str:
        """Return the number of items per status, as text."""
        dry_run = self._ctx.dry_run
        counts = Counter(
            "waiting"
            if index in self._waiting_for_changes
            else status_word(status, dry_run=dry_run)
            for index, status in enumerate(self.statuses)
        )
        return ", ".join(f"{count} {status}" for status, count in counts.items()) or "no items"

    def _introduce_item(self, index: int) -> str:
        label = escape_controls(self._items.loop.label(index) or f"at index {index}")
        return f"{self._summary()}; first: item {label}: "

    def _skip_undecided(self, result: ItemResult) -> None:
        self._cannot_tell = True
        reason = Reason.CANNOT_TELL
        self._finish_item(result.index, "skipped", reason=reason, message=result.message)

    def _skip_inapplicable(self, result: ItemResult) -> None:
        self._reason_if_all_skipped = reason = Reason.NOT_APPLICABLE
        self._finish_item(result.index, "skipped", reason=reason, message=result.message)

    def _record_upload(self, result: ItemResult) -> None:
        if result.check is not None and result.check.to_send_bytes:
            self._report.to_send_bytes[result.index] = result.check.to_send_bytes
            self._report.to_update_bytes[result.index] = result.check.to_update_bytes
            self._report.to_save_bytes[result.index] = result.check.to_save_bytes

    def _visible_changes(self, result: ItemResult) -> list[Change]:
        if result.check is None:
            return self._ctx.hide_replaced_secrets(result.changes)
        return self._ctx.visible_changes(result.check)

    def _fail(self, index: int, exc: PreflightError, *, provisional: bool = False) -> None:
        if isinstance(exc, ReviewError) and exc.reason == Reason.NOT_APPROVED:
            self._first_refusal = self._first_refusal or (index, exc)
            self._finish_item(index, "skipped", reason=exc.reason, message=exc.message)
            return
        changes = exc.changes if isinstance(exc, VerificationError) else []
        unapplied = self._ctx.unapplied
        if self._report.is_caused_by_controller(exc):
            unapplied = ()
        elif provisional:
            unapplied = {*unapplied, *self._report.unapplied}
        status, exc = classify_failure(exc, self._spec, unapplied=unapplied)
        if exc.reason is Reason.UNKNOWN_VALUE:
            self._report.unapplied.add(CHANGES_ANYTHING)
        # A difference from the review fails even a task that has ignored other errors.
        if self._first_failure is None or (status == "failed" and not self._has_failed):
            self._first_failure = index, exc
        self._has_failed |= status == "failed"
        so_far = exc.cause.message if isinstance(exc, WaitingError) else None
        if so_far is not None or exc.reason is Reason.UNKNOWN_VALUE:
            self._waiting_for_changes.add(index)
        self._finish_item(
            index,
            status,
            reason=exc.reason,
            error=exc.message,
            error_parts=exc.parts,
            error_so_far=so_far,
            changes=changes,
        )

    def _finish_item(
        self,
        index: int,
        status: Status,
        *,
        reason: str = "",
        message: str = "",
        facts: MessageFacts = NO_FACTS,
        error: str = "",
        error_parts: ErrorParts | None = None,
        error_so_far: str | None = None,
        changes: Sequence[Change] = (),
    ) -> None:
        self.statuses[index] = status
        self._finished_count += 1
        self._report.output.end(str(index))  # output must precede the result
        self._ctx.emit(
            ItemFinished(
                target=self._ctx.target.name,
                task=self._spec.key,
                index=index,
                status=status,
                label=self._items.loop.label(index),
                reason=reason,
                message=self._report.displayed(message),
                message_facts=self._report.displayed_facts(message, facts),
                error=error,
                error_parts=error_parts,
                error_so_far=error_so_far,
                changes=self._report.displayed_changes(changes),
                needs_restart=self._needs_restart.get(index),
                never_started=index in self._report.never_started,
            )
        )

    def _emit_progress_if_time(self) -> None:
        if time.monotonic() - self._last_progress >= _PROGRESS_S:
            self._emit_progress()

    def _emit_progress(self) -> None:
        self._last_progress = time.monotonic()
        done = self._finished_count
        if done != self._reported_count:
            self._reported_count = done
            target, total = self._ctx.target.name, len(self.statuses)
            self._ctx.emit(TaskProgress(target=target, task=self._spec.key, done=done, total=total))

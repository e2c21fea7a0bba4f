"""Turn the results of a task's items into its events. Loops are in ``loop_reporter.py``."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Protocol

from preflight.errors import PreflightError, Reason
from preflight.events import NO_FACTS, Status
from preflight.interfaces.module import ItemResult, TaskContext
from preflight.run.inputs.task_items import TaskItems
from preflight.run.task.dry_run import touches_of
from preflight.run.task.task_report import TaskReport


class ItemReporter(Protocol):
    """Each item is reported as ``disabled``, as ``checked``, or ``queued`` and then ``applied``."""

    @property
    def statuses(self) -> Sequence[str]:
        """The status of each loop item."""
        ...

    def start(self) -> None:
        """Report that the check begins. Raises if the task cannot be rendered."""
        ...

    def disabled(self, index: int) -> None:
        """Report an item whose condition is false."""
        ...

    def checked(self, result: ItemResult) -> None:
        """Report a check that is final: it failed, found no change, or belongs to a dry run."""
        ...

    def queued(self, result: ItemResult) -> None:
        """Note a check that an apply will follow."""
        ...

    def applied(self, result: ItemResult) -> None: ...

    def end_phase(self) -> None:
        """Note the end of the checks or of the applies. Raises a failure that ends the task."""
        ...

    def finish(self) -> Status:
        """Report the task's result."""
        ...

    def skip_remaining(self, reason: Reason) -> None:
        """Skip the queued items, because the task may not make its change."""
        ...

    def cancel_remaining(self) -> bool:
        """Cancel the unfinished items, and return whether the cancel came in time for any."""
        ...


class SingleReporter:
    """Reports a task without a loop. The result of its only item is that of the task."""

    statuses: Sequence[str] = ()

    def __init__(self, items: TaskItems, ctx: TaskContext, report: TaskReport) -> None:
        self._items = items
        self._ctx = ctx
        self._report = report
        self._status: Status = "ok"
        self._reason = ""  # for a skip
        self._message, self._facts = "", NO_FACTS
        self._failure: PreflightError | None = None

    def start(self) -> None:
        self._report.set_params(self._items.first_args())
        self._report.started("check")

    def disabled(self, index: int) -> None:
        raise AssertionError("the condition of a task without a loop is evaluated before it starts")

    def checked(self, result: ItemResult) -> None:
        self._record_check(result)
        if result.needs_change:
            self._status = "changed"
            self._message = self._report.predicted_change(result, result.message or "would change")
            self._report.unapplied |= touches_of(result.changes)
        elif result.cannot_tell:
            self._status, self._reason = "skipped", Reason.CANNOT_TELL
        elif result.is_skipped:
            self._status, self._reason = "skipped", Reason.NOT_APPLICABLE

    def queued(self, result: ItemResult) -> None:
        self._record_check(result)

    def applied(self, result: ItemResult) -> None:
        self._failure = result.failure
        if result.failure is None:
            self._report.needs_restart = result.needs_restart
            self._status = "changed" if result.changed else "ok"
            if result.is_skipped and not result.changed:
                self._status, self._reason = "skipped", Reason.NOT_APPLICABLE
            if result.message:
                self._message, self._facts = result.message, result.message_facts
        if result.check is not None:
            self._report.changes = self._ctx.visible_changes(result.check)
            if not result.check.needs_change:
                self._report.forget_upload(result.index)

    def end_phase(self) -> None:
        if self._failure is not None:
            raise self._failure

    def finish(self) -> Status:
        return self._report.finished(
            self._status, reason=self._reason, message=self._message, facts=self._facts
        )

    def skip_remaining(self, reason: Reason) -> None:
        pass

    def cancel_remaining(self) -> bool:
        return True

    def _record_check(self, result: ItemResult) -> None:
        self._failure = result.failure
        self._message, self._facts = result.message, result.message_facts
        self._report.needs_restart = result.needs_restart
        if result.check is not None:
            self._report.to_send_bytes[result.index] = result.check.to_send_bytes
            self._report.to_update_bytes[result.index] = result.check.to_update_bytes
            self._report.to_save_bytes[result.index] = result.check.to_save_bytes
            self._report.changes = self._ctx.visible_changes(result.check)

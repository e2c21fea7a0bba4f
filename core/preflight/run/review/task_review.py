"""The hooks through which a review follows a task, in the order in which they are called."""

from __future__ import annotations

from preflight.errors import PreflightError
from preflight.events import Outlook, Status
from preflight.interfaces.module import CheckResult, ItemResult, ReviewGate, TaskContext


class TaskReview(ReviewGate):
    """Serves a plain apply, in which nothing is hashed or refused."""

    outlook: Outlook | None = None
    awaits_results = False
    """Whether earlier changes of a dry run can alter a result that the task reads."""
    may_run_after_all = False
    """Whether the task belongs in the review even if a dry run skips it."""
    rehearsed_check: CheckResult | None = None
    """Stands in for the task's check, because its change begins with an inspection anyway."""
    may_reuse_check = True
    must_retest_guard = False
    """Whether a command must test again for the path that it would create."""

    async def bind(self, ctx: TaskContext) -> None:
        """Hash the inputs. Raises if the check would run changed code."""

    def record_check(self, result: ItemResult) -> ItemResult:
        """Note the check of one item, and return the result to report."""
        return result

    async def conclude(self, ctx: TaskContext, failure: PreflightError | None = None) -> None:
        """Complete the fingerprint, after the checks or instead of them."""

    async def authorize(self, ctx: TaskContext) -> None:
        """Raise unless the change that the check found was approved."""

    async def compare_plugin_config(self, ctx: TaskContext) -> None:
        """Warn if a file in a plugin's config differs from the review, just before the change."""

    async def confirm(self) -> None:
        """Raise if a source changed during the apply of a plugin, which opens its files itself."""

    def finish(self, status: Status, reason: str, name: str) -> None:
        """Record the task's outcome for the later tasks of its target."""

    def fingerprint(self) -> str:
        """Return the fingerprint of a dry run, or "" if the task could not be bound."""
        return ""

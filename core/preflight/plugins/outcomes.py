"""Decide whether a plugin's item has changed the target, over all of its applies in one task.

An item is applied again after a failure. The second apply may truthfully say that it has changed
nothing, because the first one has done the work. The item must still trigger its handlers.
"""

from __future__ import annotations

from typing import cast

from preflight.errors import ModuleError
from preflight.interfaces.module import ApplyResult, CheckResult, TaskContext
from preflight.plugins.protocol import Response
from preflight.plugins.results import Outcome


class AppliedItems:
    """The items of one task on one target for which some apply may have made a change."""

    def __init__(self) -> None:
        self._changed: set[int] = set()

    @staticmethod
    def of(ctx: TaskContext) -> AppliedItems:
        """Return the object of the context's task, which all items of a loop share."""
        if __name__ not in ctx.loop_notes:
            ctx.loop_notes[__name__] = AppliedItems()
        return cast("AppliedItems", ctx.loop_notes[__name__])

    def record(self, index: int, changed: bool | None) -> bool | None:
        """Note what an apply has said, or None if it did not say. Return that for all applies."""
        if changed is not False:
            self._changed.add(index)
            return changed
        return index in self._changed


def result_of_apply(response: Response, outcome: Outcome, ctx: TaskContext) -> ApplyResult:
    """Return the result of a single apply, or raise its failure."""
    changed = AppliedItems.of(ctx).record(ctx.item_index, outcome.changed)
    if response.error:
        failure = ModuleError(response.error)
        failure.has_changed = changed
        raise failure
    return ApplyResult(
        message=response.message,
        needs_restart=outcome.needs_restart,
        changed=changed is not False,
        is_skipped=outcome.skipped is True and changed is False,
        check=CheckResult(needs_change=False) if changed is False else None,  # drops the diff
    )

"""Run an ``apply_batch`` with ``recheck``: check each item again, and apply it if it needs that.

An item is decided only by a check that is newer than the last change, and is reported before the
next one changes anything. If the plugin can check several items faster than one by one, those
after a change are checked in groups of 1, 2, 4 and so on, which wastes at most one check per item
on average.
"""

from __future__ import annotations

from preflight_sdk.handlers import BatchRun, failed

TYPE_CHECKING = False
if TYPE_CHECKING:
    from preflight_sdk.context import Context
    from preflight_sdk.handlers import Batch, OpenHandle, Report

    Entry = dict[str, object]


class RecheckRun:
    """The execution of one such batch."""

    def __init__(self, module: object, ctx: Context, *, diff: bool, report: Report) -> None:
        self._module = module
        self._ctx = ctx
        self._diff = diff
        self._report = report

    def run(self, batch: Batch, openers: dict[str, OpenHandle]) -> None:
        """Settle the items in order. On cancellation, leave the unfinished ones unreported.

        ``openers`` has the function that opens a handle, for ``check`` and for ``apply``.
        """
        gains_from_groups = batch.concurrency > 1 or hasattr(self._module, "check_batch")
        indexes = batch.indexes
        settled, size = 0, 1
        while settled < len(indexes) and not self._ctx.is_set:
            group = indexes[settled : settled + size]
            if gains_from_groups:
                size *= 2
            for index, check in self._results("check", batch, group, openers).items():
                settled += 1
                result = check
                if check.get("needs_change") and not check.get("error"):
                    applied = self._results("apply", batch, [index], openers)
                    if not applied:
                        return
                    result = {**applied[index], "check": check}
                self._report(result)
                if batch.stop_on_error and result.get("error"):
                    return
                if result is not check:
                    size = 1
                    break

    def _results(
        self, method: str, batch: Batch, indexes: list[int], openers: dict[str, OpenHandle]
    ) -> dict[int, Entry]:
        """Return the results of some items in order, up to the first that was cancelled."""
        if self._ctx.is_set:
            return {}
        entries: list[Entry] = []
        run = BatchRun(self._module, method, self._ctx, diff=self._diff, report=entries.append)
        error = run.run(batch, openers[method], indexes) or f"{method}_batch omitted this item"
        reported = {entry["index"]: entry for entry in entries}
        results: dict[int, Entry] = {}
        for index in indexes:
            if index not in reported and self._ctx.is_set:
                break
            results[index] = reported.get(index) or {"index": index, **failed(method, error)}
        return results

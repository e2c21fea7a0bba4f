"""Run a plugin's loop in few calls, so that it ends as if its items had run in order.

A plugin does not say what an item touches, so any change may outdate the checks of later items.
What follows from that depends on the plugin's :data:`Batching`:

``none``
    Each item is checked again in its turn, and then applied.
``recheck``
    The plugin does the same itself, in one call. With retries, it stops at a failed item.
``together``
    Its ``apply_batch`` may be a transaction, so it gets all items that need a change at once.
    The items that this passed over are checked afterwards. If one needs a change by then, or a
    failed one is retried, another round follows. That may undo a later item, so a result is held
    back until all earlier items are finished.

``module.py`` creates a :class:`PluginLoop` for each check or apply of a loop. Its terms are:

- An item is *open* from when its turn begins until its result is reported.
- An item is *due* if its latest check found that it needs a change, so it will be applied next.
- A result is *held* if the item has been applied, but the result has not been reported yet.
- A *round* checks all open items, and then applies those that are due in one call.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Collection, Generator, Iterable, Sequence
from contextlib import contextmanager
from typing import Literal, Protocol

import msgspec
from msgspec.structs import replace

from preflight.errors import PreflightError
from preflight.events import Phase
from preflight.interfaces.module import (
    CheckResult,
    Item,
    ItemResult,
    LoopOptions,
    OnItemResult,
    TaskContext,
)
from preflight.interfaces.retries import is_transient, retry_notice

Batching = Literal["none", "recheck", "together"]


class BatchCalls(Protocol):
    """The calls that a loop is made of; see :class:`~preflight.plugins.module.PluginModule`."""

    async def batching(self, ctx: TaskContext) -> Batching: ...

    async def run_batch(
        self,
        items: Sequence[Item],
        method: Phase,
        ctx: TaskContext,
        report: OnItemResult,
        *,
        shared: frozenset[str],
        concurrency: int,
    ) -> None: ...

    async def recheck_and_apply(
        self,
        items: Sequence[Item],
        ctx: TaskContext,
        report: OnItemResult,
        *,
        shared: frozenset[str],
        concurrency: int,
        stop_on_error: bool,
    ) -> Sequence[Item]: ...


class PluginLoop:
    """One check or one apply of some items. Each is passed to ``report`` once."""

    def __init__(
        self, plugin: BatchCalls, ctx: TaskContext, report: OnItemResult, options: LoopOptions
    ) -> None:
        self._plugin = plugin
        self._ctx = ctx
        self._report = report
        self._options = options
        self._open: dict[int, Item] = {}  # the unreported items of the current rounds, in order
        self._held: dict[int, ItemResult] = {}  # the latest apply of each that has had one
        self._retries = Counter[int]()  # how many each item has used

    async def check(self, items: Sequence[Item]) -> None:
        await self._check(items, self._ctx, self._report)

    async def apply(self, items: Sequence[Item], due: Collection[int]) -> None:
        """Apply the items that need it. Those in ``due`` are known to need a change right now."""
        try:
            while items:
                batching = await self._plugin.batching(self._ctx)
                if batching == "recheck" and not due:
                    left = await self._delegate(items)
                    if len(left) < len(items):
                        items = left
                        continue
                # Drive the next items from here: all of them for "together", and otherwise one.
                count = len(items) if batching == "together" else 1
                self._open = {item.index: item for item in items[:count]}
                applied = await self._apply({index: None for index in self._open if index in due})
                await self._run_rounds(applied)
                items, due = items[count:], ()
        finally:  # after a cancel, the changes that were made must still be reported
            for result in self._held.values():
                if not self._may_retry(result):
                    self._report(result)

    async def _delegate(self, items: Sequence[Item]) -> Sequence[Item]:
        """Let the plugin check and apply items in turn, and return those that it did not reach."""
        options = self._options
        for item in items:
            options.on_outdated(item.index)
            options.started.add(item.index)

        def collect(result: ItemResult) -> None:
            if self._held or self._may_retry(result):  # a plugin may go on after a failure
                self._held[result.index] = result
            else:
                self._report(result)

        left: Sequence[Item] = []
        with _failing_unreported(items, collect) as on_result:
            left = await self._plugin.recheck_and_apply(
                items,
                self._ctx,
                on_result,
                shared=options.shared,
                concurrency=options.concurrency,
                stop_on_error=bool(options.retry_delays),
            )
        options.started.difference_update(item.index for item in left)
        self._open = {item.index: item for item in items if item.index in self._held}
        await self._run_rounds(set(self._held))
        return left

    async def _run_rounds(self, just_applied: Collection[int]) -> None:
        """Check and apply the open items until all are reported.

        ``just_applied`` are the items of the latest apply. For each item, a round decides two
        things: ``may_apply`` says whether the item is applied if it needs a change, and ``outcome``
        is the result to report if the item finishes in this round instead.
        """
        while self._open:
            failed = {i: result for i, result in self._held.items() if self._may_retry(result)}
            await self._wait_to_retry(failed.values())
            due: dict[int, CheckResult | None] = {}
            for check in await self._check_open_items():
                index, last = check.index, self._held.get(check.index)
                needs_change = check.needs_change and check.failure is None
                if last is None:
                    # The item has not been applied yet.
                    outcome, may_apply = replace(check, changed=False), True
                elif index in failed:
                    # Its apply failed and is retried, but may have made the change after all.
                    outcome = replace(check, changed=last.changed, check=last.check)
                    may_apply = True
                    if not needs_change and check.failure is None:
                        self._held[index] = outcome
                elif last.failure is not None:
                    # Its apply failed, and it has no retry left. It may have needed the change of
                    # an earlier item that was passed over, so try again if such an item is due.
                    outcome, may_apply = last, bool(due) and is_transient(last.failure)
                else:
                    # Its apply succeeded. If it needs a change again right after that apply, then
                    # either a later item has overridden it, or it always changes. Applying it
                    # again is right only if another round has undone it since.
                    outcome, may_apply = last, index not in just_applied
                if needs_change and may_apply:
                    due[index] = check.check or CheckResult(
                        needs_change=True,
                        changes=check.changes,
                        cannot_predict=check.cannot_predict,
                    )
                elif needs_change or not due:
                    # An item that needs no change stays open while an earlier item is due, because
                    # that item's change may outdate this check.
                    self._finish(outcome)
            await self._drop_unapproved(due, failed)
            just_applied = await self._apply(due)

    async def _drop_unapproved(
        self, due: dict[int, CheckResult | None], retried: Iterable[int]
    ) -> None:
        """Fail the retries that would make another change than the reviewed one."""
        for index in retried:
            if self._ctx.review.is_enforced and (check := due.get(index)):
                ctx = replace(self._ctx.for_item(index), after_failure=True)
                try:
                    await ctx.review.authorize_change(check, ctx)
                except PreflightError as exc:
                    del due[index]
                    self._finish(ItemResult(index=index, failure=exc))

    async def _apply(self, due: dict[int, CheckResult | None]) -> Collection[int]:
        """Apply items in one call and return them. ``due`` has their checks, if newly made."""
        items = _without_duplicates((self._open[index] for index in due), self._options.shared)
        self._options.started.update(item.index for item in items)
        applied: set[int] = set()

        def collect(result: ItemResult) -> None:
            applied.add(result.index)
            self._held[result.index] = replace(result, check=due[result.index])
            # Report in order, up to the first item that is not applied yet or will be retried.
            while self._open:
                first = next(iter(self._open))
                if first not in applied or self._may_retry(self._held[first]):
                    break
                self._finish(self._held[first])

        await self._send("apply", items, self._ctx, collect)
        return applied

    def _finish(self, result: ItemResult) -> None:
        del self._open[result.index]
        self._held.pop(result.index, None)
        self._report(result)

    async def _check_open_items(self) -> list[ItemResult]:
        """Return new checks, in order. What an applied item has registered stays as it is."""
        applied = {index for index, result in self._held.items() if result.failure is None}
        for index in self._open.keys() - applied:
            self._options.on_outdated(index)

        def register(index: int, message: str, data: dict[str, object]) -> None:
            if index not in applied:
                self._ctx.on_result(index, message, data)

        checks: list[ItemResult] = []
        ctx = replace(self._ctx, on_result=register)
        for index, result in self._held.items():  # a failed apply may have stopped halfway
            self._open[index] = replace(self._open[index], after_failure=result.failure is not None)
        await self._check(list(self._open.values()), ctx, checks.append)
        return sorted(checks, key=lambda check: check.index)

    async def _check(self, items: Sequence[Item], ctx: TaskContext, report: OnItemResult) -> None:
        """Check items, and retry those that fail together."""
        failed: dict[int, ItemResult] = {}

        def collect(result: ItemResult) -> None:
            if self._may_retry(result):
                failed[result.index] = result
            else:
                report(result)

        while items:
            await self._send("check", items, ctx, collect)
            await self._wait_to_retry(failed.values())
            items = [item for item in items if failed.pop(item.index, None)]

    def _may_retry(self, result: ItemResult) -> bool:
        has_attempts = self._retries[result.index] < len(self._options.retry_delays)
        return has_attempts and is_transient(result.failure)

    async def _wait_to_retry(self, failed: Iterable[ItemResult]) -> None:
        """Announce and count a retry of each item, and wait once for all."""
        longest_s = 0.0
        for result in failed:
            assert result.failure is not None
            delays = self._options.retry_delays[self._retries[result.index] :]
            notice = retry_notice(result.failure, delays[0], len(delays))
            self._ctx.for_item(result.index).report_progress(notice)
            self._retries[result.index] += 1
            longest_s = max(longest_s, delays[0])
        if longest_s:
            await asyncio.sleep(longest_s)

    async def _send(
        self, phase: Phase, items: Sequence[Item], ctx: TaskContext, report: OnItemResult
    ) -> None:
        if not items:
            return
        concurrency = self._options.concurrency if phase == "check" else 1
        with _failing_unreported(items, report) as on_result:
            await self._plugin.run_batch(
                items, phase, ctx, on_result, shared=self._options.shared, concurrency=concurrency
            )


def _without_duplicates(items: Iterable[Item], shared: Collection[str]) -> list[Item]:
    """Keep the first of equal items, since its change may leave the others nothing to do."""
    first: dict[bytes, Item] = {}
    for item in items:
        own = {name: value for name, value in item.args.items() if name not in shared}
        first.setdefault(msgspec.json.encode(own), item)
    return list(first.values())


@contextmanager
def _failing_unreported(items: Sequence[Item], report: OnItemResult) -> Generator[OnItemResult]:
    """Pass results on to ``report``. If the block fails, so do the items that have none."""
    reported: set[int] = set()

    def on_result(result: ItemResult) -> None:
        reported.add(result.index)
        report(result)

    try:
        yield on_result
    except PreflightError as exc:
        for item in items:
            if item.index not in reported:
                report(ItemResult(index=item.index, failure=exc))

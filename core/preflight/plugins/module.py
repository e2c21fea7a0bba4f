"""Adapt a plugin to the module interface that the runner uses."""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Iterable, Sequence
from contextlib import suppress
from functools import partial
from typing import TypeVar

import msgspec
from msgspec.structs import replace

from preflight.errors import ModuleError, PluginError, PreflightError, Reason
from preflight.events import Phase
from preflight.events.from_text.changes import read_change
from preflight.events.masking.excerpts import excerpt
from preflight.interfaces.module import (
    ApplyResult,
    Args,
    CheckResult,
    Item,
    ItemResult,
    ItemWindows,
    LoopOptions,
    OnItemResult,
    TaskContext,
    apply_item,
    check_item,
)
from preflight.plugins.batch import Batch, split_batches
from preflight.plugins.discovery import DiscoveredPlugin
from preflight.plugins.extensions import RECHECK
from preflight.plugins.file_rules import FileRules, with_file_rules
from preflight.plugins.loop import Batching, PluginLoop
from preflight.plugins.outcomes import AppliedItems, result_of_apply
from preflight.plugins.pool import PluginPool
from preflight.plugins.protocol import BatchResponse, CheckResponse, Response
from preflight.plugins.results import Outcome, failure_of
from preflight.plugins.rpc.messages import decode
from preflight.plugins.second_check import SecondCheck, silenced
from preflight.plugins.session import BatchUnsupportedError, Session
from preflight.warnings import Warn

T = TypeVar("T")

_RETRY_SINGLY = (Reason.PLUGIN_CRASHED, Reason.PLUGIN_MESSAGE_TOO_LARGE)


class PluginModule:
    """A module that calls a plugin through its target's pool."""

    def __init__(self, plugin: DiscoveredPlugin, pool: PluginPool) -> None:
        self._plugin = plugin
        self._pool = pool

    async def read_params(self, items: Iterable[Args], ctx: TaskContext) -> bool:
        return await self._pool.read_params(self._plugin, items, ctx)

    async def check(self, args: Args, ctx: TaskContext) -> CheckResult:
        """Ask the plugin whether change is needed."""
        session, raw = await self._pool.call(self._plugin, "check", args, ctx)
        response = session.connection.ops.forwards.judged(self._decode(raw, CheckResponse, "check"))
        outcome = _accept(session, response, ctx)
        if response.error:
            raise FileRules.of(ctx).with_cause(failure_of(response), ctx.item_index)
        if response.needs_change is None:
            raise self._protocol_error(raw, "check", "needs_change (true or false) is missing")
        check = CheckResult(
            needs_change=response.needs_change or outcome.cannot_predict is True,
            message=response.message,
            changes=[*map(read_change, response.changes)],
            needs_restart=outcome.needs_restart,
            cannot_predict=outcome.cannot_predict is True,
            is_skipped=outcome.skipped is True,
        )
        SecondCheck.of(ctx).note_check(ctx.item_index, check.changes)
        await _bind_files_read(ctx)
        return await FileRules.of(ctx).applied_to(check, ctx)

    async def apply(self, args: Args, ctx: TaskContext) -> ApplyResult:
        """Let the plugin make the change, and raise if that has no effect."""
        result = await self.apply_unverified(args, ctx)
        items = [Item(ctx.item_index, dict(args))]
        try:
            if SecondCheck.of(ctx).due_items(ctx) and await self._are_unchanged_singly(items, ctx):
                SecondCheck.of(ctx).report(self._plugin.name, ctx)
        except asyncio.CancelledError:
            ctx.scope.result = result  # the change itself has finished
            raise
        return result

    async def apply_unverified(self, args: Args, ctx: TaskContext) -> ApplyResult:
        """Let the plugin make the change."""
        second_check = SecondCheck.of(ctx)
        second_check.note_apply(ctx.item_index, has_failed=True)  # until it has succeeded
        try:
            session, raw = await self._pool.call(self._plugin, "apply", args, ctx)
            response = session.connection.ops.forwards.judged(self._decode(raw, Response, "apply"))
            outcome = _accept(session, response, ctx)
        except PreflightError:
            AppliedItems.of(ctx).record(ctx.item_index, None)
            raise
        result = result_of_apply(response, outcome, ctx)
        second_check.note_apply(ctx.item_index)
        return result

    async def check_items(
        self, items: Sequence[Item], ctx: TaskContext, report: OnItemResult, options: LoopOptions
    ) -> None:
        await PluginLoop(self, ctx, report, options).check(items)

    async def apply_items(
        self,
        items: Sequence[Item],
        due: Collection[int],
        ctx: TaskContext,
        report: OnItemResult,
        options: LoopOptions,
    ) -> None:
        await PluginLoop(self, ctx, report, options).apply(items, due)

    async def verify_items(
        self, windows_of: ItemWindows, ctx: TaskContext, options: LoopOptions
    ) -> None:
        """Check the applied items again, until one of them shows an effect."""
        second_check = SecondCheck.of(ctx)
        if due := second_check.due_items(ctx):
            for window in windows_of(due):
                items = [replace(item, after_failure=False) for item in window]
                if not await self._are_unchanged(items, ctx, options):
                    return
            second_check.report(self._plugin.name, ctx)

    async def _are_unchanged(
        self, items: Sequence[Item], ctx: TaskContext, options: LoopOptions
    ) -> bool:
        """Return whether each item still lists the same changes. After an error, none does."""
        quiet = silenced(ctx)
        with suppress(PreflightError, BatchUnsupportedError):
            session = await self._pool.session(self._plugin, quiet)
            if not session.supports_batches:
                return await self._are_unchanged_singly(items, ctx)
            valid = self._valid_items(session, items, lambda _: None)
            for batch in split_batches(
                [_as_sent(item, self._plugin, session, quiet) for item in valid],
                shared=options.shared,
                concurrency=options.concurrency,
                limit_bytes=session.connection.peer.machine.peer_limit,
            ):
                checks = await self._check_silently(session, batch, quiet)
                if batch.pending or not all(map(SecondCheck.of(ctx).is_unchanged, checks)):
                    return False
            return len(valid) == len(items)
        return False

    async def _check_silently(
        self, session: Session, batch: Batch, ctx: TaskContext
    ) -> list[ItemResult]:
        """Return the results of a ``check_batch``, without taking their data and warnings."""
        checks: list[ItemResult] = []
        on_results = partial(
            batch.report_results,
            method="check_batch",
            report=checks.append,
            warn=session.connection.warnings.warn,
            accept=lambda result, _index: Outcome(needs_restart=result.needs_restart is True),
        )
        raw = await session.request("check_batch", batch.params, ctx, on_results)
        on_results(self._decode(raw, BatchResponse, "check_batch").results)
        return checks

    async def _are_unchanged_singly(self, items: Sequence[Item], ctx: TaskContext) -> bool:
        with suppress(PreflightError):
            for item in items:
                quiet = silenced(ctx.for_item(item.index))
                _, raw = await self._pool.call(self._plugin, "check", item.args, quiet)
                response = self._decode(raw, CheckResponse, "check")
                check = ItemResult(
                    index=item.index,
                    needs_change=bool(response.needs_change and not response.error),
                    changes=[*map(read_change, response.changes)],
                    needs_restart=response.needs_restart is True,
                )
                if not SecondCheck.of(ctx).is_unchanged(check):
                    return False
            return True
        return False

    async def batching(self, ctx: TaskContext) -> Batching:
        """Return how the plugin takes the changes of a loop."""
        try:
            session = await self._pool.session(self._plugin, ctx)
        except PreflightError:  # each item's call reports it
            return "none"
        if not session.supports_batches:
            return "none"
        handshake = session.handshake
        return "together" if handshake.applies_together or not handshake.has(RECHECK) else "recheck"

    async def run_batch(
        self,
        items: Sequence[Item],
        method: Phase,
        ctx: TaskContext,
        report: OnItemResult,
        *,
        shared: frozenset[str],
        concurrency: int,
    ) -> None:
        """Run several items, in batches if the plugin supports them."""
        remaining, interruption = await self._send_batches(
            items, method, ctx, report, shared=shared, concurrency=concurrency
        )
        if method == "apply" and interruption is not None:
            await self._finish_interrupted_batch(remaining, interruption, ctx, report)
            return
        for item in remaining:
            if method == "check":
                report(await check_item(item, self, _context_of(item, ctx)))
            else:
                await apply_item(item, _LoopItem(self), _context_of(item, ctx), report)

    async def _finish_interrupted_batch(
        self, items: Sequence[Item], cause: PluginError, ctx: TaskContext, report: OnItemResult
    ) -> None:
        """Apply the items that a batch left without a result, unless it has applied them.

        All of them needed a change before the batch, so one that needs none now counts as changed.
        After a crash, the first may be only half done although its check passes, so it fails.
        """
        has_crashed = cause.reason is Reason.PLUGIN_CRASHED
        for line in cause.message.splitlines():
            ctx.report_progress(line)
        problem = "crashed" if has_crashed else "sent a message that was too large"
        ctx.warn(
            Warn.PLUGIN_PROTOCOL_VIOLATION.saying(
                f"plugin {self._plugin.name} {problem} in apply_batch, so each item without a "
                "result is checked again, and applied only if it still needs a change"
            )
        )
        for item in items:
            AppliedItems.of(ctx).record(item.index, None)
            item_ctx = replace(ctx.for_item(item.index), after_failure=True)
            check = await check_item(item, self, item_ctx)
            if check.failure is not None:
                report(check)
            elif check.needs_change:
                await apply_item(item, _LoopItem(self), item_ctx, report)
            else:
                failure = cause if has_crashed and item is items[0] else None
                SecondCheck.of(ctx).note_apply(item.index, has_failed=failure is not None)
                report(ItemResult(index=item.index, failure=failure))

    async def recheck_and_apply(
        self,
        items: Sequence[Item],
        ctx: TaskContext,
        report: OnItemResult,
        *,
        shared: frozenset[str],
        concurrency: int,
        stop_on_error: bool = False,
    ) -> Sequence[Item]:
        """Let the plugin check and apply the items in order. Return those that are left."""
        flags = ("recheck", "stop_on_error") if stop_on_error else ("recheck",)
        remaining, _ = await self._send_batches(
            items, "apply", ctx, report, shared=shared, concurrency=concurrency, flags=flags
        )
        return remaining

    async def _send_batches(
        self,
        items: Sequence[Item],
        method: Phase,
        ctx: TaskContext,
        report: OnItemResult,
        *,
        shared: frozenset[str],
        concurrency: int,
        flags: Sequence[str] = (),
    ) -> tuple[list[Item], PluginError | None]:
        """Send batches for as long as that works.

        Return the items that have no result, and the error that interrupted their batch, if any.
        """
        interruption = None
        session = await self._pool.session(self._plugin, ctx)
        valid = self._valid_items(session, items, report)
        remaining = {item.index: item for item in valid}
        if session.supports_batches:
            limit = session.connection.peer.machine.peer_limit
            merged = [_as_sent(item, self._plugin, session, ctx) for item in valid]
            for batch in split_batches(
                merged, shared=shared, concurrency=concurrency, limit_bytes=limit, flags=flags
            ):
                async with with_file_rules(report, ctx) as on_result:
                    interruption = await self._send_batch(method, batch, ctx, on_result)
                if method == "check":
                    await _bind_files_read(ctx.for_item(min(batch.indexes)))
                for index in batch.indexes.difference(batch.pending):
                    del remaining[index]
                if batch.pending or batch.has_stopped:
                    break
        return list(remaining.values()), interruption

    def _valid_items(
        self, session: Session, items: Sequence[Item], report: OnItemResult
    ) -> list[Item]:
        """Return the items that match the plugin's schema and report the others as failed."""
        valid: list[Item] = []
        for item in items:
            try:
                valid.append(replace(item, args=dict(self._pool.validate(session, item.args))))
            except PluginError as exc:
                report(ItemResult(index=item.index, failure=exc))
        return valid

    async def _send_batch(
        self, method: str, batch: Batch, ctx: TaskContext, report: OnItemResult
    ) -> PluginError | None:
        """Send one batch, and return the error that interrupted it if that leaves items pending.

        The caller runs the pending items one by one. Items remain pending if the plugin rejects
        batches, crashes or sends an oversized response. Retrying them singly keeps one bad item
        from failing the others. With ``recheck``, the first pending item is the bad one. It fails,
        since a new check might hide what it has changed.
        """
        name = f"{method}_batch"
        report = partial(_note_and_report, method, batch, ctx, report)
        try:
            session = await self._pool.session(self._plugin, ctx)
            warn = session.connection.warnings.warn
            on_results = partial(
                batch.report_results,
                method=name,
                report=report,
                warn=warn,
                accept=lambda result, index: _accept(session, result, ctx.for_item(index)),
            )
            if batch.recheck:
                session.connection.activity.count(RECHECK)
            raw = await session.request(
                name, batch.params, ctx, on_results, is_recheck=batch.recheck
            )
            response = self._decode(raw, BatchResponse, name)
            forwards = session.connection.ops.forwards
            on_results(forwards.judged_items(response.results))
            if not response.error:
                forwards.warn_of_leftovers()
            if batch.has_stopped and not response.error:
                return None
            message = f"plugin {self._plugin.name}: {name} omitted this item"
            omitted = PluginError(Reason.PLUGIN_PROTOCOL, message)
            failure = ModuleError(response.error + forwards.cause()) if response.error else omitted
            batch.fail_pending(failure, report)
        except BatchUnsupportedError:
            pass
        except PluginError as exc:
            if exc.reason in _RETRY_SINGLY and len(batch.pending) > 1 and not batch.recheck:
                return exc
            if exc.reason is Reason.PLUGIN_CRASHED:
                self._pool.count_crash(self._plugin)
            batch.fail_pending(exc, report, limit=1 if batch.recheck else None)
        return None

    def _decode(self, raw: msgspec.Raw, kind: type[T], method: str) -> T:
        try:
            return decode(raw, kind)
        except ValueError as exc:
            raise self._protocol_error(raw, method, str(exc)) from exc

    def _protocol_error(self, raw: msgspec.Raw, method: str, detail: str) -> PluginError:
        quoted = excerpt(bytes(raw), 100)
        message = f"plugin {self._plugin.name}: invalid {method} result {quoted}: {detail}"
        return PluginError(Reason.PLUGIN_PROTOCOL, message)


class _LoopItem:
    """The module for one item of a loop, whose second check waits until the loop has ended."""

    def __init__(self, module: PluginModule) -> None:
        self.check = module.check
        self.apply = module.apply_unverified


async def _bind_files_read(ctx: TaskContext) -> None:
    """Let a review cover the files that the task's checks have read."""
    if ctx.coverage is None:
        return
    for name, path in ctx.coverage.paths().items():
        await ctx.review.bind_source(ctx.item_index, name, path)


def _accept(session: Session, response: Response, ctx: TaskContext) -> Outcome:
    SecondCheck.of(ctx).note_response(response)
    return session.connection.accept(response, ctx)


def _note_and_report(
    method: str, batch: Batch, ctx: TaskContext, report: OnItemResult, result: ItemResult
) -> None:
    """Pass on a result of a batch. With ``recheck``, an apply's result carries its check."""
    second_check = SecondCheck.of(ctx)
    if method == "check" or result.check is not None:
        second_check.note_check(result.index, (result.check or result).changes)
    was_only_checked = batch.recheck and result.check is None and not result.changed
    if method == "apply" and not was_only_checked:
        second_check.note_apply(result.index, has_failed=result.failure is not None)
        result = _counting_earlier_applies(result, AppliedItems.of(ctx))
    report(result)


def _counting_earlier_applies(result: ItemResult, applied: AppliedItems) -> ItemResult:
    if (failure := result.failure) is None:
        changed = applied.record(result.index, result.changed) is True
        return replace(result, changed=changed, is_skipped=result.is_skipped and not changed)
    failure.has_changed = applied.record(result.index, failure.has_changed)
    return replace(result, changed=failure.has_changed is not False)


def _context_of(item: Item, ctx: TaskContext) -> TaskContext:
    return replace(ctx.for_item(item.index), after_failure=item.after_failure)


def _as_sent(item: Item, plugin: DiscoveredPlugin, session: Session, ctx: TaskContext) -> Item:
    schema = session.handshake.params_schema
    args = FileRules.of(ctx).prepare(
        item.index, item.args, schema, plugin, ctx.for_item(item.index)
    )
    return replace(item, args=session.call_args(args))

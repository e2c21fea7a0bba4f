"""Retry transient task failures with exponential backoff."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterator
from typing import TypeVar

from msgspec.structs import replace

from preflight.errors import ModuleError, NotStartedError, PreflightError
from preflight.interfaces.module import ApplyResult, Args, CheckResult, Module, TaskContext
from preflight.interfaces.retries import is_transient, retry_notice

T = TypeVar("T")

FIRST_DELAY_S = 1.0
"""The delay before the first retry. It doubles each time, up to a minute."""
_MAX_DELAY_S = 60.0


def retry_delays(retries: int) -> Iterator[float]:
    """Yield the seconds to wait before each retry."""
    delay_s = FIRST_DELAY_S
    for _ in range(retries):
        yield delay_s
        delay_s = min(2 * delay_s, _MAX_DELAY_S)


class RetryingModule:
    """Wraps a module so that its check and its apply may each fail ``retries`` times.

    A failed change is checked again before it is repeated. Dry runs never retry, because their
    failures may be due to unapplied earlier tasks.
    """

    def __init__(self, module: Module, retries: int) -> None:
        self._module = module
        self._retries = retries

    async def check(self, args: Args, ctx: TaskContext) -> CheckResult:
        return await self._retry(lambda: self._module.check(args, ctx), ctx)

    async def apply(self, args: Args, ctx: TaskContext) -> ApplyResult:
        """Apply until it succeeds or a check finds nothing left to do."""
        failures: list[PreflightError] = []

        async def attempt() -> ApplyResult:
            has_started = any(not isinstance(exc, NotStartedError) for exc in failures)
            try:
                if not failures:
                    return await self._module.apply(args, ctx)
                after_failure = ctx.after_failure or has_started
                again = replace(ctx, after_failure=after_failure, checked_state=None)
                return await self._repeat(args, again)
            except PreflightError as exc:
                failures.append(exc)
                if has_started and isinstance(exc, NotStartedError):  # only this attempt did not
                    raise ModuleError(exc.message, exc.reason) from exc
                raise

        return await self._retry(attempt, ctx)

    async def _repeat(self, args: Args, ctx: TaskContext) -> ApplyResult:
        check = await self._module.check(args, ctx)
        if not check.needs_change:
            return ApplyResult(
                message=check.message,
                message_facts=check.message_facts,
                needs_restart=check.needs_restart,
            )
        if ctx.review.is_enforced:
            await ctx.review.authorize_change(check, ctx)
        return await self._module.apply(args, ctx)

    async def _retry(self, work: Callable[[], Awaitable[T]], ctx: TaskContext) -> T:
        for attempt, delay_s in enumerate(retry_delays(0 if ctx.dry_run else self._retries)):
            left = self._retries - attempt
            try:
                return await work()
            except PreflightError as exc:
                if not is_transient(exc):
                    raise
                ctx.report_progress(retry_notice(exc, delay_s, left))
            await asyncio.sleep(delay_s)
        return await work()

"""``wait`` on Windows."""

from __future__ import annotations

import asyncio
import time
from contextlib import suppress

import msgspec

from preflight.errors import ModuleError, Reason
from preflight.interfaces.module import ApplyResult, Args, CheckResult, TaskContext
from preflight.modules.support.params import as_text
from preflight.modules.wait import WaitParams, bind_wait, describe_condition, parse_address
from preflight.modules.windows.support.scripted import run_check
from preflight.project.settings import parse_duration

LAST_ATTEMPT_S = 3.0
"""The time that the attempt at the deadline may take."""


class _Condition(msgspec.Struct, frozen=True, kw_only=True):
    met: bool


class WindowsWait:
    """Polls with one short call per attempt, because a long call would block the other tasks."""

    async def check(self, args: Args, ctx: TaskContext) -> CheckResult:
        """Test the condition once, without waiting."""
        params = bind_wait(args)
        if await _is_met(params, ctx):
            return CheckResult(needs_change=False, message=f"{describe_condition(params)} already")
        return CheckResult(
            needs_change=True, message=f"would wait until {describe_condition(params)}"
        )

    async def apply(self, args: Args, ctx: TaskContext) -> ApplyResult:
        """Wait for the condition, or raise with ``Reason.TIMEOUT``."""
        params = bind_wait(args)
        timeout, interval = parse_duration(params.timeout), parse_duration(params.interval)
        deadline = time.monotonic() + timeout
        with suppress(TimeoutError):
            async with asyncio.timeout(timeout + LAST_ATTEMPT_S):
                while True:
                    if await _is_met(params, ctx):
                        return ApplyResult(message=describe_condition(params))
                    if (remaining := deadline - time.monotonic()) <= 0:
                        break
                    await asyncio.sleep(min(interval, remaining))
        message = f"timed out after {params.timeout} waiting until {describe_condition(params)}"
        raise ModuleError(message, Reason.TIMEOUT)


async def _is_met(params: WaitParams, ctx: TaskContext) -> bool:
    text = as_text(params.target)
    query: dict[str, object] = {"condition": params.condition, "path": text}
    if params.condition == "port_open":
        query["address"], query["port"] = parse_address(text)
    return (await run_check("wait", query, _Condition, ctx)).met


MODULE = WindowsWait()

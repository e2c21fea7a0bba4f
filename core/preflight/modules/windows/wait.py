"""``wait`` on Windows.

Each attempt is one round trip, so other tasks can run between attempts. The last attempt starts at
``timeout``, and may take 3 s.
"""

from __future__ import annotations

import asyncio
import time
from contextlib import suppress

import msgspec

from preflight.interfaces.module import TaskContext
from preflight.module_support.params import as_text
from preflight.modules.wait import WaitModule, WaitParams, parse_address
from preflight.modules.windows.support.scripted import run_check
from preflight.project.settings import parse_duration

LAST_ATTEMPT_S = 3.0
"""The time that the attempt at the deadline may take."""


class _Condition(msgspec.Struct, frozen=True, kw_only=True):
    met: bool


class WindowsWait(WaitModule):
    """Polls with one short call per attempt, because a long call would block the other tasks."""

    async def is_met(self, params: WaitParams, ctx: TaskContext) -> bool:
        text = as_text(params.target)
        query: dict[str, object] = {"condition": params.condition, "path": text}
        if params.condition == "port_open":
            query["address"], query["port"] = parse_address(text)
        return (await run_check("wait", query, _Condition, ctx)).met

    async def wait_until_met(self, params: WaitParams, ctx: TaskContext) -> bool:
        timeout, interval = parse_duration(params.timeout), parse_duration(params.interval)
        deadline = time.monotonic() + timeout
        with suppress(TimeoutError):
            async with asyncio.timeout(timeout + LAST_ATTEMPT_S):
                while True:
                    if await self.is_met(params, ctx):
                        return True
                    if (remaining := deadline - time.monotonic()) <= 0:
                        break
                    await asyncio.sleep(min(interval, remaining))
        return False


MODULE = WindowsWait()

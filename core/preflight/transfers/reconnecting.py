"""Repeat the steps before an upload that only read, if the connection is lost.

They give up much sooner than an upload, so that a machine that is switched off holds up no check.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import TypeVar

from msgspec.structs import replace

from preflight.errors import PreflightError
from preflight.interfaces.module import TaskContext
from preflight.interfaces.transfers import CONNECTION_LOST
from preflight.transfers.lost_scripts import LostScripts

T = TypeVar("T")

_PAUSES_S = (0, 3)


async def reconnecting(read: Callable[[TaskContext], Awaitable[T]], ctx: TaskContext) -> T:
    """Return the result of ``read``, which must change nothing on the target."""
    lost_scripts = LostScripts(ctx)
    ctx = lost_scripts.ctx
    with lost_scripts.held():
        for pause_s in _PAUSES_S:
            try:
                return await read(ctx)
            except PreflightError as exc:
                if exc.reason not in CONNECTION_LOST:
                    raise
            ctx.report_progress("the connection was lost: reconnecting")
            ctx = replace(ctx, batch=None)  # that batch has failed
            await asyncio.sleep(pause_s)
        return await read(ctx)

"""``stat`` on Windows."""

from __future__ import annotations

import msgspec

from preflight.interfaces.module import TaskContext
from preflight.modules.stat import PathInfo, StatParams
from preflight.modules.windows.support.scripted import run_check


async def inspect(params: StatParams, ctx: TaskContext) -> PathInfo:
    return await run_check("stat", msgspec.structs.asdict(params), PathInfo, ctx)

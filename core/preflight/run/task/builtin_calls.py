"""Run a built-in module on behalf of a plugin's task."""

from __future__ import annotations

from functools import partial

from msgspec.structs import replace

from preflight.interfaces.module import Args, CheckResult, TaskContext
from preflight.run.context import Modules
from preflight.run.task.locks import lock_resources
from preflight.run.task.waits import TaskWaits


async def run_builtin(
    modules: Modules, waits: TaskWaits, name: str, args: Args, ctx: TaskContext, apply: bool
) -> CheckResult:
    """Serve a plugin that has a built-in module do a part of its check or apply."""
    module = modules.builtin(name)
    check = await module.check(args, ctx)
    if apply and check.needs_change:
        ctx.raise_if_refused()
        async with lock_resources(
            ctx.run.machine, check.resources, ctx.report_progress, partial(waits.waiting, "lock")
        ) as had_to_wait:
            state = check.state if check.reusable and not had_to_wait else None
            await module.apply(args, replace(ctx, checked_state=state, may_check_again=False))
    return check

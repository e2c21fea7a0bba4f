"""Cancel a plugin call: notify, wait for the grace period, then kill.

The grace period starts at the cancellation, even if the notification is delayed, and is independent
of the call's own deadline. See docs/plugins/protocol.md, section 4.
"""

from __future__ import annotations

import asyncio

from preflight.control import Outcome
from preflight.errors import PluginError
from preflight.events import CancelSent
from preflight.interfaces.module import TaskContext
from preflight.plugins import timeouts
from preflight.plugins.connection import PluginConnection, StopReason
from preflight.plugins.outcomes import result_of_apply
from preflight.plugins.protocol import BatchResponse, Response
from preflight.plugins.rpc.messages import RpcError, decode
from preflight.plugins.rpc.peer import Call, ConnectionClosedError


async def cancel_call(connection: PluginConnection, call: Call, ctx: TaskContext) -> None:
    """Cancel a call, killing the plugin if it does not respond within ``cancel_grace``.

    Sets ``ctx.scope.outcome`` to answered, finished_first, killed or lost. Afterwards, no part of
    the call is running, here or on the target. Call via ``run_shielded``.
    """
    deadline = asyncio.get_running_loop().time() + connection.settings.cancel_grace
    if not call.response.done():
        await _send_cancel(connection, call, ctx)
    if await _wait_for_response(call, ctx, deadline):
        ctx.scope.outcome, ctx.scope.result = _late_outcome(connection, call, ctx)
        if ctx.scope.outcome == "finished_first" and connection.ops.awaited:
            # Its pending operations will be cancelled, so the work is incomplete.
            ctx.scope.outcome, ctx.scope.result = "answered", None
        if ctx.scope.outcome != "lost":
            return
        exited = await connection.process.wait_exit(timeouts.EXIT_AFTER_CANCEL_S)
        how: StopReason = "crashed" if exited else "killed"
    else:
        ctx.scope.outcome = how = "killed"
        connection.peer.abandon(call)
    async with asyncio.TaskGroup() as group:
        group.create_task(connection.ops.cancel_all())
        group.create_task(connection.stop(how, term_s=0))


async def _send_cancel(connection: PluginConnection, call: Call, ctx: TaskContext) -> None:
    written = connection.peer.cancel(call)
    connection.ops.mark_cancel_sent()
    connection.ops.forwards.abort(spare_cleanup=True)
    if call.response.done():
        return  # the request was withdrawn before it was sent
    if not written.done() and not ctx.scope.kill.is_set():
        await asyncio.wait(
            [written, call.response], timeout=timeouts.CANCEL_WRITE_S, return_when="FIRST_COMPLETED"
        )
    out_of_band = not written.done() and not call.response.done()
    if out_of_band:
        connection.process.terminate_group()
    connection.emit(
        CancelSent(
            target=connection.target,
            task=ctx.task,
            plugin=connection.plugin.name,
            request_id=call.id,
            method=call.method,
            grace_ms=round(connection.settings.cancel_grace * 1000),
            out_of_band=out_of_band,
        )
    )


async def _wait_for_response(call: Call, ctx: TaskContext, deadline: float) -> bool:
    """Wait until the deadline or a kill request. Return whether the plugin responded."""
    loop = asyncio.get_running_loop()
    async with asyncio.TaskGroup() as group:
        kill_requested = group.create_task(ctx.scope.kill.wait())
        await asyncio.wait(
            [call.response, kill_requested],
            timeout=max(0.0, deadline - loop.time()),
            return_when="FIRST_COMPLETED",
        )
        kill_requested.cancel()
    return call.response.done()


def _late_outcome(
    connection: PluginConnection, call: Call, ctx: TaskContext
) -> tuple[Outcome, object]:
    """Interpret a response that arrived after the cancel.

    The Go SDK reports cancellation as a normal result with an ``error``.
    """
    try:
        if call.method == "apply_batch":
            connection.forward_results(decode(call.response.result(), BatchResponse).results)
            return "answered", None
        response = decode(call.response.result(), Response)
        response = connection.ops.forwards.judged(response)  # the cancel may have cut its data
        if call.method == "apply" and not response.error:
            return "finished_first", result_of_apply(
                response, connection.accept(response, ctx), ctx
            )
    except ConnectionClosedError:
        return "lost", None
    except (RpcError, ValueError, PluginError):
        pass
    return "answered", None

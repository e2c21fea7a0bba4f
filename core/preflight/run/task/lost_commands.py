"""Hold a task back while a command of an earlier run of it is still running on the target.

A command is *lost* if its connection broke, or its cancel was not confirmed. The state keeps its
operation id with the task's result, until a later run has searched the target for that id in vain.
Processes inherit the id in their environment, so neither a reused pid nor a reboot misleads it.
A daemon that the command has started holds nothing back.
"""

from __future__ import annotations

from collections.abc import Iterable

from preflight.errors import Reason, TargetError
from preflight.interfaces.module import TaskContext
from preflight.scripting.posix import find_operation


async def require_ended(operation_ids: Iterable[str], ctx: TaskContext) -> None:
    """Raise if a process of these operations is found, or if the target cannot be asked."""
    if ctx.target.info.runtime_kind != "posix-shell":  # the name now stands for another machine
        return
    pids: list[str] = []
    for operation_id in operation_ids:
        result = await ctx.exec(find_operation(operation_id), short=True)
        pids += filter(str.isdigit, result.text.split())
    if pids:
        message = (
            "not started, because its command from an earlier run is still running on the target "
            f"(pid {', '.join(pids)}): retry in a minute, or end that command first"
        )
        raise TargetError(message, Reason.UNKNOWN_OUTCOME)

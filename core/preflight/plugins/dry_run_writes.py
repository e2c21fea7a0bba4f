"""Keep a plugin's check from writing to the target in a dry run."""

from __future__ import annotations

from collections.abc import Mapping
from typing import cast

from preflight.interfaces.module import TaskContext
from preflight.interfaces.resources import path_resource
from preflight.plugins.rpc.messages import OP_FAILED, RpcError
from preflight.warnings import Warn


async def guard_write(method: str, path: str, ctx: TaskContext) -> None:
    """Raise :class:`RpcError` unless a dry run may write to ``path``."""
    name = Warn.PLUGIN_WROTE_IN_CHECK
    if name in ctx.ignored_warnings or await _is_helper_file(path, ctx):
        return
    message = f"the plugin's check writes to {path}: it should write only in apply"
    ctx.warn(name.saying(message))
    if ctx.run.warning_gate.policy.is_error(name):
        raise RpcError(OP_FAILED, f"{method}: {message}")


async def _is_helper_file(path: str, ctx: TaskContext) -> bool:
    """Return whether a path is in the temporary folder, or in a subfolder as from ``mktemp -d``."""
    resource = path_resource(path)
    folders = {resource[:-1], resource[:-2]}
    if folders & {path_resource("/tmp"), path_resource("/var/tmp")}:
        return True
    env = cast("Mapping[str, str]", (await ctx.target.facts()).get("env", {}))
    temporary = (value for key, value in env.items() if key.upper() in ("TMPDIR", "TEMP", "TMP"))
    return any(value and path_resource(value) in folders for value in temporary)

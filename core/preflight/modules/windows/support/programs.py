"""Run programs and scripts as SYSTEM, and test the path that guards a command.

If Windows refuses ``windows_feature`` or ``remove_appx_packages`` in a remote session, a temporary
scheduled task makes the change as SYSTEM.
"""

from __future__ import annotations

import json
import secrets
import subprocess
from collections.abc import Mapping, Sequence

import msgspec

from preflight.errors import ModuleError
from preflight.interfaces.module import TaskContext
from preflight.module_support.windows.accounts import SYSTEM_SID
from preflight.module_support.windows.loading import convert_result
from preflight.modules.shell import Created, MarkStep
from preflight.modules.windows.support.scripted import script
from preflight.modules.windows.support.task_xml import Task, write_task

_POWERSHELL_OPTIONS = ("-NoProfile", "-NonInteractive", "-ExecutionPolicy", "Bypass", "-File")


async def run_as_system(file: str, line: str, ctx: TaskContext) -> int:
    """Run a program as SYSTEM through a scheduled task. Return its exit code, but no output."""
    task = Task(execute=file, arguments=line, account=SYSTEM_SID, run_level="highest")
    params = {"name": f"preflight-{secrets.token_hex(8)}", "xml": write_task(task)}
    return msgspec.convert((await ctx.call(script("as-system"), params))["code"], int)


async def run_script_as_system(
    text: str, path: str, arguments: Sequence[str], ctx: TaskContext
) -> int:
    """Run a PowerShell script as SYSTEM from the temporary file ``path``. Return its exit code."""
    await ctx.put_file(path, text.encode())
    try:
        line = subprocess.list2cmdline([*_POWERSHELL_OPTIONS, path, *arguments])
        return await run_as_system("powershell.exe", line, ctx)
    finally:
        await ctx.call(script("remove-file"), {"path": path})


async def call_as_system(
    name: str, params: Mapping[str, object], temp: str, ctx: TaskContext
) -> dict[str, object]:
    """Like ``ctx.call``, but as SYSTEM, and through files in the account's directory ``temp``."""
    path = temporary_script(temp)
    text = script("run-call").text.replace("'<script>'", script(name).text)
    try:
        await ctx.put_file(f"{path}.in", json.dumps(params).encode("ascii"))
        if code := await run_script_as_system(text, path, (), ctx):
            raise ModuleError(f"PowerShell ended with exit code {code}")
        result = msgspec.json.decode(await ctx.get_file(f"{path}.out"), type=dict[str, object])
    finally:
        for suffix in (".in", ".out"):
            await ctx.call(script("remove-file"), {"path": path + suffix})
    if "error" in result:
        raise ModuleError(str(result["error"]))
    return result


def temporary_script(temp: str) -> str:
    """Return a new path in the directory ``temp``, which ends with a separator."""
    return f"{temp}preflight-{secrets.token_hex(8)}.ps1"


class _Path(msgspec.Struct, frozen=True, kw_only=True):
    state: Created


async def inspect_created(
    path: str, folder: str | None, ctx: TaskContext, step: MarkStep
) -> Created:
    """Inspect ``path``, resolving a relative one in ``folder``. A ``step`` updates its mark."""
    query = {"path": path, "folder": folder or "", "step": step}
    # Only a streamed call takes the next checks along.
    answer = await ctx.call(script("path-check"), query, stream=step == "done")
    return convert_result("path", answer, _Path).state

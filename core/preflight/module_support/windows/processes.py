"""Run programs on a Windows target, each in its own process."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Mapping, Sequence

from preflight.interfaces.module import TaskContext
from preflight.interfaces.target import ExecResult, Script
from preflight.module_support.windows.loading import SHARED, load_script


async def run_program(
    file: str,
    arguments: Sequence[str],
    ctx: TaskContext,
    *,
    line: str | None = None,
    folder: str = "",
    env: Mapping[str, str] | None = None,
    stream: bool = True,
) -> ExecResult:
    """Run ``file`` with ``arguments``. With ``stream``, its output becomes the task's output.

    ``line`` replaces the quoted arguments, for programs with their own quoting rules. Exit code 126
    with a ``preflight:`` line on stderr means that it could not start, and 127 that it is missing.
    """
    quoted = subprocess.list2cmdline(arguments) if line is None else line
    request = {"file": file, "arguments": list(arguments), "line": quoted, "folder": folder}
    script = load_script(SHARED, "run-program")
    return await run_isolated(script, request, ctx, env=env, stream=stream)


async def run_isolated(
    script: Script,
    data: Mapping[str, object],
    ctx: TaskContext,
    *,
    env: Mapping[str, str] | None = None,
    stream: bool = True,
) -> ExecResult:
    """Run a bundled script in its own process, passing ``data`` as JSON on stdin."""
    stdin = json.dumps(data).encode("ascii")  # ASCII is the same in every code page
    return await ctx.exec(script.text, stdin=stdin, env=env, stream=stream)

"""``powershell`` on Windows."""

from __future__ import annotations

import subprocess

from preflight.interfaces.module import TaskContext
from preflight.interfaces.target import ExecResult
from preflight.module_support.params import as_text
from preflight.module_support.windows.processes import run_isolated
from preflight.modules.powershell import (
    PowershellModule,
    PowershellParams,
    env_of,
    error_reporter,
    start_script,
)
from preflight.modules.shell import Created, MarkStep
from preflight.modules.windows.support import scripted
from preflight.modules.windows.support.programs import inspect_created


class WindowsPowershell(PowershellModule):
    """Runs a user's script in a new PowerShell process."""

    async def inspect_created(
        self, path: str, folder: str | None, ctx: TaskContext, step: MarkStep = ""
    ) -> Created:
        return await inspect_created(path, folder, ctx, step)

    async def expect_shell(self, params: PowershellParams, ctx: TaskContext) -> None:
        """Do nothing, because a Windows target always has PowerShell."""

    async def run(
        self, script: str, params: PowershellParams, ctx: TaskContext, *, mark: str = ""
    ) -> ExecResult:
        """Run ``script`` with its args, or as a check script whose result follows ``mark``."""
        arguments = [] if mark else [as_text(arg) for arg in params.args]
        data = {
            "script": script,
            "start": error_reporter() if mark else start_script(params),
            "line": subprocess.list2cmdline(arguments),
            "folder": params.working_dir or "",
            "mark": mark,
        }
        runner = scripted.script("run-script")
        return await run_isolated(runner, data, ctx, env=env_of(params), stream=not mark)


MODULE = WindowsPowershell()

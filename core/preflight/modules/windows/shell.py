"""``shell`` on Windows."""

from __future__ import annotations

from preflight.interfaces.module import TaskContext
from preflight.interfaces.target import ExecResult
from preflight.modules.powershell import PowershellParams
from preflight.modules.shell import ShellModule, ShellParams
from preflight.modules.support.params import as_text
from preflight.modules.windows.powershell import WindowsPowershell
from preflight.modules.windows.support.programs import path_exists, run_program


class WindowsShell(ShellModule):
    """Runs a program with Windows argument quoting."""

    async def path_exists(self, path: str, folder: str | None, ctx: TaskContext) -> bool:
        return await path_exists(path, folder, ctx)

    async def run(self, params: ShellParams, env: dict[str, str], ctx: TaskContext) -> ExecResult:
        """Run the program, or the script in PowerShell."""
        if params.cmd is None:
            script = PowershellParams(
                script=params.script,
                args=params.args,
                working_dir=params.working_dir,
                env=params.env,
                stop_on_error=True,
            )
            return await WindowsPowershell().run_script(script, ctx)
        arguments = [as_text(arg) for arg in params.args]
        return await run_program(
            params.cmd, arguments, ctx, folder=params.working_dir or "", env=env
        )


MODULE = WindowsShell()

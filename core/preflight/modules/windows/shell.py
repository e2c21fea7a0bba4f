"""``shell`` on Windows."""

from __future__ import annotations

import ntpath
from subprocess import list2cmdline

from preflight.interfaces.module import Args, CheckResult, TaskContext
from preflight.interfaces.target import ExecResult
from preflight.module_support.params import as_text, invalid
from preflight.module_support.windows.processes import run_program
from preflight.modules.powershell import PowershellParams
from preflight.modules.shell import Created, MarkStep, ShellModule, ShellParams, bind_shell
from preflight.modules.windows.powershell import WindowsPowershell
from preflight.modules.windows.support.programs import inspect_created
from preflight.scripting.shebang import read_shebang


class WindowsShell(ShellModule):
    """Runs a program with Windows argument quoting."""

    can_mark_in_script = False

    async def check(self, args: Args, ctx: TaskContext) -> CheckResult:
        """Refuse a script that is written for another program than PowerShell."""
        shebang = read_shebang(bind_shell(args).script or "")
        if shebang and not shebang.is_powershell:
            raise invalid(
                f"the script's #! line names {shebang.program}, but on Windows a script runs in "
                "PowerShell: start that program with cmd, or remove the line"
            )
        return await super().check(args, ctx)

    async def inspect_created(
        self, path: str, folder: str | None, ctx: TaskContext, step: MarkStep = ""
    ) -> Created:
        return await inspect_created(path, folder, ctx, step)

    async def run(self, params: ShellParams, env: dict[str, str], ctx: TaskContext) -> ExecResult:
        """Run the program, or the script in PowerShell."""
        if params.cmd is None:
            script = PowershellParams(
                script=params.script,
                args=params.args,
                working_dir=params.working_dir,
                env=params.env,
            )
            return await WindowsPowershell().run_script(script, ctx)
        arguments = [as_text(arg) for arg in params.args]
        is_cmd = ntpath.basename(params.cmd).lower() in ("cmd", "cmd.exe")
        line = _cmd_line(arguments) if is_cmd else None
        return await run_program(
            params.cmd, arguments, ctx, line=line, folder=params.working_dir or "", env=env
        )


def _cmd_line(arguments: list[str]) -> str | None:
    """Return the arguments of ``cmd.exe /c``, or ``None`` if the usual quoting suits them.

    cmd.exe knows no escaped quotes, and strips the outer ones of a command that starts with one.
    """
    start = next((n for n, word in enumerate(arguments, 1) if word.lower() in ("/c", "/k")), 0)
    command = arguments[start:]
    words = [word if '"' in word else list2cmdline([word]) for word in command]
    loses_quotes = "".join(words).startswith('"') and "".join(words).count('"') > 2
    if not start or not (loses_quotes or '"' in "".join(command)):
        return None
    return f'/s {list2cmdline(arguments[:start])} "{" ".join(words)}"'


MODULE = WindowsShell()

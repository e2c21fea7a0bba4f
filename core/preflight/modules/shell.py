"""The ``shell`` module: run an executable on the target."""

from __future__ import annotations

import posixpath
import re
import shlex
import signal
from typing import Annotated

import msgspec
from msgspec import Meta

from preflight.errors import ModuleError
from preflight.interfaces.module import ApplyResult, Args, CheckResult, Requirements, TaskContext
from preflight.interfaces.resources import COMMAND
from preflight.interfaces.target import ExecResult
from preflight.modules.support.builtin import Builtin
from preflight.modules.support.by_runtime import EVERYWHERE, ByRuntime
from preflight.modules.support.params import (
    Path_,
    Scalar,
    as_text,
    bind,
    invalid,
    is_windows_path,
    quote_path,
)
from preflight.modules.support.script_output import MAX_MESSAGE_CHARS, error_lines, only_line
from preflight.project.parsing.text_file import MISTYPED, UNEXPANDED

_ENV_NAME = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")
_MAX_DISPLAY_CHARS = 60
# Matches a command line mistaken for an executable: whitespace before any slash.
_COMMAND_LINE = re.compile(r"[^/]*\s(/.*|[^/]*)", re.DOTALL)
# These markers distinguish our failures from a command's own exit code 126 or 127.
_NOT_FOUND = "preflight: no such executable"
# The errors of various shells for a missing interpreter, such as "/bin/sh\r".
_NO_INTERPRETER = r": (not found|cannot execute: required file not found|.*: bad interpreter.*)$"
_NO_FOLDER = "preflight: no such working_dir"


class ShellParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """``cmd`` is one executable, and ``args`` are passed to it without shell expansion.

    The command is skipped if the path ``creates`` exists, relative to ``working_dir``. ``unless``
    overrides that: it is a read-only command that exits with 0 to skip, or with 1 to run.
    """

    cmd: Annotated[
        str, Meta(pattern=rf"^(?!{MISTYPED}|{UNEXPANDED}|$)", description="an executable")
    ]
    args: list[Scalar] = []
    creates: Path_ | None = None
    unless: Annotated[list[Scalar], Meta(min_length=1)] | None = None
    working_dir: Path_ | None = None
    env: dict[str, Scalar] = {}


class CommandModule:
    """The base of the modules that run a user's command, which ``creates`` can skip."""

    async def check_creates(
        self, path: str, folder: str | None, would_run: str, ctx: TaskContext
    ) -> CheckResult:
        """Test for ``path``, unless a failed attempt may have left it incomplete."""
        exists = not ctx.after_failure and await self.path_exists(path, folder, ctx)
        return CheckResult(
            needs_change=not exists,
            message=f"{path} exists" if exists else f"{would_run}: {path} is not there",
            resources=[(COMMAND, posixpath.join(folder or "", path))],
        )

    async def path_exists(self, path: str, folder: str | None, ctx: TaskContext) -> bool:
        """Return whether ``path`` exists, resolving a relative one in ``folder``."""
        quoted = quote_path(path)
        test = f"if [ -e {quoted} ] || [ -L {quoted} ]; then exit 0; else exit 3; fi\n"
        result = await ctx.exec(_enter(folder, otherwise="exit 3") + test, short=True)
        if result.exit_code not in (0, 3):
            raise ModuleError(f"cannot test for {path}: {_last_line(result)}")
        return result.exit_code == 0


class ShellModule(CommandModule):
    """Runs a program, except when ``unless`` or ``creates`` shows that it is not needed."""

    async def check(self, args: Args, ctx: TaskContext) -> CheckResult:
        """Run ``unless`` or test ``creates``. With neither, the command always runs."""
        params = bind_shell(args)
        would_run = f"would run {_display_command(params)}"
        if params.unless is not None:
            cmd, *rest = params.unless
            probe = msgspec.structs.replace(params, cmd=as_text(cmd), args=rest)
            result = await self.run(probe, _env(params), ctx)
            if result.exit_code not in (0, 1):
                hint = "; it must exit with 0 or 1: use [sh, -c, '… || exit 1'] for other codes"
                hint = hint * (result.exit_code < 126)  # higher codes: never started, or killed
                raise ModuleError(f"unless: {_failure_message(probe, result)}{hint}")
            needs_change = result.exit_code == 1
            message = (
                would_run if needs_change else f"{_display_command(probe)} finds nothing to do"
            )
            guard = (COMMAND, repr((params.unless, params.working_dir, params.env)))
            return CheckResult(
                needs_change=needs_change, message=only_line(result, message), resources=[guard]
            )
        if params.creates is not None:
            return await self.check_creates(params.creates, params.working_dir, would_run, ctx)
        return CheckResult(needs_change=True, message=would_run)

    async def apply(self, args: Args, ctx: TaskContext) -> ApplyResult:
        """Run the command, streaming its output. A non-zero exit code fails the task."""
        params = bind_shell(args)
        result = await self.run(params, _env(params), ctx)
        ctx.on_command(result)
        if result.exit_code != 0:
            raise ModuleError(_failure_message(params, result))
        return ApplyResult(message=only_line(result, f"ran {_display_command(params)}"))

    async def run(self, params: ShellParams, env: dict[str, str], ctx: TaskContext) -> ExecResult:
        """Run the command. If it cannot start, stderr ends with a marker for the cause."""
        return await ctx.exec(_script(params), env=env, stream=True)


def validate_env(env: dict[str, Scalar]) -> None:
    """Raise if the ``env`` param has an invalid variable name."""
    for name in env:
        if not _ENV_NAME.fullmatch(name):
            raise invalid(f"env: {name!r} is not a valid variable name")


def bind_shell(args: Args) -> ShellParams:
    """Validate the params with the rules that all platforms share."""
    params = bind(args, ShellParams)
    validate_env(params.env)
    if any("\0" in as_text(text) for text in (params.cmd, *params.args, *(params.unless or []))):
        raise invalid("cmd, args and unless must not contain a NUL character")
    if _COMMAND_LINE.fullmatch(params.cmd) and not is_windows_path(params.cmd):
        raise invalid(_cmd_hint(params))
    return params


def _env(params: ShellParams) -> dict[str, str]:
    return {name: as_text(value) for name, value in params.env.items()}


def _script(params: ShellParams) -> str:
    command = shlex.join([params.cmd, *map(as_text, params.args)])
    cmd = shlex.quote(params.cmd)
    missing = f"{{ echo {shlex.quote(_NOT_FOUND)} >&2; exit 127; }}"
    enter = _enter(params.working_dir, otherwise=f"echo {shlex.quote(_NO_FOLDER)} >&2; exit 126")
    return f"{enter}command -v -- {cmd} >/dev/null 2>&1 || {missing}\nexec {command}\n"


def _enter(folder: str | None, *, otherwise: str) -> str:
    if folder is None:
        return ""
    return f"unset CDPATH\ncd -- {quote_path(folder)} 2>/dev/null || {{ {otherwise}; }}\n"


def _failure_message(params: ShellParams, result: ExecResult) -> str:
    last = _last_line(result)
    if result.exit_code == 126 and last == _NO_FOLDER:
        return f"cannot enter working_dir {params.working_dir}: create it first"
    if result.exit_code == 127 and last == _NOT_FOUND:
        return f"executable {params.cmd!r} not found on the target; {_cmd_hint(params)}"
    if re.search(re.escape(params.cmd) + _NO_INTERPRETER, last):  # cmd itself exists
        problem = "a script whose first line names a missing interpreter"
        return f"{params.cmd} is {problem}: install that, or save the script with LF line endings"
    ended = f"{params.cmd} ended with exit code {result.exit_code}{_signal_suffix(result)}"
    return f"{last} ({ended})" if last else ended  # cause first, as summaries truncate


def _signal_suffix(result: ExecResult) -> str:
    """Return the name of the signal that the exit code indicates, in parentheses, or ""."""
    try:
        return f" ({signal.Signals(result.exit_code - 128).name})"
    except ValueError:
        return ""


def _cmd_hint(params: ShellParams) -> str:
    if not any(char in params.cmd for char in " |&;<>$\n"):
        return "install it, or use its full path"
    try:
        first, *rest = shlex.split(params.cmd)  # the rest may contain a password, so never show it
    except ValueError:
        first, rest = "", []
    if first and "=" not in first and not any(char in params.cmd for char in "|&;<>$*\n"):
        args = ", and list the rest under args" if rest else ""
        return f"cmd must be a single executable: use cmd: {first}{args}"
    return "cmd must be a single executable: for a command line, use cmd: sh and args: [-c, '…']"


def _last_line(result: ExecResult) -> str:
    lines = error_lines(result)
    return lines[-1][:MAX_MESSAGE_CHARS] if lines else ""


def _display_command(params: ShellParams) -> str:
    command = " ".join((params.cmd, *map(as_text, params.args)))
    command = " ".join(command.split())
    return (
        command if len(command) <= _MAX_DISPLAY_CHARS else command[: _MAX_DISPLAY_CHARS - 1] + "…"
    )


BUILTIN = Builtin(
    ShellParams,
    ByRuntime(ShellModule(), "shell"),
    Requirements(runtimes=EVERYWHERE),
    validate=bind_shell,
)

"""Runs a shell command, a script or a program.

```yaml
- name: List the videos
  shell: {script: "ls /srv/films | sort > /srv/playlist"}
- name: Make the machine's key
  shell:
    cmd: ssh-keygen
    args: [-q, -N, "", -f, /root/.ssh/id_rsa]
    creates: /root/.ssh/id_rsa
```

The command runs on every apply. To make the task idempotent, so that it skips the command when the
work is already done, set `creates` or `unless`. Any exit code other than 0 fails the task. The
command's standard input is empty. Otherwise it runs [much as it would under
`ssh`](../limits.md#compare-a-task-with-ssh-and-sudo).

## Write a shell script in a task

Unlike in Ansible, a `script` stops at the first command that fails, because it runs in `sh -e`. In
`a && b` and `a | b`, a failure of `a` does not stop the script, but a failure of `b` does. Write
`command || true` where a failure is fine. On many systems, `sh` is not Bash, so for `[[ … ]]`, `&>`
or `pipefail`, [begin the script with `#!/bin/bash`](#run-a-bash-python-or-node-script-shebang).

Put `cd FOLDER` on a line of its own. If `cd` fails in `cd FOLDER && command`, the following lines
run in the wrong folder.

The shell treats whatever `{{ … }}` inserts as code. To use a value as a literal string, apply the
filter `quote`, which adds the quotation marks for you, or pass the value in `env`:

```yaml
- shell: {script: "hostname | mail -s {{ target.name | quote }} root"}
- shell:
    script: hostname | mail -s "$SUBJECT" root
    env: {SUBJECT: "{{ target.name }}"}
```

## Run a Bash, Python or Node script (shebang)

A `script` that begins with a `#!` line runs in the program that the line names, and receives the
task's `args`:

```yaml
- shell:
    script: |
      #!/usr/bin/env python3
      import shutil, sys
      print(shutil.disk_usage(sys.argv[1]).free)
    args: [/srv]
```

A shell such as Bash or Zsh gets the option `-e`, so that it stops at the first command that fails.
`#!/usr/bin/env -S` works on every machine, and expands `${NAME}`.

The script is stored in [a private temporary
file](../limits.md#the-file-of-a-script-with-a--line), so it can start itself
again with `exec "$0"`.

The filter `quote` is only for shells. Pass values to other languages in `args`, and pass secrets
in `env`. To let a Python script import modules from `working_dir`, set `env: {PYTHONPATH: .}`.

## Find out why a command failed

The task's error begins with the line of output that is the likely cause. preflight picks that line
by its words, and can pick an earlier error that the command tolerated. Therefore also read the last
lines of output, which follow the error.

## Run a command again after it has failed

A command that fails or is interrupted may leave a half-written file at its `creates` path. For that
reason, and unlike in Ansible, the next run repeats the command even though the path exists.

The machine marks the path as unfinished in a
[tracking file](../runs.md#where-the-tracking-files-are-stored-on-a-machine), so a colleague's run
or a CI job repeats the command too, even if the task was renamed or moved. If you repair the file
by hand, the command still runs once more.

If a command must not run again after it has succeeded, use `unless` instead of `creates`.

A command that restarts the machine can look interrupted, and would then run again. Use the
param `unless` for such a command, instead of `creates`.

A failure that `ignore_errors` or `failed_when` accepts counts as a success, so the next run trusts
the path.

## Keep a background process running

preflight never kills what a finished command has left running. The task ends with its command, and
later output is discarded, so redirect any output that you want to keep:

```yaml
- shell: {script: "./player >player.log 2>&1 &"}
```

If the next task needs the result of background work, end the script with `wait`.

A cancel or a timeout sends SIGTERM to all processes of an unfinished command, and SIGKILL one
second later. A clean-up in a `trap` must finish within that second.

Nothing restarts a background process after a crash or a reboot. For that, make the program a
[service](service.md), or an [app](../../guides/own-app.md) if it has a window.

## Run scripts and programs on Windows

A `script` runs like a [powershell](powershell.md) task, whose page explains errors and quoting.
A `#!` line that names another program than PowerShell fails the task.

`cmd` finds a program as PowerShell does. The arguments of a batch file cannot contain `%` or `"`.
"""

from __future__ import annotations

import posixpath
import re
import shlex
import signal
from collections.abc import AsyncGenerator, Iterator
from contextlib import asynccontextmanager, suppress
from typing import Annotated, Literal, cast

import msgspec
from msgspec import Meta
from msgspec.structs import replace

from preflight.advice import Advice
from preflight.errors import ErrorParts, ModuleError, NotStartedError, TargetError
from preflight.events import NO_FACTS, Change, MessageFacts
from preflight.events.masking import truncate
from preflight.events.masking.excerpts import excerpt
from preflight.interfaces.declarations import Command
from preflight.interfaces.effects import Effects
from preflight.interfaces.module import ApplyResult, Args, CheckResult, Requirements, TaskContext
from preflight.interfaces.resources import COMMAND
from preflight.interfaces.target import SHARES_SHELL, Become, ExecResult
from preflight.launchers import is_launcher
from preflight.module_support.builtin import Builtin
from preflight.module_support.by_runtime import EVERYWHERE, ByRuntime
from preflight.module_support.discards import with_discards
from preflight.module_support.effects import command_effects
from preflight.module_support.params import (
    Path_,
    Scalar,
    as_text,
    bind,
    invalid,
    is_windows_path,
    quote_path,
)
from preflight.module_support.script_output import (
    MAX_MESSAGE_CHARS,
    error_lines,
    expect,
    only_line,
)
from preflight.module_support.trial import Machine, Trial
from preflight.parsing.nested import as_list
from preflight.parsing.text_file import MISTYPED, UNEXPANDED
from preflight.project.playbook.model import TaskSpec, is_builtin_action
from preflight.scripting.failed_output import (
    failure_cause,
    last_error_line,
    terminal_lines,
)
from preflight.scripting.posix import IS_MISSING, hold_back
from preflight.scripting.script_file import NO_PLACE
from preflight.scripting.shebang import NO_PROGRAM, launch_script, needs_file, read_shebang
from preflight.scripting.user_session import in_session, session_hint
from preflight.system.patterns import lazy_pattern
from preflight.system.terminal_text import without_decoration
from preflight.warnings import NamedWarning, Warn, script_warning

_ENV_NAME = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")
_MAX_DISPLAY_CHARS = 60
# Matches a command line mistaken for an executable: whitespace before any slash.
_COMMAND_LINE = re.compile(r"[^/]*\s(/.*|[^/]*)", re.DOTALL)
_CANNOT_RUN = (126, 127)  # the exit codes of a shell for a command that it could not start
# These markers distinguish our failures from a command's own exit code 126 or 127.
_NOT_FOUND = "preflight: no such executable"
# The errors for a missing interpreter, such as "/bin/sh\r". Dash and BusyBox name the program as it
# was given, and Bash names its full path.
_NO_INTERPRETER = r".*: exec: (?:line \d+: )?(?P<program>.+): not found"
_NO_INTERPRETER_IN_BASH = (
    r"(?P<speaker>[^:]+): (?:line \d+: )?(?P<program>.+?): "
    r"(?:cannot execute: required file not found|[^:]*: bad interpreter.*)"
)
NO_FOLDER = "preflight: no such working_dir"
_CANNOT_START = "preflight: cannot start: "  # on Windows, followed by the cause
_PATH_EXISTS = """
if pf_exists; then
  if pf_is_unfinished; then echo unfinished; else echo exists; fi
elif ! is_missing "$pf_path"; then echo "$cause" >&2; exit 1
fi
"""
CREATE_MARKER = "[void][IO.Directory]::CreateDirectory($env:MARKER)"

# Programs that pass their arguments to a shell, or to which its operators mean something.
_INTERPRETER = re.compile(
    r"(?i)(.*[/\\])?(\w*sh|busybox|env|envsubst|cmd|powershell|wsl|su|watch|tr|expr|test)(\.exe)?"
)
_WARNING = re.compile(rb"^preflight-(warning|missing|refusal): ([^\r\n]+)", re.MULTILINE)
_GUARDS = "PREFLIGHT_GUARDS"
_FILE_TOOL = re.compile(r"(.*/)?(rm|cp|mv|ln|ls|cat|chmod|chown|chgrp|mkdir|touch)")
_SUDO_CANNOT_ASK = lazy_pattern(
    r"(?i)sudo(-rs)?: (a (password|terminal) is required|no tty present|interactive authentication)"
)
_BECOME_HINT = f"instead of sudo, set 'become: true' in the task{Advice.EXEC_AS_ROOT}"
_ROOT_HINT = f"if it needs root, set 'become: true' in the task{Advice.EXEC_AS_ROOT}"
_INSTALL_HINT = "install it, or use its full path"
# A name with a slash is left out, since the file may exist while its interpreter is missing.
_NOT_ON_PATH = re.compile(r": [^\s/:]+: (command )?not found$")
_VARIABLE = re.compile(r"\$\{?([A-Z][A-Z_]+)\}?/")
_PATTERN = re.compile(r"^~/|\*")
_TEMPLATE = re.compile(r"\{\{.*?\}\}", re.DOTALL)


Created = Literal["missing", "exists", "unfinished"]
MarkStep = Literal["", "begin", "failed", "done"]
Script = Annotated[str, Meta(min_length=1, description="a non-empty script")]
_Executable = Annotated[
    str, Meta(pattern=rf"^(?!{MISTYPED}|{UNEXPANDED}|$)", description="an executable")
]


class ShellParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    script: Script | None = None
    """A [script](#write-a-shell-script-in-a-task) for `sh`, for the program in its `#!` line, or
    for PowerShell on Windows. Set this or `cmd`."""
    cmd: _Executable | None = None
    """One program, which runs without a shell."""
    args: list[Scalar] = []
    """Arguments, which are passed unchanged. A script sees them as `$1`, `$2` and so on, or as
    `$args` on Windows."""
    creates: Path_ | None = None
    """If this path exists, the command is skipped. A relative path is relative to `working_dir`. On
    POSIX, even a broken symbolic link counts as existing."""
    unless: Annotated[list[Scalar], Meta(min_length=1)] | None = None
    """A test that changes nothing, given as a program and its arguments. If the test exits with 0,
    the command is skipped. If the test exits with 1, the command runs. Any other exit code fails
    the task. If you set `unless`, `creates` is ignored."""
    working_dir: Path_ | None = None
    """The working directory."""
    env: dict[str, Scalar] = {}
    """Environment variables."""

    def __post_init__(self) -> None:
        if (self.script is None) == (self.cmd is None):
            raise ValueError("set either script or cmd")


class CommandModule:
    """The base of the modules that run a user's command, which ``creates`` can skip."""

    async def check_creates(
        self, path: str, folder: str | None, would_run: CheckResult, ctx: TaskContext
    ) -> CheckResult:
        """Test for ``path``, unless a failed attempt may have left it incomplete."""
        resources = [(COMMAND, posixpath.join(folder or "", path))]
        # A review binds that it runs, but not why: maybe only one controller knows of a failure.
        essential = [Change(path=path, after="created")]
        check = replace(would_run, resources=resources, essential=essential)
        found = "unfinished" if ctx.after_failure else await self.inspect_created(path, folder, ctx)
        if found == "unfinished" and not ctx.trusts_guard_path:
            return replace(check, message=f"{check.message}: an earlier attempt did not finish")
        if found == "missing":
            return replace(check, message=f"{check.message}: {path} is not there")
        return replace(check, needs_change=False, message=f"{path} exists", message_facts=NO_FACTS)

    async def inspect_created(
        self, path: str, folder: str | None, ctx: TaskContext, step: MarkStep = ""
    ) -> Created:
        """Inspect ``path``, resolving a relative one in ``folder``. A ``step`` updates its mark.

        Raises :class:`ModuleError` if the target cannot tell.
        """
        from preflight.modules.unfinished import mark_functions

        path = posixpath.join(folder or "", path)
        header = SHARES_SHELL if path.startswith("/") and not step else ""
        update = f"pf_{step}\n" if step else ""
        script = f"{header}\n{mark_functions(path)}{update}{IS_MISSING}{_PATH_EXISTS}"
        result = await ctx.exec(script, short=True, is_change=step == "done")
        expect(result, f"cannot tell whether {path} exists")
        if result.stdout.endswith(b"unfinished\n"):
            return "unfinished"
        return "exists" if result.stdout.endswith(b"exists\n") else "missing"

    @asynccontextmanager
    async def marking(
        self, path: str | None, folder: str | None, ctx: TaskContext, *, has_begun: bool = False
    ) -> AsyncGenerator[TaskContext]:
        """Mark ``path`` as unfinished, until the command in the block has succeeded.

        With ``has_begun``, the command's own script writes the mark, and this only ends it.
        """
        if path is None or ctx.dry_run:
            yield ctx
            return
        results: list[ExecResult] = []

        def on_command(result: ExecResult) -> None:
            results.append(result)
            ctx.on_command(result)

        async def end(*, has_run: bool) -> None:
            is_done = has_run and _is_accepted(results[0], ctx)
            with suppress(ModuleError, TargetError):  # the command's own result is what counts
                found = await self.inspect_created(
                    path, folder, ctx, "done" if is_done else "failed"
                )
                if is_done and found == "missing":
                    ctx.pipeline.on_still_pending()

        early = replace(ctx, next_checks=None)  # they travel with the last request
        if not has_begun:
            await self.inspect_created(path, folder, early, "begin")
        try:
            yield replace(early, on_command=on_command)
        except ModuleError as exc:
            await end(has_run=bool(results) and not isinstance(exc, NotStartedError))
            raise
        await end(has_run=True)

    def relay_warnings(self, result: ExecResult, ctx: TaskContext) -> None:
        """Report the warnings that the script of a built-in action has printed.

        In a dry run, earlier tasks may still supply what is ``missing``, so the task waits instead.
        """
        for kind, line in (*_WARNING.findall(result.stdout), *_WARNING.findall(result.stderr)):
            warning = script_warning(line.decode(errors="replace"))
            if kind == b"missing" and ctx.unapplied:
                raise ModuleError(warning.text)
            if warning.name == Warn.SCREEN_DARK and ctx.unapplied:
                continue  # the pending changes may correct the hours or the time zone
            # The first tells of files that were saved, and a pending change may install git-lfs.
            if kind == b"warning" and (
                warning.name == Warn.LOCAL_CHANGES_DISCARDED
                or (warning.name == Warn.LFS_POINTER and ctx.unapplied)
            ):
                warning = warning.name.saying(warning.text, is_advisory=True)
            ctx.warn(warning)
            gate = ctx.run.warning_gate
            if kind == b"refusal" and (
                error := gate.item_error(ctx.target.name, ctx.task, ctx.item_index)
            ):
                raise error

    def with_guards(self, env: dict[str, Scalar], ctx: TaskContext) -> dict[str, Scalar]:
        """Tell an action's script which of the warnings that it lists must stop its change."""
        if _GUARDS not in env:
            return env
        gate, names = ctx.run.warning_gate, as_text(env[_GUARDS]).split()
        errors = (n for n in names if gate.policy.is_error(n) and n not in ctx.ignored_warnings)
        return env | {_GUARDS: " ".join(errors)}

    def record(self, result: ExecResult, ctx: TaskContext) -> None:
        """Pass on the result of the user's command, and its warnings."""
        ctx.on_command(result)
        self.relay_warnings(result, ctx)


class ShellModule(CommandModule):
    """Runs a program, except when ``unless`` or ``creates`` shows that it is not needed."""

    can_mark_in_script = True  # which saves two round trips

    async def check(self, args: Args, ctx: TaskContext) -> CheckResult:
        """Run ``unless`` or test ``creates``. With neither, the command always runs."""
        params = bind_shell(args)
        would_run = check_that_runs(_quoted(params))
        if params.unless is not None:
            cmd, *rest = params.unless
            probe = replace(params, script=None, cmd=as_text(cmd), args=rest)
            result = await self.run(probe, _env(params), ctx)
            if result.exit_code not in (0, 1):
                problem = _start_failure(probe, result) or _failure(probe, result, ctx).message
                if result.exit_code < 126:  # higher codes: never started, or killed
                    if is_builtin_action(ctx.folder):
                        raise ModuleError(_last_line(result) or problem)
                    problem += "; it must exit with 0 or 1: "
                    problem += "use [sh, -c, '… || exit 1'] for other codes"
                raise command_error(f"unless: {problem}", result)
            self.relay_warnings(result, ctx)
            check = would_run if result.exit_code == 1 else check_without_work(_quoted(probe))
            if line := only_line(result, ""):
                check = replace(check, message=line, message_facts=NO_FACTS)
            guard = (COMMAND, repr((params.unless, params.working_dir, params.env)))
            return with_discards(replace(check, resources=[guard]), result, ctx)
        if params.creates is not None:
            return await self.check_creates(params.creates, params.working_dir, would_run, ctx)
        return would_run

    async def apply(self, args: Args, ctx: TaskContext) -> ApplyResult:
        """Run the command, streaming its output. A non-zero exit code fails the task."""
        params = bind_shell(args)
        params = replace(params, env=self.with_guards(params.env, ctx))
        path = params.creates if params.unless is None else None
        if self.can_mark_in_script and _ends_own_mark(params, ctx):
            path = None
        has_begun = self.can_mark_in_script
        async with self.marking(path, params.working_dir, ctx, has_begun=has_begun) as inner:
            result = await self.run(params, _env(params), inner)
            self.record(result, inner)
            if problem := _start_failure(params, result):
                raise NotStartedError(problem)
            if result.exit_code != 0:
                raise _failure(params, result, ctx)
        lines = len((params.script or "").strip().splitlines())
        if lines > 1:
            return result_of_run(result, NO_FACTS, unquoted=f"a script of {lines} lines")
        return result_of_run(result, _quoted(params))

    async def run(self, params: ShellParams, env: dict[str, str], ctx: TaskContext) -> ExecResult:
        """Run the command. If it cannot start, stderr ends with a marker for the cause."""
        stdin = ctx.run.stdin
        exports, env = hold_back(env)
        script = _script(params, exports, ctx.become)
        if params.creates is not None and params.unless is None and not ctx.dry_run:
            from preflight.modules.unfinished import exec_marked

            path = posixpath.join(params.working_dir or "", params.creates)
            ends = _ends_own_mark(params, ctx)
            return await exec_marked(script, path, ctx, stdin=stdin, env=env, ends=ends)
        # Only the guard of a built-in action gets an answer here. A NUL must fail it alone.
        if not stdin and "\0" not in "".join([*env.values(), exports]):
            others = "".join(f"export {name}={shlex.quote(text)}\n" for name, text in env.items())
            if isinstance(answer := await ctx.answer_from_batch(others + script), ExecResult):
                for line in answer.text.splitlines():
                    ctx.output("out", line)
                for line in answer.error_text.splitlines():
                    ctx.output("err", line)
                return answer
        return await ctx.exec(script, stdin=stdin, env=env, stream=True)


def _ends_own_mark(params: ShellParams, ctx: TaskContext) -> bool:
    """Return whether the command can run in a subshell, after which its script ends the mark.

    The script knows only the exit code, and not what the task's conditions make of it. In a
    subshell, ``$$`` is not the process that an ``exec`` replaces.
    """
    return ctx.accepts_result is None and "$$" not in (params.script or "")


def _is_accepted(result: ExecResult, ctx: TaskContext) -> bool:
    return ctx.accepts_result(result) if ctx.accepts_result else result.exit_code == 0


def validate_env(env: dict[str, Scalar]) -> None:
    """Raise if the ``env`` param has an invalid variable name."""
    for name in env:
        if not _ENV_NAME.fullmatch(name):
            raise invalid(f"env: {name!r} is not a valid variable name")


def bind_shell(args: Args) -> ShellParams:
    """Validate the params with the rules that all platforms share."""
    params = bind(args, ShellParams)
    validate_env(params.env)
    if any("\0" in as_text(text) for text in (*_words(params), *(params.unless or []))):
        raise invalid("script, cmd, args and unless must not contain a NUL character")
    if params.cmd and _COMMAND_LINE.fullmatch(params.cmd) and not is_windows_path(params.cmd):
        raise invalid(_cmd_hint(params.cmd))
    return params


def _env(params: ShellParams) -> dict[str, str]:
    return {name: as_text(value) for name, value in params.env.items()}


def _words(params: ShellParams) -> list[str]:
    """Return the script or program, followed by the arguments."""
    return [params.script or params.cmd or "", *map(as_text, params.args)]


def _script(params: ShellParams, exports: str, become: Become | None) -> str:
    prepare = exports + _enter(params.working_dir)
    prepare = in_session(prepare, become, has_folder=params.working_dir is not None)
    text, *words = _words(params)
    if params.script and needs_file(text):
        return launch_script(text, words, prepare)
    command, args = shlex.quote(text), shlex.join(words)
    if params.script is not None:  # unlike sh -c, eval keeps it out of process listings
        return f"{prepare}set -e -- {args}\neval {command}\n"
    missing = f"{{ echo {shlex.quote(_NOT_FOUND)} >&2; exit 127; }}"
    call = shlex.join([text, *words])
    return f"{prepare}command -v -- {command} >/dev/null 2>&1 || {missing}\nexec {call}\n"


def _enter(folder: str | None) -> str:
    if folder is None:
        return ""
    otherwise = f"echo {shlex.quote(NO_FOLDER)} >&2; exit 126"
    return f"unset CDPATH\ncd -- {quote_path(folder)} 2>/dev/null || {{ {otherwise}; }}\n"


def _start_failure(params: ShellParams, result: ExecResult) -> str:
    """Return why the command never started, or an empty string if it may have run."""
    last = _last_line(result)
    if result.exit_code == 126 and last.startswith(_CANNOT_START):
        return f"cannot start {params.cmd}: {last.removeprefix(_CANNOT_START)}"
    if params.cmd and result.exit_code == 127 and last == _NOT_FOUND:
        return f"executable {params.cmd!r} not found on the target; {_cmd_hint(params.cmd)}"
    shebang = read_shebang(params.script or "")
    if shebang and result.exit_code == 127 and last == NO_PROGRAM:
        return (
            f"the script's #! line names {shebang.written_program}, which was not found on the "
            "target: install it, or remove the line if the script is meant for sh"
        )
    if shebang and result.exit_code == 126 and last == NO_PLACE:
        return (
            "cannot store the script, because the temporary folders and the home folder are full "
            "or read-only: free some space, with a script that has no #! line and so needs no file"
        )
    return folder_failure(params.working_dir, result)


def folder_failure(folder: str | None, result: ExecResult) -> str:
    """Return the error if a command did not start because of its ``working_dir``, or ""."""
    if result.exit_code == 126 and _last_line(result) == NO_FOLDER:
        return f"cannot enter working_dir {folder}: create it first, or allow access"
    return ""


def command_error(ended: str, result: ExecResult, cause: str = "", hint: str = "") -> ModuleError:
    """Return the error of a command that has failed. The cause is first, as summaries truncate."""
    if not cause:
        return ModuleError(ended).with_parts(ErrorParts(exit_code=result.exit_code))
    advice = f"; {hint}" if hint else ""
    parts = ErrorParts(exit_code=result.exit_code, cause=cause, ending=ended + advice)
    return ModuleError(f"{cause} ({ended}){advice}").with_parts(parts)


def _failure(params: ShellParams, result: ExecResult, ctx: TaskContext) -> ModuleError:
    if params.cmd and _lacks_interpreter(params.cmd, result):
        problem = "a script whose first line names a missing interpreter"
        fix = "install that, or save the script with LF line endings"
        return command_error(f"{params.cmd} is {problem}: {fix}", result)
    name = params.cmd or "the script"
    last = last_error_line(result, ctx.mask)
    is_our_script = is_launcher(name) or is_builtin_action(ctx.folder)
    if is_our_script and result.exit_code not in _CANNOT_RUN:
        cause = last  # our scripts end with their own diagnosis
    else:
        cause = failure_cause(result, ctx.mask)
    cause = excerpt(cause, MAX_MESSAGE_CHARS)
    if cause and is_launcher(name):  # its exit code would be taken for the app's
        return command_error(cause, result)
    ended = f"{name} ended with exit code {result.exit_code}{_signal_suffix(result)}"
    hint = session_hint(cause, ctx.become) or session_hint(last, ctx.become)
    if _SUDO_CANNOT_ASK.search(f"{cause}\n{last}"):
        hint = _BECOME_HINT
    if not hint and not is_our_script:
        hint = _usual_fix(cause, result, ctx)
    return command_error(ended, result, cause, hint)


def _usual_fix(cause: str, result: ExecResult, ctx: TaskContext) -> str:
    """Return the fix for a missing program or missing privileges, or an empty string."""
    if result.exit_code == 127 and _NOT_ON_PATH.search(cause):
        return _INSTALL_HINT
    is_denied = cause.endswith("Permission denied") and result.exit_code not in _CANNOT_RUN
    return _ROOT_HINT if is_denied and not ctx.become else ""


def _lacks_interpreter(cmd: str, result: ExecResult) -> bool:
    """Return whether the shell could not start ``cmd`` itself, although it has found the file.

    A program that ``cmd`` has tried to start causes similar messages, which must not count.
    """
    if result.exit_code not in _CANNOT_RUN:
        return False
    # The program never ran, so the shell's refusal is at the end. Bash may add one more line.
    return any(_is_refusal_of(cmd, line) for line in terminal_lines(result.error_text)[-2:])


def _is_refusal_of(cmd: str, refusal: str) -> bool:
    if found := re.fullmatch(_NO_INTERPRETER, refusal):
        return found["program"] == cmd
    if found := re.fullmatch(_NO_INTERPRETER_IN_BASH, refusal):
        name = posixpath.basename(cmd)
        has_started = posixpath.basename(found["speaker"]) == name
        return posixpath.basename(found["program"]) == name and not has_started
    return False


def _signal_suffix(result: ExecResult) -> str:
    """Return the name of the signal that the exit code indicates, in parentheses, or ""."""
    try:
        return f" ({signal.Signals(result.exit_code - 128).name})"
    except ValueError:
        return ""


def _cmd_hint(cmd: str) -> str:
    if not any(char in cmd for char in " |&;<>$\n"):
        if cmd.startswith(("./", "../")):
            return "if it is on the controller, copy it with a 'file' task, and use its full path"
        return _INSTALL_HINT
    try:
        first, *rest = shlex.split(cmd)  # the rest may contain a password, so never show it
    except ValueError:
        first, rest = "", []
    if first and "=" not in first and not any(char in cmd for char in "|&;<>$*\n"):
        args = ", and list the rest under args" if rest else ""
        return f"cmd must be a single executable: use cmd: {first}{args}"
    return "cmd must be a single executable: for a command line, write script instead of cmd"


def _last_line(result: ExecResult) -> str:
    lines = error_lines(result)
    return excerpt(lines[-1], MAX_MESSAGE_CHARS) if lines else ""


def _quoted(params: ShellParams) -> MessageFacts:
    line = " ".join(" ".join(_words(params)).split())
    command = truncate(line, _MAX_DISPLAY_CHARS)  # not masked first: stored reviews have its hash
    return MessageFacts(command=command, is_cut=command != line)


def check_that_runs(quoted: MessageFacts) -> CheckResult:
    message = f"would run {quoted.command or 'the script'}"
    facts = replace(quoted, outcome="would_run")
    return CheckResult(needs_change=True, message=message, message_facts=facts)


def check_without_work(guard: MessageFacts) -> CheckResult:
    message = f"{guard.command} finds nothing to do"
    facts = replace(guard, outcome="nothing_to_do")
    return CheckResult(needs_change=False, message=message, message_facts=facts)


def result_of_run(
    result: ExecResult, quoted: MessageFacts, *, unquoted: str = "the script"
) -> ApplyResult:
    """Report a command's output if that is one short line, and otherwise what has run."""
    if line := without_decoration(only_line(result, "")):
        return ApplyResult(message=line)
    facts = replace(quoted, outcome="ran")
    return ApplyResult(message=f"ran {quoted.command or unquoted}", message_facts=facts)


def lint_command(task: TaskSpec, guard: str) -> Iterator[NamedWarning]:
    """Warn about expansions that the params of a command module do not get."""
    if "*" in _untemplated(creates := task.params.get("creates")):
        message = f"creates: {creates!r} is a literal path, so * is not expanded"
        example = ", as in [sh, -c, 'ls PATTERN || exit 1']" if guard == "unless" else ""
        yield Warn.LITERAL_WILDCARD.saying(f"{message}: write {guard!r} for a pattern{example}")
    env = task.params.get("env")
    if not isinstance(env, dict):
        return
    for name, value in cast("dict[object, object]", env).items():
        own_name = re.escape(str(name))
        if match := re.search(rf"\$(env:|\{{)?{own_name}\b\}}?|%{own_name}%", _untemplated(value)):
            yield Warn.UNEXPANDED_VARIABLE.saying(
                f"env: {match[0]} is not expanded in {name}: write {{{{ env.{name} }}}}"
            )


def _lint(task: TaskSpec) -> Iterator[NamedWarning]:
    yield from lint_command(task, guard="unless")
    cmd, script = task.params.get("cmd"), task.params.get("script")
    args = [str(arg) for arg in as_list(task.params.get("args"))]
    if not (isinstance(script, str) or _INTERPRETER.fullmatch(str(cmd))):
        yield from _lint_arguments(str(cmd), args)


def _lint_arguments(cmd: str, args: list[str]) -> Iterator[NamedWarning]:
    """Warn about arguments that were written for a shell."""
    for arg in args:
        problem = f"args: {arg!r} is not expanded, because no shell runs"
        if match := _VARIABLE.match(arg):  # Preflight 1.0 expanded these over SSH
            yield NamedWarning(
                Warn.UNEXPANDED_VARIABLE,
                f"{problem}: write {{{{ env.{match[1]} }}}}",
                is_advisory=not _FILE_TOOL.fullmatch(cmd),  # ssh or sed may be meant to get it
            )
        elif _FILE_TOOL.fullmatch(cmd) and _PATTERN.search(_untemplated(arg)):
            yield Warn.LITERAL_WILDCARD.saying(f"{problem}: write the command as script")


def _untemplated(value: object) -> str:
    return _TEMPLATE.sub("x", str(value))


def _trial(machine: Machine) -> Trial:
    """A command that creates a temporary folder."""
    marker = machine.path("shell")
    command: Args = {"cmd": "mkdir", "args": [marker]}
    if machine.windows:
        arguments = ["-NoProfile", "-Command", CREATE_MARKER]
        command = {"cmd": "powershell.exe", "args": arguments, "env": {"MARKER": marker}}
    return Trial([("shell", {**command, "creates": marker})])


def _always_changes(args: Args) -> bool:
    return args.get("unless") is None and args.get("creates") is None


def _tests_only_a_path(args: Args) -> bool:
    return args.get("unless") is None and args.get("creates") is not None


def _intent(args: Args) -> str:
    words = [args.get("script") or args.get("cmd"), *as_list(args.get("args"))]
    return " ".join(map(str, words))


def _changed_meaning(args: Args) -> str:
    has_shebang = read_shebang(str(args.get("script")))
    return "a script now runs in the program that its #! line names" if has_shebang else ""


def _effects(args: Args) -> Effects:
    return command_effects(args, "unless")


BUILTIN = Builtin(
    ShellParams,
    ByRuntime(ShellModule(), "shell"),
    Requirements(runtimes=EVERYWHERE, batchable=_tests_only_a_path),
    validate=bind_shell,
    category="commands",
    effects=_effects,
    intent=_intent,
    lint=_lint,
    command=Command(scripts=("script",), changed_meaning=_changed_meaning),
    ansible={
        "command": "{cmd: ldconfig, args: [-v]}",
        "shell raw script": "{script: 'ls /srv | wc -l'}",
    },
    param_hints={
        "argv": "write its first entry as 'cmd', and the others as 'args'",
        "chdir": "write 'working_dir'",
        "executable": "begin 'script' with a line such as #!/bin/bash",
    },
    trial=_trial,
    creates_files=True,
    always_changes=_always_changes,
)

"""Runs a PowerShell script.

```yaml
- name: Empty the print queue
  powershell:
    check_script: "[bool](Get-PrintJob -PrinterName Tickets)"
    script: Get-PrintJob -PrinterName Tickets | Remove-PrintJob
```

The script runs on every apply, unless `check_script`, `check_file` or `creates` shows that it is
not needed. If the script runs external programs, such as an `.exe`, the task also fails if the last
of these programs fails. To ignore that program's exit code, end the script with `exit 0`.

The script stops, and the task fails, at the first PowerShell command that fails. Where an error is
expected, add `-ErrorAction SilentlyContinue` to that command, or set `stop_on_error: false`. What a
program prints to stderr is not an error. However, Windows PowerShell 5.1 turns that output into an
error if the script redirects it, as with `2>&1` or `2>$null`, so leave out such a redirection.

PowerShell treats whatever `{{ value }}` inserts as code. To use the value as a literal string,
write `{{ value | quote('powershell') }}`, or pass it in `args` or `env`.

Windows runs the script in Windows PowerShell 5.1. Other targets need `pwsh`.

## Start a program from a PowerShell script

A program that you start with `Start-Process` may be killed when the connection closes. Add `-Wait`,
so that the script waits for the program to finish. To keep a program running, use a
[scheduled_task](scheduled_task.md).
"""

from __future__ import annotations

import json
import re
import secrets
import shlex
from functools import partial
from typing import cast

import msgspec
from msgspec.structs import replace

from preflight.errors import ModuleError, NotStartedError, Reason
from preflight.events import MessageFacts
from preflight.events.masking.excerpts import excerpt
from preflight.interfaces.declarations import Command, SourceParams
from preflight.interfaces.effects import Effects
from preflight.interfaces.module import ApplyResult, Args, CheckResult, Requirements, TaskContext
from preflight.interfaces.target import ExecResult
from preflight.module_support.builtin import Builtin
from preflight.module_support.by_runtime import EVERYWHERE, ByRuntime
from preflight.module_support.discards import with_discards
from preflight.module_support.effects import command_effects
from preflight.module_support.elevation import Elevation
from preflight.module_support.params import (
    ControllerPath,
    Path_,
    Scalar,
    as_text,
    bind,
    invalid,
    quote_path,
    source_text,
)
from preflight.module_support.script_output import (
    MAX_MESSAGE_CHARS,
    NO_TOOL,
    assign,
    error_lines,
    expect,
)
from preflight.module_support.trial import Machine, Trial
from preflight.module_support.windows.loading import SHARED, load_script
from preflight.modules.powershell_errors import (
    displays_record,
    hiding_record,
    last_error,
    without_record,
)
from preflight.modules.shell import (
    CREATE_MARKER,
    NO_FOLDER,
    CommandModule,
    Script,
    check_that_runs,
    check_without_work,
    command_error,
    folder_failure,
    lint_command,
    result_of_run,
    validate_env,
)
from preflight.project.playbook.model import OtherModule, is_builtin_action
from preflight.scripting.failed_output import (
    failure_cause,
    last_error_line,
    without_credential_values,
)
from preflight.scripting.posix import hold_back

_REQUIRES_ADMINISTRATOR = re.compile(r"(?im)^#Requires\s+-RunAsAdministrator")
_FIND_PWSH = (
    f"shell=$(command -v pwsh || command -v powershell) || {{ echo pwsh >&2; exit {NO_TOOL}; }}"
)
# The script arrives on stdin, so it has no length limit and stays out of process listings. It is
# stored in a private directory while it runs.
_RUN = f"""
shell=$(eval "$exports"; command -v pwsh || command -v powershell) || {_FIND_PWSH}
work=$(mktemp -d) || exit 1
trap 'rm -rf "$work"' EXIT
trap 'exit 143' TERM HUP INT
cat >"$work/script.ps1" || exit 1
if [ "$(wc -c <"$work/script.ps1")" -ne "$size" ]; then
  echo 'the script was truncated in transit and was not run' >&2
  exit 1
fi
printf '%s' "$wrapper" >"$work/start.ps1" || exit 1
unset CDPATH
cd -- "$folder" 2>/dev/null || {{ echo '{NO_FOLDER}' >&2; exit 126; }}
NO_COLOR=1 POWERSHELL_TELEMETRY_OPTOUT=1 POWERSHELL_UPDATECHECK=Off
export NO_COLOR POWERSHELL_TELEMETRY_OPTOUT POWERSHELL_UPDATECHECK
(eval "$exports"; exec "$shell" -NoProfile -NonInteractive -File "$work/start.ps1" "$@" </dev/null)
"""
# The script itself stays unchanged, since it may be signed. $? is false if it could not start.
# Splatting $args would turn -Switch:$false into two arguments. -File splits --url=http://host at
# the colon, although no parameter has such a name, so it is joined again.
_START = """\
$global:LASTEXITCODE = 0
$preflightFlags = @{}
$preflightArgs = @(& {
    for ($i = 0; $i -lt $args[0].Count; $i++) {
        $name, $value = $args[0][$i], $args[0][$i + 1]
        if ($value -is [bool] -or $value -is [switch]) {
            $preflightFlags[$name.Trim('-:')] = $value
            $i++
        }
        elseif ($name -like '-*=*' -and
            [Environment]::GetCommandLineArgs() -ccontains ($name.TrimEnd(':') + ":$value")) {
            $name.TrimEnd(':') + ":$value"
            $i++
        }
        else { $name }
    }
} $args)
& ($PSCommandPath -replace 'start\\.ps1$', 'script.ps1') @preflightArgs @preflightFlags
if (-not $? -and -not $LASTEXITCODE) { exit 1 }
exit $LASTEXITCODE
"""
# The last output object is the result, printed after a random marker. The rest passes through.
_CHECK = """\
$ErrorActionPreference = 'Stop'
$out = @(& (Join-Path $PSScriptRoot 'script.ps1'))
if ($LASTEXITCODE) { exit $LASTEXITCODE }
if ($out.Count -gt 1) { $out[0..($out.Count - 2)] | Out-String -Stream }
if ($out.Count -gt 0) { 'MARK' + (ConvertTo-Json -InputObject $out[-1] -Compress -Depth 3) }
"""
# POSIX keeps only the low byte of an exit code, which would turn 256 into a success.
_POSIX_EXIT = "if ($LASTEXITCODE -and $LASTEXITCODE % 256 -eq 0) { exit 255 }\nexit $LASTEXITCODE"


class PowershellParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    script: Script | None = None
    """The text of the script. Set this or `file`."""
    file: ControllerPath | None = None
    """A script file on the controller."""
    args: list[Scalar] = []
    """The script's `$args`. PowerShell splits `-Name:value` into two items, but leaves
    `--name=value` whole."""
    check_script: Script | None = None
    """A script that says whether a change is needed. Its last output must be `$true`, `$false` or
    `@{needs_change = …; message = …}`."""
    check_file: ControllerPath | None = None
    """A check script in a file on the controller. It does not receive `args`."""
    creates: Path_ | None = None
    """If this path exists, the script is skipped, as in [shell](shell.md). If the task has a check
    script, `creates` is ignored."""
    working_dir: Path_ | None = None
    """The working directory."""
    env: dict[str, Scalar] = {}
    """Environment variables."""
    stop_on_error: bool = True
    """Fails the task at the first PowerShell command that fails. With `false`, the script
    continues."""

    def __post_init__(self) -> None:
        if (self.script is None) == (self.file is None):
            raise ValueError("set either script or file")
        if self.check_script is not None and self.check_file is not None:
            raise ValueError("check_script and check_file are mutually exclusive: remove one")

    @property
    def has_check(self) -> bool:
        """Whether the task has a check script."""
        return self.check_script is not None or self.check_file is not None


class PowershellModule(CommandModule):
    """Runs the script unless the check script or ``creates`` shows that it is not needed."""

    async def check(self, args: Args, ctx: TaskContext) -> CheckResult:
        """Run the check script or test ``creates``. With neither, the script always runs."""
        params = bind_powershell(args)
        if params.has_check:
            return await self._run_check_script(params, ctx)
        if params.file is not None:
            await source_text("file", params.file, ctx)  # report a missing file during the check
        check = check_that_runs(_quoted(params))
        if params.creates is not None:
            check = await self.check_creates(params.creates, params.working_dir, check, ctx)
        if check.needs_change and ctx.dry_run:
            await self.expect_shell(params, ctx)
        return check

    async def apply(self, args: Args, ctx: TaskContext) -> ApplyResult:
        """Run the script, streaming its output. A non-zero exit code fails the task."""
        params = bind_powershell(args)
        params = replace(params, env=self.with_guards(params.env, ctx))
        is_builtin_step = ctx.builtin_inputs is not None
        if is_builtin_step and args.get("stop_on_error") is None:
            params = replace(params, stop_on_error=False)  # those scripts set their own preference
        path = None if params.has_check else params.creates
        async with self.marking(path, params.working_dir, ctx) as inner:
            result = await self.run_script(params, inner)
            self.record(result, inner)
        return result_of_run(result, _quoted(params))

    async def run_script(self, params: PowershellParams, ctx: TaskContext) -> ExecResult:
        """Run the script, and raise if it fails. The caller records a success."""
        script = params.script or await source_text("file", params.file or "", ctx)
        result = await self.run(script, params, hiding_record(ctx))
        if result.exit_code != 0:
            self.record(without_record(result), ctx)
            _expect_success(result, params, _display_name(params), ctx)
        return without_record(result)

    async def _run_check_script(self, params: PowershellParams, ctx: TaskContext) -> CheckResult:
        mark = f"preflight-{secrets.token_hex(8)}:"
        script = params.check_script or await source_text(
            "check_file", params.check_file or "", ctx
        )
        result = await self.run(script, params, ctx, mark=mark)
        _expect_success(result, params, "check_script", ctx)
        result = without_record(result)
        self.relay_warnings(result, ctx)
        result_json = ""
        for line in result.text.splitlines():
            if line.startswith(mark):
                result_json = line.removeprefix(mark)
            else:
                ctx.output("out", line)
        needs_change, detail = _parse_check_result(result_json)
        if detail:
            check = CheckResult(needs_change=needs_change, message=detail)
        elif needs_change:
            check = check_that_runs(_quoted(params))
        else:
            check = check_without_work(MessageFacts(command="check_script"))
        return with_discards(check, result, ctx)

    async def expect_shell(self, params: PowershellParams, ctx: TaskContext) -> None:
        """Raise if PowerShell is not installed. Only dry runs need this separate test."""
        expect(await ctx.exec(_FIND_PWSH, env=env_of(params), short=True), "powershell")

    async def run(
        self, script: str, params: PowershellParams, ctx: TaskContext, *, mark: str = ""
    ) -> ExecResult:
        """Run ``script`` with its args.

        With ``mark``, pass no args, and print the last output object as JSON after the mark.
        """
        arguments = shlex.join([] if mark else [as_text(arg) for arg in params.args])
        wrapper = error_reporter() + _CHECK.replace("MARK", mark) if mark else start_script(params)
        wrapper = wrapper.replace("exit $LASTEXITCODE", _POSIX_EXIT)
        data = script.encode()
        exports, env = hold_back(env_of(params))
        head = assign(size=len(data), wrapper=wrapper, exports=exports)
        head += f"set -- {arguments}\nfolder={quote_path(params.working_dir or '.')}\n"
        return await ctx.exec(head + _RUN, stdin=data, env=env, stream=not mark)


def bind_powershell(args: Args) -> PowershellParams:
    """Validate the params with the rules that all platforms share."""
    params = bind(args, PowershellParams)
    validate_env(params.env)
    if any("\0" in as_text(arg) for arg in params.args):
        raise invalid("args must not contain a NUL character")
    return params


def start_script(params: PowershellParams) -> str:
    """Return ``start.ps1``, which runs ``script.ps1`` and exits with its last program's code."""
    preference = "$ErrorActionPreference = 'Stop'\n" if params.stop_on_error else ""
    return error_reporter() + preference + _START


def error_reporter() -> str:
    """Return the lines that make PowerShell print its last error record as it exits."""
    return load_script(SHARED, "lib/report-error").text + "\n"


def _parse_check_result(text: str) -> tuple[bool, str]:
    if not text:
        raise ModuleError("check_script printed nothing: end it with $true or $false")
    try:
        value: object = json.loads(text)
    except ValueError:
        value = text
    if isinstance(value, bool):
        return value, ""
    if isinstance(value, dict):
        fields = {key.lower(): item for key, item in cast("dict[str, object]", value).items()}
        needs_change = fields.get("needs_change")
        if isinstance(needs_change, bool):
            return needs_change, str(fields.get("message") or "")
    message = "check_script must end with $true, $false or a map with needs_change"
    raise ModuleError(f"{message}, got {excerpt(text, MAX_MESSAGE_CHARS)}")


def _expect_success(
    result: ExecResult, params: PowershellParams, name: str, ctx: TaskContext
) -> None:
    if result.exit_code == NO_TOOL and error_lines(result)[-1:] == ["pwsh"]:  # not a timeout's 124
        message = "powershell: pwsh not found on the target: install it"
        raise NotStartedError(message, Reason.MISSING_PREREQUISITE)
    if problem := folder_failure(params.working_dir, result):
        raise NotStartedError(problem)
    if result.exit_code != 0:
        cause, line = last_error(result, ctx.mask)
        cause = without_credential_values(cause) or _cause_in_output(result, ctx)
        ended = f"{name} ended with exit code {result.exit_code}"
        hint = f"see line {line}" if line and not is_builtin_action(ctx.folder) else ""
        if hint and result.exit_code != 1:  # an error that stops a script always gives 1
            hint = f"it continued after that error in line {line}"
        raise command_error(ended, result, excerpt(cause, MAX_MESSAGE_CHARS), hint)


def _cause_in_output(result: ExecResult, ctx: TaskContext) -> str:
    # Our scripts end with their own diagnosis. So may a script that went on after an error of
    # PowerShell, whose heading a search would take for the cause.
    if is_builtin_action(ctx.folder) or displays_record(result):
        return last_error_line(without_record(result), ctx.mask)
    return failure_cause(without_record(result), ctx.mask)


def env_of(params: PowershellParams) -> dict[str, str]:
    """Return the environment variables as strings."""
    return {name: as_text(value) for name, value in params.env.items()}


def _quoted(params: PowershellParams) -> MessageFacts:
    return MessageFacts(command=params.file or "")


def _display_name(params: PowershellParams) -> str:
    return params.file or "the script"


def _trial(machine: Machine) -> Trial | None:
    """On Windows, a script that creates a temporary folder."""
    marker = machine.path("powershell")
    params = {"script": CREATE_MARKER, "env": {"MARKER": marker}, "creates": marker}
    return Trial([("powershell", params)]) if machine.windows else None


def _always_changes(args: Args) -> bool:
    return all(args.get(guard) is None for guard in ("check_script", "check_file", "creates"))


def _tests_only_a_path(args: Args) -> bool:
    """A check script needs a process of its own and may take long, so it waits for its turn."""
    has_check = args.get("check_script") is not None or args.get("check_file") is not None
    return not has_check and args.get("creates") is not None


def _changed_meaning(args: Args) -> str:
    is_unset = args.get("stop_on_error") is None
    return "PowerShell without stop_on_error now stops at an error" if is_unset else ""


def _effects(args: Args) -> Effects:
    return command_effects(args, "check_script", "check_file")


BUILTIN = Builtin(
    PowershellParams,
    ByRuntime(PowershellModule(), "powershell"),
    Requirements(runtimes=EVERYWHERE, batchable=_tests_only_a_path),
    validate=bind_powershell,
    sources=SourceParams(("file", "check_file")),
    category="commands",
    effects=_effects,
    elevation=Elevation(
        "if its `script` has the line `#Requires -RunAsAdministrator`",
        lambda args: bool(_REQUIRES_ADMINISTRATOR.search(str(args.get("script")))),
    ),
    lint=partial(lint_command, guard="check_script"),
    command=Command(
        scripts=("script", "check_script"),
        changed_meaning=_changed_meaning,
        runs_powershell=True,
        check_sources=("check_file",),
    ),
    ansible={"win_shell win_powershell": "{script: Clear-DnsClientCache}"},
    param_hints={
        "chdir": "write 'working_dir'",
        "error_action": "stop is the default; for continue, write 'stop_on_error: false'",
        "executable": OtherModule("use the module 'shell', with that program as 'cmd'"),
    },
    trial=_trial,
    creates_files=True,
    always_changes=_always_changes,
    health_defaults={"stop_on_error": True},  # also in a built-in action
)

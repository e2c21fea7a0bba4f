"""Test the operations that all modules rely on. Each step returns its detail for the report."""

from __future__ import annotations

import asyncio
import math
import secrets
from shlex import quote
from typing import cast

from preflight.doctor.report import LimitationError, Report
from preflight.errors import Reason, TargetError
from preflight.events import Stream
from preflight.interfaces.target import Become, ExecResult, KillReport, Script, ScriptTarget, Target
from preflight.module_support.by_runtime import WINDOWS
from preflight.scripting.posix import ACL
from preflight.targets.connect_steps import observe_steps

PAUSE_S = 3.0
ROUND_TRIP_FILE = "round trip ä.bin"
_FILE_KIB = 128  # more than a pipe buffer holds
_MARKER = "preflight-doctor"

_CAN_READ_ACLS = f"{ACL}cp --attributes-only --version || acl_tool getfacl -cn /"
_ELEVATION = """
$elevated = $null
try {
    $identity = [Security.Principal.WindowsIdentity]::GetCurrent()
    $principal = [Security.Principal.WindowsPrincipal]$identity
    $elevated = $principal.IsInRole([Security.Principal.WindowsBuiltInRole]::Administrator)
}
catch { $Error.Clear() }
Send-PreflightResult @{ elevated = $elevated; version = "$($PSVersionTable.PSVersion)" }
"""
_LOCATE = """
$parent = if ($env:TEMP) { $env:TEMP } else { [IO.Path]::GetTempPath() }
Send-PreflightResult @{ path = [IO.Path]::Combine($parent, $Params.name) }
"""
_REMOVE = """
if ([IO.Directory]::Exists($Params.path)) { [IO.Directory]::Delete($Params.path, $true) }
"""


class Operations:
    """The steps on a connected target, and their findings that the module trials need.

    ``name`` is the random name of everything that is created on the target.
    """

    def __init__(self, target: Target) -> None:
        self.target = target
        self.windows = target.info.runtime_kind == WINDOWS
        self.name = f"pfdoctor-{secrets.token_hex(5)}"  # Windows accounts allow 20 characters
        self.folder = ""
        self.privileged = False
        self.become: Become | None = None

    def path(self, name: str) -> str:
        """Return a path in the temporary folder."""
        return self.folder + ("\\" if self.windows and "\\" in self.folder else "/") + name

    async def test_elevation(self, sudo_password: str) -> str:
        """Determine whether tasks can have administrative rights."""
        if self.windows:
            return await self._test_administrator()
        if self.target.account.uid == 0:
            self.privileged = True
            return "logged in as root"
        if not self.target.account.sudo:
            message = "the account is not root, and sudo is not installed"
            raise LimitationError(message) from TargetError(message, Reason.SUDO_MISSING)
        become = Become(password=sudo_password)
        try:
            uid = _output(await self.target.exec("id -u", become=become))
        except TargetError as exc:
            refused = exc.reason in (Reason.SUDO_PASSWORD_REQUIRED, Reason.SUDO_AUTH_FAILED)
            if refused and not sudo_password:
                raise LimitationError(exc.message) from exc
            raise
        if uid != "0":
            raise TargetError(f"sudo ran the command as user {uid} instead of root")
        self.privileged, self.become = True, become
        return "root through sudo"

    async def _test_administrator(self) -> str:
        result = await self._call("elevation", _ELEVATION)
        shell, elevated = f"PowerShell {result.get('version')}", result.get("elevated")
        self.privileged = elevated is not False  # if unknown, the modules will find out
        if elevated is None:
            raise LimitationError(f"{shell} could not determine the account's privileges")
        if not elevated:
            raise LimitationError(f"{shell} runs without administrator privileges")
        return f"{shell} runs as an administrator"

    async def test_stdin_pause(self) -> str:
        """Leave the session's input empty for a while, then send data through it to a program."""
        await asyncio.sleep(PAUSE_S)
        script = "[Console]::In.ReadToEnd()" if self.windows else "cat"
        reconnection: list[str] = []
        with observe_steps(lambda step, _server: reconnection.append(step)):
            echo = _output(await self.target.exec(script, stdin=_MARKER.encode()))
        if echo != _MARKER:
            raise TargetError(f"sent {_MARKER!r} to a program, which returned {echo!r}")
        if reconnection:
            raise LimitationError("a new connection was needed after the pause")
        return f"input arrives after {PAUSE_S:g} s of silence"

    async def test_file(self) -> str:
        """Create the temporary folder, upload a file and read it back."""
        # The path is known before the folder exists, so a cancel at any point can remove it.
        if self.windows:
            self.folder = str((await self._call("locate", _LOCATE, name=self.name))["path"])
        else:
            parent = _output(await self.target.exec('cd "${TMPDIR:-/tmp}" && pwd'))
            self.folder = f"{parent.rstrip('/')}/{self.name}"
            _output(await self.target.exec(f"mkdir -m 700 {quote(self.folder)}"))
        path, content = self.path(ROUND_TRIP_FILE), secrets.token_bytes(_FILE_KIB * 1024)
        await self.target.put_file(path, content)
        if await self.target.get_file(path, limit_bytes=2 * len(content)) != content:
            raise TargetError(f"{path} differs from the uploaded content")
        if await self._loses_acls():
            problem = "files can be written, but a replaced file loses its ACL, if it has one"
            raise LimitationError(f"{problem}: install the package acl to keep it")
        return f"{_FILE_KIB} KiB written and read back in {self.folder}"

    async def _loses_acls(self) -> bool:
        """Return whether the target is a Linux system without any tool that reads an ACL."""
        if self.target.info.family != "linux":
            return False
        return (await self.target.exec(_CAN_READ_ACLS)).exit_code != 0

    async def remove_folder(self) -> None:
        """Remove the temporary folder if it exists."""
        if self.windows:
            await self._call("remove", _REMOVE, path=self.folder)
        else:
            _output(await self.target.exec(f"rm -rf {quote(self.folder)}"))

    async def test_output_and_cancel(self, report: Report, limit_s: float) -> None:
        """Report two steps: a running program's line arrives, and the program can be stopped."""
        printed = asyncio.Event()
        kills: list[KillReport] = []

        def on_line(_stream: Stream, line: str) -> None:
            if line.strip() == _MARKER:
                printed.set()

        async def wait_for_line() -> str:
            await printed.wait()
            if program.done():
                _output(program.result())
                raise TargetError("the test program ended early")
            return "a line arrived while its program was running"

        async def cancel() -> str:
            program.cancel()
            await asyncio.wait([program])
            if survivors := [pid for kill in kills for pid in kill.survivors]:
                raise TargetError(f"still running: process {', '.join(map(str, survivors))}")
            if not kills or not all(kill.is_confirmed for kill in kills):
                raise TargetError("the target did not confirm that the program ended")
            return f"the program ended ({kills[-1].how})"

        sleep = "Start-Sleep" if self.windows else "sleep"
        script = f"echo {_MARKER}; {sleep} {math.ceil(2 * limit_s)}"
        program = asyncio.create_task(
            self.target.exec(script, on_line=on_line, on_kill=kills.append)
        )
        program.add_done_callback(lambda _: printed.set())
        try:
            if await report.run("live output", wait_for_line(), limit_s):
                await report.run("cancel", cancel(), None)  # the transport limits this
            else:
                report.add("cancel", "skipped", "needs live output")
        finally:
            program.cancel()
            await asyncio.gather(program, return_exceptions=True)

    async def _call(self, title: str, body: str, **params: object) -> dict[str, object]:
        script = Script(name=f"doctor-{title}", text=f"param([psobject]$Params){body}")
        return await cast("ScriptTarget", self.target).call(script, params)


def _output(result: ExecResult) -> str:
    """Return a program's output. Raises :class:`TargetError` if it failed."""
    if result.exit_code:
        raise TargetError(result.error_text.strip() or f"exit code {result.exit_code}")
    return result.text.strip()

"""Installs and removes programs with winget.

```yaml
- name: Player
  winget_package:
    packages: [VideoLAN.VLC]
```

## Install a specific version with winget

winget refuses to downgrade a package. To get an older version, remove the package in one task, and
install the older version in the next task.

winget itself must be 1.4 or newer. On a fresh PC, update "App Installer" in the Microsoft Store.

## Set up winget for an account that has never used it

winget must be set up once for each account. Log in at the PC itself with that account, and run
`winget source update` once.

To set winget up remotely, or on an edition without winget such as IoT Enterprise LTSC, an
administrator must provision App Installer for the whole machine. [An action of Preflight
2.0](../../start/from-preflight-1.md#install-winget-chocolatey-or-scoop) does that. Alternatively,
use [package](package.md) or [chocolatey_package](chocolatey_package.md).

If you skip this setup, preflight tries to [run winget as
SYSTEM](../limits.md#winget-as-system), which works only for some packages.
"""

from __future__ import annotations

import subprocess
from typing import Annotated, Literal

import msgspec
from msgspec import Meta

from preflight.errors import ModuleError, Reason, TargetError
from preflight.events import Change
from preflight.interfaces.effects import Effects
from preflight.interfaces.module import Args, TaskContext
from preflight.interfaces.target import ExecResult
from preflight.module_support.base import changed
from preflight.module_support.builtin import Builtin
from preflight.module_support.effects import claims_on_each
from preflight.module_support.elevation import (
    unless_all_scopes_are,
)
from preflight.module_support.params import Scalar, as_text, bind
from preflight.module_support.windows.processes import run_program
from preflight.modules.windows.support.installers import (
    InstallerModule,
    remember_restart,
    version_parts,
)
from preflight.modules.windows.support.programs import call_as_system
from preflight.modules.windows.support.scripted import ON_WINDOWS, run_check
from preflight.warnings import Warn

# Success, already installed, and no applicable update.
_SUCCESS = (0, 0x8A150061, 0x8A15002B)
_NO_INSTALLER = 0x8A150010
_RESTART = (0x8A150109, 0x8A15010B)
_RESTART_FIRST = 0x8A15010A
# Current versions exit with 0 when a restart is needed, and only print a message. These fragments
# identify it (InstallFlowReturnCodeRebootRequiredToFinish) in each of winget's languages.
_RESTART_MESSAGES = (
    "Restart your PC to finish",
    "Starten Sie den PC neu, um",
    "Reinicie el equipo para",
    "Redémarrez votre PC pour",
    "Riavvia il PC per",
    "Reiniciar seu PC para",
    "Перезапустите компьютер, чтобы",
    "再起動してインストールを完了",
    "다시 시작하여 설치를 완료",
    "重启电脑以完成",
    "重新啟動您的電腦以完成",
)
_EXIT_REASONS = {
    _NO_INSTALLER: "no installer matches this machine",
    _RESTART_FIRST: "restart the machine, then try again",
    0x8A150011: "the installer's hash does not match its manifest",
    0x8A150014: "package not found",
    0x8A150102: "another installation is running: try again when it has ended",
}
_SIGN_IN = 'log in at the screen as this account and run "winget source update" once'
_Id = Annotated[
    str, Meta(pattern=r'^[^\s"\x00-][^\s"\x00]*$', description="a package ID such as Git.Git")
]


class WingetPackage(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    id: _Id
    """The package, such as `Git.Git`."""
    version: Scalar | None = None
    """The exact version. By default, any installed version is accepted."""
    source: str | None = None
    """The name of a winget source. By default, the task tries the source `winget` first, and then
    the other sources."""
    args: list[Scalar] = []
    """Additional arguments for winget."""
    scope: Literal["machine", "user"] = "machine"
    """Installs for all accounts, or for one user."""
    ensure: Literal["present", "absent"] = "present"
    """`absent` removes the package."""


class WingetPackageParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    packages: list[_Id | WingetPackage]
    """The packages, in order. Each is an ID, or a map of the fields below."""


class _WingetState(msgspec.Struct, frozen=True, kw_only=True):
    winget: str
    versions: dict[str, list[str]]  # by lower-case ID; "" is an unknown version
    offered: list[str]  # the requested IDs that their source is known to have
    failure: str  # why the winget that was found does not work
    temp: str
    is_system: bool = False

    @property
    def problem(self) -> str:
        return self.failure if self.winget else "winget was not found"


class WingetPackageModule(InstallerModule[WingetPackage, _WingetState]):
    """Runs ``winget install`` and ``winget uninstall``."""

    def bind(self, args: Args) -> list[WingetPackage]:
        entries = bind(args, WingetPackageParams).packages
        return [WingetPackage(id=entry) if isinstance(entry, str) else entry for entry in entries]

    async def inspect(self, packages: list[WingetPackage], ctx: TaskContext) -> _WingetState:
        """Locate winget and list the installed versions."""
        query = [
            {
                "id": package.id,
                "source": package.source or "winget",
                "locate": package.ensure == "present" and not package.source,
            }
            for package in packages
        ]
        state = await run_check("winget_package", {"packages": query}, _WingetState, ctx)
        if state.problem:
            state = await _inspect_as_system(packages, query, state, ctx)
        return state

    def compare(self, package: WingetPackage, state: _WingetState) -> list[Change]:
        installed = state.versions.get(package.id.lower(), [])
        before = ", ".join(dict.fromkeys(each or "installed" for each in installed)) or None
        if package.ensure == "absent":
            return changed(package.id, before, None)
        if package.version is None:
            return changed(package.id, before, before or "installed")
        version = as_text(package.version)
        if any(each and _version_matches(each, version) for each in installed):
            return []
        return changed(package.id, before, version)

    async def run_installer(
        self, package: WingetPackage, state: _WingetState, ctx: TaskContext
    ) -> bool:
        is_offered = state.is_system or package.id.lower() in map(str.lower, state.offered)
        if is_offered and not package.source:
            # Otherwise winget fails if any other source, such as the Store, is unreachable.
            package = msgspec.structs.replace(package, source="winget")
        result = await _run_winget(_arguments(package, scoped=True), state, ctx)
        if result.exit_code % 2**32 == _NO_INSTALLER:
            if state.is_system:  # without a scope, it might be installed for SYSTEM alone
                raise ModuleError(f"{package.id} has no installer for all accounts: {_SIGN_IN}")
            ctx.warn(
                Warn.PACKAGE_SCOPE_IGNORED.saying(
                    f"{package.id} has no {package.scope} installer: trying without a scope"
                )
            )
            result = await _run_winget(_arguments(package, scoped=False), state, ctx)
        code = result.exit_code % 2**32
        if code == _RESTART_FIRST:
            await remember_restart(ctx)
        if code not in (*_SUCCESS, *_RESTART):
            reason = f": {_EXIT_REASONS[code]}" if code in _EXIT_REASONS else ""
            raise ModuleError(f"{package.id}: winget ended with 0x{code:08X}{reason}")
        return code in _RESTART or any(text in result.text for text in _RESTART_MESSAGES)


async def _inspect_as_system(
    packages: list[WingetPackage], query: object, own: _WingetState, ctx: TaskContext
) -> _WingetState:
    """Repeat a check that failed for the account. As SYSTEM, winget registers no source package."""
    problem = f"{own.problem} for this account"
    if all(map(_suits_system, packages)):
        try:
            params = {"packages": query, "as_system": True}
            result = await call_as_system("winget_package-check", params, own.temp, ctx)
            state = msgspec.convert(result | {"temp": own.temp, "is_system": True}, _WingetState)
            if not (failure := state.problem):
                ctx.report_progress(f"{problem}: running it as SYSTEM")
                return state
        except (ModuleError, TargetError) as exc:
            if isinstance(exc, TargetError) and exc.reason is not Reason.TARGET_ERROR:
                raise
            failure = exc.message
        problem += f", and a retry as SYSTEM failed ({failure})"
    if own.winget:
        raise TargetError(f"{problem}: {_SIGN_IN}, or use package or chocolatey_package")
    remedy = f"{_SIGN_IN}; install App Installer if winget is still missing"
    raise ModuleError(f"{problem}: {remedy}", Reason.MISSING_PREREQUISITE)


def _suits_system(package: WingetPackage) -> bool:
    is_default_source = package.source in (None, "", "winget")
    return package.ensure == "present" and package.scope == "machine" and is_default_source


async def _run_winget(arguments: list[str], state: _WingetState, ctx: TaskContext) -> ExecResult:
    if not state.is_system:
        return await run_program(state.winget, arguments, ctx)
    params = {"line": subprocess.list2cmdline(arguments)}
    result = await call_as_system("winget_package-apply", params, state.temp, ctx)
    text = str(result["text"])
    for line in text.splitlines():
        ctx.output("out", line)
    return ExecResult(exit_code=msgspec.convert(result["code"], int), stdout=text.encode())


def _version_matches(listed: str, desired: str) -> bool:
    """Compare versions. winget lists ``> X`` if the program is newer than any it can identify."""
    if listed.startswith(">"):
        return version_parts(desired) >= version_parts(listed[1:])
    return version_parts(desired) == version_parts(listed)


def _arguments(package: WingetPackage, *, scoped: bool) -> list[str]:
    arguments = ["uninstall" if package.ensure == "absent" else "install"]
    arguments += ["--id", package.id, "--exact", "--silent", "--disable-interactivity"]
    arguments.append("--accept-source-agreements")
    if package.ensure == "present":
        arguments.append("--accept-package-agreements")
        if scoped:
            arguments += ["--scope", package.scope]
    if package.version is not None:
        arguments += ["--version", as_text(package.version)]
    if package.source:
        arguments += ["--source", package.source]
    return [*arguments, *(as_text(arg) for arg in package.args)]


def _effects(args: Args) -> Effects:
    claims = claims_on_each(args, "packages", "winget", "id scope", "version", ignore_case=True)
    return Effects(reach="installation", claims=claims)


BUILTIN = Builtin(
    WingetPackageParams,
    WingetPackageModule(),
    ON_WINDOWS,
    category="software",
    effects=_effects,
    elevation=unless_all_scopes_are("user"),
    param_hints={
        "id name version": "write `packages: [{id: Git.Git}]`",
        "state": "give each entry of 'packages' that value as its 'ensure'",
        "state=present": "remove it: the packages are installed by default",
        "state=absent": "write `packages: [{id: Git.Git, ensure: absent}]`",
    },
)

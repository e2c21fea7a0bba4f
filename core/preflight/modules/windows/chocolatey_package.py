"""Installs and removes programs with Chocolatey.

```yaml
- name: Player
  chocolatey_package:
    packages: [git, {id: vlc, version: "3.0.21"}]
```

Chocolatey must already be installed. For example, you can install its MSI with the
[package](package.md) module.
"""

from __future__ import annotations

from typing import Annotated, Literal

import msgspec
from msgspec import Meta

from preflight.errors import ModuleError, Reason
from preflight.events import Change
from preflight.interfaces.effects import Effects
from preflight.interfaces.module import Args, TaskContext
from preflight.module_support.base import changed
from preflight.module_support.builtin import Builtin
from preflight.module_support.effects import claims_on_each
from preflight.module_support.elevation import (
    ALWAYS,
)
from preflight.module_support.params import Scalar, as_text, bind, invalid
from preflight.module_support.windows.processes import run_program
from preflight.modules.windows.support.installers import (
    InstallerModule,
    remember_restart,
    version_parts,
)
from preflight.modules.windows.support.scripted import ON_WINDOWS, run_check

# Success, nothing to do, and two codes for a product that was already removed.
_SUCCESS = (0, 2, 1605, 1614)
_RESTART = (1641, 3010)
_RESTART_FIRST = (350, 1604)
_Id = Annotated[str, Meta(pattern=r"^\w[\w.-]*$", description="a package ID such as vlc")]


class ChocolateyPackage(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    id: _Id
    """The package, such as `vlc`."""
    version: Scalar | None = None
    """The exact version to upgrade or downgrade to, in quotes. By default, any installed version is
    accepted."""
    source: str | None = None
    """The name or URL of a feed, or a folder on the target."""
    params: str | None = None
    """The parameters for the package's installation, such as `/NoDesktopIcon`."""
    args: list[Scalar] = []
    """Additional arguments for choco, such as `[--ignore-dependencies]`."""
    ensure: Literal["present", "absent"] = "present"
    """`absent` removes the package."""


class ChocolateyPackageParams(
    msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True
):
    packages: list[_Id | ChocolateyPackage]
    """The packages, in order. Each is an ID, or a map of the fields below."""


class _ChocolateyState(msgspec.Struct, frozen=True, kw_only=True):
    choco: str
    versions: dict[str, str]


class ChocolateyPackageModule(InstallerModule[ChocolateyPackage, _ChocolateyState]):
    """Runs ``choco install``, ``choco upgrade`` and ``choco uninstall``."""

    def bind(self, args: Args) -> list[ChocolateyPackage]:
        packages = [
            ChocolateyPackage(id=entry) if isinstance(entry, str) else entry
            for entry in bind(args, ChocolateyPackageParams).packages
        ]
        for package in packages:
            name = package.id.lower()
            if name == "all" or name.endswith((".config", ".nupkg", ".nuspec")):
                raise invalid(f"{package.id} is not a package ID: list the packages individually")
        return packages

    async def inspect(
        self, _packages: list[ChocolateyPackage], ctx: TaskContext
    ) -> _ChocolateyState:
        """Locate Chocolatey and list the installed versions."""
        state = await run_check("chocolatey_package", {}, _ChocolateyState, ctx)
        if not state.choco:
            message = "choco.exe was not found: install Chocolatey in an earlier task"
            raise ModuleError(message, Reason.MISSING_PREREQUISITE)
        return state

    def compare(self, package: ChocolateyPackage, state: _ChocolateyState) -> list[Change]:
        before = state.versions.get(package.id.lower())
        if package.ensure == "absent":
            return changed(package.id, before, None)
        if package.version is None:
            return changed(package.id, before, before or "installed")
        version = as_text(package.version)
        if before and version_parts(before) == version_parts(version):
            return []
        return changed(package.id, before, version)

    async def run_installer(
        self, package: ChocolateyPackage, state: _ChocolateyState, ctx: TaskContext
    ) -> bool:
        result = await run_program(state.choco, _arguments(package), ctx)
        code = result.exit_code
        if code in (*_SUCCESS, *_RESTART):
            return code in _RESTART
        if code in _RESTART_FIRST:
            await remember_restart(ctx)
            reason = "restart the machine, then try again"
        else:
            failures = [line[3:] for line in result.text.splitlines() if line.startswith(" - ")]
            reason = failures[-1] if failures else "see the task's output"
        raise ModuleError(f"{package.id}: choco ended with exit code {code}: {reason}")


def _arguments(package: ChocolateyPackage) -> list[str]:
    verb, options = "install", ["--yes", "--no-progress"]
    if package.ensure == "absent":
        verb = "uninstall"
    elif package.version is not None:
        verb = "upgrade"  # also installs a missing package
        options += ["--version", as_text(package.version), "--allow-downgrade"]
    if package.source:
        options += ["--source", package.source]
    if package.params and package.ensure == "present":
        options.append(f"--params={package.params}")
    return [verb, package.id, *options, *map(as_text, package.args)]


_MODULE = ChocolateyPackageModule()


def _effects(args: Args) -> Effects:
    claims = claims_on_each(args, "packages", "chocolatey", "id", "version", ignore_case=True)
    return Effects(reach="installation", claims=claims)


BUILTIN = Builtin(
    ChocolateyPackageParams,
    _MODULE,
    ON_WINDOWS,
    _MODULE.bind,
    category="software",
    effects=_effects,
    elevation=ALWAYS,
    ansible={"chocolatey": "{packages: [vlc]}"},
    param_hints={
        "id name version": "write `packages: [{id: vlc, version: '3.0'}]`",
        "state": "give each entry of 'packages' that value as its 'ensure'",
        "state=present": "remove it: the packages are installed by default",
        "state=absent": "write `packages: [{id: vlc, ensure: absent}]`",
        "ensure=latest state=latest": (
            "to upgrade, raise the version in `packages: [{id: vlc, version: '3.0'}]`"
        ),
    },
)

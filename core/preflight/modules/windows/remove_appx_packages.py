"""Removes apps that come with Windows or from the Microsoft Store.

```yaml
- name: Remove games
  remove_appx_packages:
    packages: ["Microsoft.Xbox*", Microsoft.MicrosoftSolitaireCollection]
```

The task skips apps that Windows marks as not removable. It also skips installed frameworks, such as
`Microsoft.VCLibs`, and reports `ok` for them. Windows can remove a framework that no app depends
on, so to remove one, run `Remove-AppxPackage` in a [powershell](powershell.md) task.

If any other app cannot be removed, the task removes the remaining apps, and then fails and reports
the app that it could not remove. Use `ignore_errors` to continue anyway.
"""

from __future__ import annotations

from typing import Annotated, Literal

import msgspec
from msgspec import Meta

from preflight.interfaces.effects import Effects
from preflight.interfaces.module import Args, TaskContext
from preflight.module_support.base import Applied, Diff, changed
from preflight.module_support.builtin import Builtin
from preflight.module_support.elevation import (
    unless_all_scopes_are,
)
from preflight.module_support.params import bind
from preflight.modules.windows.support.programs import run_script_as_system, temporary_script
from preflight.modules.windows.support.scripted import ON_WINDOWS, ScriptedModule, script
from preflight.warnings import Warn

_Scope = Literal["current_user", "all_users", "provisioned", "both"]
_COMBINED_SCOPES = {"both": ("provisioned", "all_users")}
_Name = Annotated[str, Meta(min_length=1, description="a name, optionally with wildcards")]


class AppxPackage(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    name: _Name
    """The publisher and app, as in `4DF9E0F8.Netflix`. `*` and `?` are wildcards. A name that
    matches nothing is not an error."""
    scope: _Scope = "both"
    """`all_users` removes the app from existing accounts. `provisioned` stops Windows from
    installing it for new accounts. `both` does both."""
    ensure: Literal["absent"] = "absent"
    """Apps can only be removed."""


class RemoveAppxPackagesParams(
    msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True
):
    packages: list[_Name | AppxPackage]
    """The apps. Each is a name, or a map of the fields below."""


class Package(msgspec.Struct, frozen=True, kw_only=True):
    """An installed package in one scope."""

    scope: str
    id: str
    bundles: list[str] = []


class InstalledApps(msgspec.Struct, frozen=True, kw_only=True):
    """The removable packages that match the requested names."""

    packages: list[Package]


def _query(params: RemoveAppxPackagesParams) -> dict[str, list[str]]:
    names: dict[str, list[str]] = {"provisioned": [], "all_users": [], "current_user": []}
    for entry in params.packages:
        package = AppxPackage(name=entry) if isinstance(entry, str) else entry
        for scope in _COMBINED_SCOPES.get(package.scope, (package.scope,)):
            names[scope].append(package.name)
    return names


def _diff(_: RemoveAppxPackagesParams, state: InstalledApps) -> Diff:
    changes = [
        change
        for package in state.packages
        for change in changed(package.id, package.scope.replace("_", " "), None)
    ]
    # Removal for all users takes the bundle of an app that has one.
    removals = dict.fromkeys(
        (package.scope, name)
        for package in state.packages
        for name in package.bundles or [package.id]
    )
    packages = [Package(scope=scope, id=name) for scope, name in removals]
    return Diff(changes=changes, steps={"packages": packages})


class _Failure(Package, frozen=True, kw_only=True):
    reason: str


class _RemovalResult(msgspec.Struct, frozen=True, kw_only=True):
    """The packages that could not be removed, and the target's temporary directory."""

    failed: list[_Failure]
    has_all_users: bool  # whether Remove-AppxPackage has the parameter -AllUsers
    temp: str


class RemoveAppxPackagesModule(ScriptedModule[RemoveAppxPackagesParams, InstalledApps]):
    """Retries as SYSTEM, because Windows may refuse ``-AllUsers`` in a remote session."""

    def lists_nothing(self, params: RemoveAppxPackagesParams) -> bool:
        return not params.packages

    async def change(
        self, _params: RemoveAppxPackagesParams, _state: InstalledApps, diff: Diff, ctx: TaskContext
    ) -> Applied[InstalledApps]:
        """Remove as many of the apps as possible. Verification reports those that remain."""
        steps = msgspec.to_builtins(diff.steps)
        result = msgspec.convert(
            await ctx.call(script("remove_appx_packages-apply"), steps, stream=True), _RemovalResult
        )
        for failure in result.failed:
            ctx.output("err", f"{failure.id}: {failure.reason}")
        if not result.has_all_users:
            ctx.warn(
                Warn.APPS_REMOVED_FOR_ONE_ACCOUNT.saying(
                    "this version of Windows removes apps only for the account that runs the task: "
                    "for another account, use scope: current_user with become"
                )
            )
        elif retry := [failure.id for failure in result.failed if failure.scope == "all_users"]:
            text = script("run-remove-apps").text
            await run_script_as_system(text, temporary_script(result.temp), retry, ctx)
        return Applied()


_MODULE = RemoveAppxPackagesModule(
    "remove_appx_packages",
    bind=lambda args: bind(args, RemoveAppxPackagesParams),
    query=_query,
    state=InstalledApps,
    diff=_diff,
    title=lambda params: f"the list of {len(params.packages)} unwanted apps",
    resource=lambda _params, _state: ("packages",),
)


def _effects(_args: Args) -> Effects:
    return Effects(reach="installation")


BUILTIN = Builtin(
    RemoveAppxPackagesParams,
    _MODULE,
    ON_WINDOWS,
    category="software",
    effects=_effects,
    elevation=unless_all_scopes_are("current_user"),
)

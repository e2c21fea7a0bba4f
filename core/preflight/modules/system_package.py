"""The ``system_package`` module: install, upgrade and remove packages with apt or dnf."""

from __future__ import annotations

import math
import re
import shlex
from typing import Annotated, Literal

import msgspec
from msgspec import Meta
from msgspec.structs import replace

from preflight.events import Change, Diagnostic
from preflight.interfaces.module import Args, Requirements, TaskContext
from preflight.interfaces.resources import Resource
from preflight.interfaces.target import ExecResult
from preflight.modules.support.base import Applied, Diff, PosixModule
from preflight.modules.support.builtin import Builtin
from preflight.modules.support.content import content_at, put_content
from preflight.modules.support.package_files import identify
from preflight.modules.support.package_managers import (
    ERROR_PREFIXES,
    change_script,
    has_version,
    query_script,
    upgrades_script,
)
from preflight.modules.support.params import (
    ControllerPath,
    Path_,
    Scalar,
    as_text,
    bind,
    invalid,
    source_file,
)
from preflight.modules.support.script_output import expect, fields
from preflight.project.settings import Duration, parse_duration

# apt reads a trailing hyphen as "remove"; leading punctuation would be an option or a group.
_Name = Annotated[
    str,
    Meta(
        pattern=r"^[A-Za-z0-9]([A-Za-z0-9+._:-]*[A-Za-z0-9+])?$",
        description="a package name",
    ),
]
_REPAIRED = "repaired an interrupted package operation"
_PACKAGE_LINE = re.compile(r"^package=.(..)\|(.*)\|(.*)$", re.MULTILINE)
_UPGRADE_LINE = re.compile(r"^upgrade=(.*)\|(.*)\|(.*)$", re.MULTILINE)
_UPLOADS = "/var/cache/preflight-packages"
_VERSION_PUNCTUATION = frozenset(".+-:~^_")


class Package(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """A package. ``version`` is exact and may be a downgrade."""

    name: _Name
    version: Scalar | None = None
    ensure: Literal["present", "latest", "absent"] = "present"


class SystemPackageParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """Named packages, a package file, or an upgrade of all packages."""

    packages: Annotated[list[Package], Meta(min_length=1, description="a non-empty list")] = []
    src: ControllerPath | None = None
    remote_src: Path_ | None = None
    upgrade: bool = False
    lock_timeout: Duration = "5m"


class PackageState(msgspec.Struct, frozen=True, kw_only=True):
    """The state of the package database and of the task's packages."""

    manager: str
    versions: dict[str, list[str]]  # of fully installed packages
    partial: set[str]  # the task's packages that are partly installed or partly removed
    interrupted: bool  # dpkg was killed, and apt refuses to run
    broken: bool  # some package on the system is partly installed
    upgrades: dict[str, Change] = {}  # only queried for ``latest`` and ``upgrade``


class SystemPackageModule(PosixModule[SystemPackageParams, PackageState]):
    """Manages packages, repairing an interrupted dpkg first."""

    def bind(self, args: Args) -> SystemPackageParams:
        """Validate the params."""
        return bind_packages(args)

    async def load(self, args: Args, ctx: TaskContext) -> SystemPackageParams:
        """Return the params, with the name and version of a package file as ``packages``."""
        params = self.bind(args)
        if file := params.src or params.remote_src:
            name, version = await identify(file, ctx, on_controller=bool(params.src))
            return replace(params, packages=[Package(name=name, version=version)])
        return params

    async def inspect(self, params: SystemPackageParams, ctx: TaskContext) -> PackageState:
        """Query the database and, if the task asks for upgrades, the repositories."""
        return await _with_upgrades(params, await super().inspect(params, ctx), ctx, refresh=True)

    def title(self, params: SystemPackageParams) -> str:
        """Return the package names."""
        return ", ".join(package.name for package in params.packages) or "the system"

    def resources(self, _params: SystemPackageParams, _state: PackageState) -> list[Resource]:
        """Lock the whole package database."""
        return [("packages",)]

    def inspect_script(self, params: SystemPackageParams, _ctx: TaskContext) -> str:
        """Return the script that queries the local database, without downloading anything."""
        return query_script([package.name for package in params.packages])

    def parse(self, _params: SystemPackageParams, result: ExecResult) -> PackageState:
        """Parse the query's output."""
        expect(result, "system_package needs apt or dnf")
        versions: dict[str, list[str]] = {}
        partial: set[str] = set()
        for status, version, name in _PACKAGE_LINE.findall(result.text):
            if status == "i ":
                versions.setdefault(name, []).append(version)
            elif status not in ("n ", "c "):  # not installed, or only its configuration remains
                partial.add(name)
        values = fields(result.text)
        return PackageState(
            manager=values.get("manager", ""),
            versions=versions,
            partial=partial,
            interrupted="interrupted" in values,
            broken="broken" in values,
        )

    def diff(self, params: SystemPackageParams, state: PackageState) -> Diff:
        """Compare the packages. A repair is listed only if no other change includes it."""
        changes = [change for package in params.packages if (change := _compare(package, state))]
        if params.upgrade:
            changes = list(state.upgrades.values())
        if (state.interrupted or (params.upgrade and state.broken)) and not changes:
            changes = [Change(path="dpkg (database)", before="interrupted", after="repaired")]
        if not changes and params.upgrade:
            return Diff(message="all packages are up to date")
        if not changes:
            count = len(params.packages)
            return Diff(message=f"{count} package{'s' * (count != 1)} in the desired state")
        names = ", ".join(change.path for change in changes)
        return Diff(changes=changes, message=f"would change {names}")

    async def change(
        self, params: SystemPackageParams, state: PackageState, _diff: Diff, ctx: TaskContext
    ) -> Applied[PackageState]:
        """Remove and then install. The package index is refreshed only if that is necessary."""
        pending = [package for package in params.packages if _compare(package, state)]
        repair = state.interrupted or state.broken
        file = (params.remote_src or "") if pending else ""
        if pending and params.src:
            file = f"{_UPLOADS}/{pending[0].name}.{'deb' if state.manager == 'apt' else 'rpm'}"
            await _upload(params.src, file, ctx)
        script = change_script(
            state.manager,
            install=[
                (package.name, _version(package))
                for package in pending
                if package.ensure != "absent"
            ],
            remove=[package.name for package in pending if package.ensure == "absent"],
            lock_s=math.ceil(parse_duration(params.lock_timeout)),
            repair=repair,
            upgrade=[package.name for package in pending if package.ensure == "latest"],
            upgrade_all=params.upgrade,
            file=file,
        )
        if pending and params.src:
            script = f"(\n{script}\n)\ncode=$?\nrm -f {shlex.quote(file)}\nexit $code"
        new_state = await self.run_change(
            script, params, ctx, error=f"{state.manager} failed", prefer=ERROR_PREFIXES, stream=True
        )
        if new_state is not None:
            new_state = await _with_upgrades(params, new_state, ctx, refresh=False)
        summary: list[str] = []
        if repair:
            summary.append(_REPAIRED)
            ctx.emit(
                Diagnostic(
                    target=ctx.target.name, task=ctx.task, level="warning", summary=_REPAIRED
                )
            )
        if params.upgrade and state.upgrades:
            summary.append(f"upgraded {', '.join(state.upgrades)}")
        if pending:
            summary.append(f"changed {', '.join(sorted(package.name for package in pending))}")
        return Applied(state=new_state, message="; ".join(summary))


async def _with_upgrades(
    params: SystemPackageParams, state: PackageState, ctx: TaskContext, *, refresh: bool
) -> PackageState:
    latest = (package.name for package in params.packages if package.ensure == "latest")
    names = [name for name in latest if name in state.versions]
    if not (names or params.upgrade):
        return state
    result = await ctx.exec(upgrades_script(state.manager, names, refresh=refresh))
    if result.exit_code and params.upgrade and (state.interrupted or state.broken):
        return state  # apt may be unable to plan before the repair
    expect(result, "cannot check for upgrades", prefer=ERROR_PREFIXES)
    upgrades = {
        name: Change(path=name, before=old or None, after=new)
        for name, old, new in sorted(_UPGRADE_LINE.findall(result.text))
    }
    return replace(state, upgrades=upgrades)


async def _upload(src: str, dest: str, ctx: TaskContext) -> None:
    with source_file("src", src, ctx) as path:
        content = await content_at(path)
    expect(await ctx.exec(f"mkdir -p -m 700 {_UPLOADS}", short=True), f"cannot upload {src}")
    await put_content(dest, content, 0o600, ctx)


def bind_packages(args: Args) -> SystemPackageParams:
    """Validate the params, rejecting duplicate names and malformed versions."""
    params = bind(args, SystemPackageParams)
    modes = sum(map(bool, (params.packages, params.src, params.remote_src, params.upgrade)))
    if not modes and "upgrade" not in args:
        raise invalid("'packages' is missing: set it, or one of src, remote_src and upgrade")
    if modes > 1:
        raise invalid("set exactly one of packages, src, remote_src and upgrade")
    if params.remote_src and not params.remote_src.endswith((".deb", ".rpm")):
        raise invalid(
            "remote_src must end in .deb or .rpm, or it would be treated as a package name"
        )
    names = [package.name for package in params.packages]
    for package in params.packages:
        version = _version(package)
        if names.count(package.name) > 1:
            raise invalid(f"packages: {package.name} is listed twice")
        if version and package.ensure != "present":
            conflict = f"{package.name} has ensure: {package.ensure}"
            raise invalid(f"packages: {conflict}, so remove its version")
        # A hyphen at the end would tell apt to remove the package.
        if version.endswith("-") or not all(
            char.isascii() and (char.isalnum() or char in _VERSION_PUNCTUATION) for char in version
        ):
            raise invalid(f"packages: {version!r} is not a valid version")
    return params


def _version(package: Package) -> str:
    return "" if package.version is None else as_text(package.version)


def _compare(package: Package, state: PackageState) -> Change | None:
    installed, desired = state.versions.get(package.name, []), _version(package)
    before = ", ".join(installed) or None
    if package.ensure == "absent":
        if not installed and package.name not in state.partial:
            return None
        return Change(path=package.name, before=before or "partly installed", after=None)
    if any(not desired or has_version(state.manager, version, desired) for version in installed):
        return state.upgrades.get(package.name)
    return Change(path=package.name, before=before, after=desired or "installed")


BUILTIN = Builtin(
    SystemPackageParams,
    SystemPackageModule(),
    Requirements(root=True, batchable=True),
    bind_packages,
    sources=("src",),
)

"""Installs and removes programs with their own installers.

```yaml
- name: Player
  package:
    packages:
      - product_id: "{23170F69-40C1-2702-2408-000001000000}"
        source: installers/player.msi
```

The installer runs only if its product is missing. An MSI installs silently. For an EXE, pass the
`args` that make it silent. On Linux, use [system_package](system_package.md).

## Removing a program

An MSI product is removed with `msiexec`, and any other with its `QuietUninstallString`. If the
product has only an `UninstallString`, you must pass the `args` that make its uninstaller silent.
"""

from __future__ import annotations

import asyncio
import ntpath
import re
import secrets
from typing import Annotated, Literal

import msgspec
from msgspec import Meta

from preflight.errors import ModuleError
from preflight.events import Change
from preflight.interfaces.effects import Effects
from preflight.interfaces.module import Args, TaskContext
from preflight.modules.support.base import changed
from preflight.modules.support.builtin import Builtin
from preflight.modules.support.content import content_at, put_content
from preflight.modules.support.elevation import (
    ALWAYS,
)
from preflight.modules.support.params import Scalar, as_text, bind, invalid
from preflight.modules.windows.support.installers import InstallerModule
from preflight.modules.windows.support.programs import run_program
from preflight.modules.windows.support.scripted import ON_WINDOWS, run_check, script
from preflight.system import packed

_ON_TARGET = re.compile(r"[A-Za-z]:[\\/]|\\\\|%")
_GUID = re.compile(r"\{[0-9A-Fa-f-]{36}\}")
_UNQUOTED_PROGRAM = re.compile(r'(?i)^(?:[a-z]:|\\)\\[^"]*?\.(?:exe|cmd|bat)(?=\s|$)')
_RESTART = (3010, 1641)
_NOT_INSTALLED = 1605
_EXIT_REASONS = {
    1603: "the installer failed",
    1618: "another installation is running: try again when it has ended",
    1619: "the installer cannot be opened",
    1625: "a system policy forbids the installation",
    1638: "another version of the product is installed",
}
_ProductId = Annotated[str, Meta(min_length=1, description="a product ID")]


class Package(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    product_id: _ProductId
    r"""The product's key under `…\CurrentVersion\Uninstall` in the registry. For an MSI, this is
    its product code."""
    source: str = ""
    """The installer. A file beside the playbook is uploaded, and deleted afterwards. A path on the
    target may contain `%VARIABLES%`."""
    args: list[Scalar] = []
    """Further arguments. They are added to the command line without quoting."""
    ensure: Literal["present", "absent"] = "present"
    """`absent` removes the product."""


class PackageParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    packages: list[Package]
    """The packages, in order."""


class Product(msgspec.Struct, frozen=True, kw_only=True):
    """An entry in the registry's list of installed products."""

    product_id: str
    key: str
    name: str = ""
    version: str = ""
    quiet_uninstall: str = ""
    uninstall: str = ""
    is_msi: bool = False
    is_burn_bundle: bool = False

    @property
    def title(self) -> str:
        """The name and version, if known."""
        return f"{self.name} {self.version}".strip() or "installed"


class _Installer(msgspec.Struct, frozen=True, kw_only=True):
    source: str
    path: str


class _Products(msgspec.Struct, frozen=True, kw_only=True):
    products: list[Product]
    installers: list[_Installer]
    missing: list[str]
    temp: str


class PackageModule(InstallerModule[Package, _Products]):
    """Runs MSI and EXE installers and uninstallers."""

    def bind(self, args: Args) -> list[Package]:
        packages = bind(args, PackageParams).packages
        for package in packages:
            if package.ensure == "present" and not package.source.strip():
                raise invalid(f"{package.product_id}: source is missing")
        return packages

    async def inspect(self, packages: list[Package], ctx: TaskContext) -> _Products:
        """List the installed products, and the installers that neither machine has."""
        sources = [
            package.source
            for package in packages
            if package.ensure == "present" and not await _is_on_controller(package.source, ctx)
        ]
        query = {"products": [package.product_id for package in packages], "sources": sources}
        return await run_check("package", query, _Products, ctx)

    def compare(self, package: Package, state: _Products) -> list[Change]:
        product = _product(package, state)
        if package.ensure == "absent":
            return changed(package.product_id, product.title if product else None, None)
        if product:
            return []
        if package.source in state.missing:
            where = "on the target" if _ON_TARGET.match(package.source) else "beside the playbook"
            raise ModuleError(f"the installer {package.source} was not found {where}")
        return changed(package.product_id, None, "installed")

    async def run_installer(self, package: Package, state: _Products, ctx: TaskContext) -> bool:
        if product := _product(package, state):
            return await _uninstall(package, product, ctx) in _RESTART
        return await _install(package, state, ctx) in _RESTART


async def _is_on_controller(source: str, ctx: TaskContext) -> bool:
    return await asyncio.to_thread(packed.isfile, ctx.source_path(source))


def _product(package: Package, state: _Products) -> Product | None:
    return next(
        (product for product in state.products if product.product_id == package.product_id), None
    )


async def _install(package: Package, state: _Products, ctx: TaskContext) -> int:
    source = package.source
    if not await _is_on_controller(source, ctx):
        path = next((found.path for found in state.installers if found.source == source), source)
        # Windows Installer accepts no forward slashes.
        return await _run_installer(package, ntpath.normpath(path), ctx)
    name = ntpath.basename(source)
    upload = ntpath.join(state.temp, f"preflight-{secrets.token_hex(8)}-{name}")
    content = await content_at(ctx.source_path(source))
    await put_content(upload, content, None, ctx)
    try:
        return await _run_installer(package, upload, ctx)
    finally:
        await ctx.call(script("remove-file"), {"path": upload})


async def _run_installer(package: Package, source: str, ctx: TaskContext) -> int:
    extra = " ".join(as_text(arg) for arg in package.args)
    if source.lower().endswith((".msi", ".msp")):
        verb = "/i" if source.lower().endswith(".msi") else "/p"
        return await _run(package, "msiexec.exe", f'{verb} "{source}" /qn /norestart {extra}', ctx)
    return await _run(package, source, extra, ctx)


async def _uninstall(package: Package, product: Product, ctx: TaskContext) -> int:
    extra = " ".join(as_text(arg) for arg in package.args)
    uses_msiexec = "msiexec" in product.uninstall.lower() and not product.quiet_uninstall
    if _GUID.fullmatch(product.key) and (product.is_msi or uses_msiexec):
        return await _run(package, "msiexec.exe", f"/x {product.key} /qn /norestart {extra}", ctx)
    command = product.quiet_uninstall or (product.uninstall if extra else "")
    if not command:
        remedy = "set args that make its uninstaller silent, or use the module 'powershell'"
        raise ModuleError(f"{product.title} has no silent uninstall command: {remedy}")
    command = _UNQUOTED_PROGRAM.sub(r'"\g<0>"', command)
    if product.is_burn_bundle:  # a quiet WiX bundle would otherwise restart the machine
        command += " /norestart"
    line = f'/d /s /c "{f"{command} {extra}".strip()}"'
    return await _run(package, "cmd.exe", line, ctx)


async def _run(package: Package, file: str, line: str, ctx: TaskContext) -> int:
    result = await run_program(file, [], ctx, line=line.rstrip())
    code = result.exit_code
    if code in (0, *_RESTART) or (code == _NOT_INSTALLED and package.ensure == "absent"):
        return code
    reason = _EXIT_REASONS.get(code) or result.error_text.strip()[-200:]
    raise ModuleError(
        f"{package.product_id}: {ntpath.basename(file)} ended with exit code {code}"
        + (f": {reason}" if reason else "")
    )


_MODULE = PackageModule()


def _effects(_args: Args) -> Effects:
    return Effects(reach="installation")


BUILTIN = Builtin(
    PackageParams,
    _MODULE,
    ON_WINDOWS,
    _MODULE.bind,
    optional_sources=("packages",),
    category="software",
    effects=_effects,
    elevation=ALWAYS,
    ansible={"win_package": "{packages: [{product_id: Player, source: player.msi}]}"},
    param_hints={
        "name": "this module runs Windows installers; on Linux use 'system_package'",
        "path product_id": "write `packages: [{product_id: Player, source: player.msi}]`",
    },
)

r"""Installs, updates and removes programs with their own MSI or EXE installers.

```yaml
- name: Player
  package:
    packages:
      - product_id: "{23170F69-40C1-2702-2408-000001000000}"
        source: installers/player.msi
        update: true
```

If the product is already installed, the task does nothing. **To install new builds, set
`update: true`.**

To find `product_id`, install the program by hand on one PC, and run
`reg query HKLM\SOFTWARE /s /d /f "Player" | findstr Uninstall`.

If the installer exits with 3010 or 1641, the target needs a [reboot](reboot.md).

Exit code 1638 means that another version is installed, and normally fails the task. For an MSI with
`update: true`, the task installs the MSI over the other version instead.

An MSI installs silently. For an EXE, pass the `args` that make it silent. If a new build of an MSI
has a different product code, put the new code in `product_id`. On Linux, use
[system_package](system_package.md).

## Uninstall a Windows program

The task removes an MSI product with `msiexec`. For any other product, it runs the command in the
product's registry value `QuietUninstallString`. If the product has no such value, pass `args` that
make its uninstaller silent.
"""

from __future__ import annotations

import asyncio
import ntpath
import re
import secrets
from collections.abc import Iterator
from typing import Annotated, Literal

import msgspec
from msgspec import Meta

from preflight.errors import ModuleError
from preflight.events import Change
from preflight.events.masking.excerpts import excerpt_of_end
from preflight.interfaces.effects import Effects
from preflight.interfaces.module import Args, TaskContext
from preflight.module_support.base import changed
from preflight.module_support.builtin import Builtin
from preflight.module_support.elevation import (
    ALWAYS,
)
from preflight.module_support.params import Scalar, as_text, bind, invalid
from preflight.module_support.windows.processes import run_program
from preflight.modules.windows.support.installers import InstallerModule
from preflight.modules.windows.support.scripted import ON_WINDOWS, run_check, script
from preflight.parsing.nested import as_dict, as_list
from preflight.project.playbook.model import OtherModule
from preflight.system import packed
from preflight.transfers.content import Content, content_at, put_content

_ON_TARGET = re.compile(r"[A-Za-z]:[\\/]|\\|//|%")
_GUID = re.compile(r"\{[0-9A-Fa-f-]{36}\}")
_UNQUOTED_PROGRAM = re.compile(r'(?i)^(?:[a-z]:|\\)\\[^"]*?\.(?:exe|cmd|bat)(?=\s|$)')
_RESTART = (3010, 1641)
_NOT_INSTALLED = 1605
_OTHER_VERSION = 1638
_REINSTALL = "REINSTALL=ALL REINSTALLMODE=vamus"  # all files from this MSI, even older ones
_EXIT_REASONS = {
    1603: "the installer failed",
    1618: "another installation is running: try again when it has ended",
    1619: "the installer cannot be opened",
    1625: "a system policy forbids the installation",
    _OTHER_VERSION: "another version of the product is installed",
}
_ProductId = Annotated[str, Meta(min_length=1, description="a product ID")]


class Package(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    product_id: _ProductId
    r"""The product's key under `…\CurrentVersion\Uninstall` in the registry. For an MSI, this is
    its product code."""
    source: str = ""
    """The installer. If this is a file next to the playbook, the task uploads it, and deletes the
    uploaded copy afterwards. A path on the target may contain `%VARIABLES%`."""
    args: list[Scalar] = []
    """Additional arguments for the installer. They are added to the command line without
    quoting."""
    update: bool = False
    """Runs the installer again whenever its file has changed. When you first set `update`, the
    installer runs once even if the product is installed. If `source` is an MSI on the target, do
    not put the version in its file name: Windows updates a product only from a file with the name
    that it was installed from."""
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
    msi_name: str = ""  # of the file that it was installed from

    @property
    def title(self) -> str:
        """The name and version, if known."""
        return f"{self.name} {self.version}".strip() or "installed"


class _Installer(msgspec.Struct, frozen=True, kw_only=True):
    source: str
    path: str
    sha256: str = ""


class _Products(msgspec.Struct, frozen=True, kw_only=True):
    products: list[Product]
    installers: list[_Installer]
    missing: list[str]
    temp: str
    recorded: dict[str, str]  # the SHA-256 of each product's last installer, by lower-case ID
    digests: dict[str, str] = {}  # the SHA-256 of each source with ``update``


class PackageModule(InstallerModule[Package, _Products]):
    """Runs MSI and EXE installers and uninstallers."""

    def bind(self, args: Args) -> list[Package]:
        packages = bind(args, PackageParams).packages
        for package in packages:
            ids = [it.product_id.lower() for it in packages if it.update]
            if ids.count(package.product_id.lower()) > 1:
                raise invalid(f"{package.product_id}: only one of its installers can have update")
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
        hashed = [it.source for it in packages if it.update and it.ensure == "present"]
        state = await run_check("package", query | {"hashed": hashed}, _Products, ctx)
        digests = {found.source: found.sha256 for found in state.installers}
        for source in set(hashed).difference(sources):
            digests[source] = (await _content(source, ctx)).sha256
        return msgspec.structs.replace(state, digests=digests)

    def compare(self, package: Package, state: _Products) -> list[Change]:
        product = _product(package, state)
        if package.ensure == "absent":
            return changed(package.product_id, product.title if product else None, None)
        if product and not package.update:
            return []
        if package.source in state.missing:
            where = "on the target" if _ON_TARGET.match(package.source) else "next to the playbook"
            raise ModuleError(f"the installer {package.source} was not found {where}")
        if not package.update:
            return changed(package.product_id, None, "installed")
        recorded = state.recorded.get(package.product_id.lower(), "unknown")
        before = f"installer {recorded}" if product else None
        return changed(package.product_id, before, f"installer {state.digests[package.source]}")

    async def run_installer(self, package: Package, state: _Products, ctx: TaskContext) -> bool:
        if package.product_id.lower() in state.recorded:
            await _record(package, "", ctx)  # a failed installer may leave parts of both builds
        if package.ensure == "absent" and (product := _product(package, state)):
            return await _uninstall(package, product, ctx) in _RESTART
        code = await _install(package, state, ctx)
        if package.update:
            await _record(package, state.digests[package.source], ctx)
        return code in _RESTART


async def _record(package: Package, sha256: str, ctx: TaskContext) -> None:
    await ctx.call(script("package-record"), {"product_id": package.product_id, "sha256": sha256})


async def _content(source: str, ctx: TaskContext) -> Content:
    try:
        return await content_at(ctx.source_path(source))
    except OSError as exc:
        raise ModuleError(f"cannot read the installer {source}: {exc.strerror}") from exc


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
    name, product = ntpath.basename(source), _product(package, state)
    if product and product.msi_name and name.lower().endswith(".msi"):
        # Windows Installer updates a product only from a file with the name of the first one.
        name = ntpath.basename(product.msi_name)
    separator = state.temp[-1]
    upload = f"{state.temp}preflight-{secrets.token_hex(8)}{separator}{name}"
    await put_content(upload, await _content(source, ctx), None, ctx)
    try:
        return await _run_installer(package, upload, ctx)
    finally:
        await ctx.call(script("remove-upload"), {"path": upload})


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
    # Only this code shows that the MSI has the installed product's code. With another product code,
    # REINSTALL would install nothing, and report success.
    if package.update and result.exit_code == _OTHER_VERSION and line.startswith('/i "'):
        result = await run_program(file, [], ctx, line=f"{line.rstrip()} {_REINSTALL}")
    code = result.exit_code
    if code in (0, *_RESTART) or (code == _NOT_INSTALLED and package.ensure == "absent"):
        return code
    reason = _EXIT_REASONS.get(code) or excerpt_of_end(result.error_text.strip(), 200)
    raise ModuleError(
        f"{package.product_id}: {ntpath.basename(file)} ended with exit code {code}"
        + (f": {reason}" if reason else "")
    )


_MODULE = PackageModule()


def _effects(_args: Args) -> Effects:
    return Effects(reach="installation")


def _installers(args: Args) -> Iterator[str]:
    for package in map(as_dict, as_list(args.get("packages"))):
        source, is_wanted = package.get("source"), package.get("ensure", "present") == "present"
        if is_wanted and source and isinstance(source, str) and not _ON_TARGET.match(source):
            yield source


_EXAMPLE = "packages: [{product_id: '{PRODUCT-CODE}', source: player.msi, update: true}]"

BUILTIN = Builtin(
    PackageParams,
    _MODULE,
    ON_WINDOWS,
    _MODULE.bind,
    optional_sources=("packages",),
    installers=_installers,
    category="software",
    effects=_effects,
    elevation=ALWAYS,
    ansible={"win_package": f"{{{_EXAMPLE}}}"},
    param_hints={
        "name": OtherModule(
            "this module runs Windows installers; on Linux use 'system_package', which leaves out "
            "recommended packages: see 'preflight help recommended packages'"
        ),
        "path product_id": f"write `{_EXAMPLE}`; get a URL with 'download' first",
        "arguments": "write `packages: [{product_id: Player, source: setup.exe, args: [/S]}]`",
        "creates_path creates_service creates_version": (
            "remove it: product_id shows what is installed; see 'preflight help package'"
        ),
        "expected_return_code": (
            "remove it: 0, 3010 and 1641 succeed; for other codes, use 'shell' with 'failed_when'"
        ),
        "state": "give each entry of 'packages' that value as its 'ensure'",
        "state=present": "remove it: the packages are installed by default",
        "state=absent": "write `packages: [{product_id: Player, ensure: absent}]`",
    },
)

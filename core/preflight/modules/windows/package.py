r"""Installs, updates and removes programs with their own MSI or EXE installers.

```yaml
- name: Player
  package:
    packages:
      - product_id: "{23170F69-40C1-2702-2408-000001000000}"
        source: installers/player.msi
```

The task runs the installer if the product is missing, or if the installer's file has changed.

To find `product_id`, install the program by hand on one PC, and run
`reg query HKLM\SOFTWARE /s /d /f "Player" | findstr Uninstall`.

If the installer exits with 3010 or 1641, the target needs a [reboot](reboot.md).

An MSI installs silently. For an EXE, pass the `args` that make it silent. If a new build of an MSI
has a different product code, put the new code in `product_id`. On Linux, use
[system_package](system_package.md).

## Update a Windows program

To install a new build, replace the installer's file, or change `source`. The target records the
SHA-256 of the installer in its registry. For a product that is already installed, `update` decides
what happens:

| `update` | the installer has changed | the target has no record | the installer is missing |
| --- | --- | --- | --- |
| not set | the installer runs | an apply only records the installer | nothing happens |
| `true` | the installer runs | the installer runs | the task fails |
| `false` | nothing happens | nothing happens | nothing happens |

If `source` is an MSI on the target, do not put the version in its file name: Windows updates a
product only from a file with the name that it was installed from.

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
from preflight.interfaces.declarations import SourceParams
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
_UNFINISHED = "unfinished"  # recorded while an update runs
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
    update: bool | None = None
    """Whether a [changed installer](#update-a-windows-program) runs again, which it does unless
    this is `false`. With `true`, it also runs once where the target has no record of it."""
    ensure: Literal["present", "absent"] = "present"
    """`absent` removes the product."""

    @property
    def record_names(self) -> list[str]:
        """The registry values that record the installer. The last one decides about an update.

        The first has the installer's extension, so that a patch in another task does not look like
        a new build. The bare product ID is for ``update: true``, which never adopts a product.
        """
        product = self.product_id.lower()
        by_type = f"{product}|{ntpath.splitext(self.source)[1].lower()}"
        return [by_type, product] if self.update else [by_type]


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
    recorded: dict[str, str]  # the SHA-256 of each product's last installer, by the record's name
    digests: dict[str, str] = {}  # the SHA-256 of each source that is compared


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
        listed = [it.product_id.lower() for it in packages if it.ensure == "present"]
        return [
            msgspec.structs.replace(it, update=False)
            if it.update is None and listed.count(it.product_id.lower()) != 1
            else it
            for it in packages
        ]

    async def inspect(self, packages: list[Package], ctx: TaskContext) -> _Products:
        """List the installed products, and the installers that neither machine has."""
        sources = [
            package.source
            for package in packages
            if package.ensure == "present" and not await _is_on_controller(package.source, ctx)
        ]
        compared = [it for it in packages if it.update is not False and it.ensure == "present"]
        hashed = [package.source for package in compared]
        digests = {it: (await _content(it, ctx)).sha256 for it in set(hashed).difference(sources)}
        is_apply = ctx.run.is_first_check or not ctx.dry_run
        adopt = [
            {
                "product_id": package.product_id,
                "name": package.record_names[0],
                "source": package.source,
                "sha256": digests.get(package.source, ""),
            }
            for package in compared
        ]
        query = {
            "products": [package.product_id for package in packages],
            "sources": sources,
            "hashed": hashed,
            "records": [name for it in packages for name in _all_record_names(it)],
            "adopt": adopt if is_apply else [],
        }
        state = await run_check("package", query, _Products, ctx)
        digests |= {found.source: found.sha256 for found in state.installers}
        return msgspec.structs.replace(state, digests=digests)

    def compare(self, package: Package, state: _Products) -> list[Change]:
        product = _product(package, state)
        if package.ensure == "absent":
            return changed(package.product_id, product.title if product else None, None)
        recorded = state.recorded.get(package.record_names[-1])
        is_missing = package.source in state.missing
        if (
            product
            and not package.update
            and (package.update is False or is_missing or not recorded)
        ):
            return []
        if is_missing:
            where = "on the target" if _ON_TARGET.match(package.source) else "next to the playbook"
            raise ModuleError(f"the installer {package.source} was not found {where}")
        if not (product or package.update):
            return changed(package.product_id, None, "installed")
        before = f"installer {recorded or 'unknown'}" if product else None
        return changed(package.product_id, before, f"installer {state.digests[package.source]}")

    async def run_installer(self, package: Package, state: _Products, ctx: TaskContext) -> bool:
        product = _product(package, state)
        if product and package.ensure == "present":
            # A failed installer may leave parts of both builds.
            await _record(package.record_names, _UNFINISHED, ctx)
        elif outdated := [name for name in _all_record_names(package) if name in state.recorded]:
            await _record(outdated, "", ctx)
        if product and package.ensure == "absent":
            return await _uninstall(package, product, ctx) in _RESTART
        if product:  # it is an update, for which an MSI may have to be installed over another
            code = await _install(msgspec.structs.replace(package, update=True), state, ctx)
        else:
            code = await _install(package, state, ctx)
        if package.update is not False:
            await _record(package.record_names, state.digests[package.source], ctx)
        return code in _RESTART


def _all_record_names(package: Package) -> list[str]:
    """Return the records that go with a product, also if the task that removes it has no source."""
    product = package.product_id.lower()
    return sorted({product, f"{product}|.msi", f"{product}|.exe", *package.record_names})


async def _record(names: list[str], sha256: str, ctx: TaskContext) -> None:
    records = [{"name": name, "sha256": sha256} for name in names]
    await ctx.call(script("package-record"), {"records": records})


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
    sources=SourceParams(optional=("packages",), installers=_installers),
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

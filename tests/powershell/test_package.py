"""The ``package`` module on Windows."""

import asyncio
import os
import re
from pathlib import Path

import pytest

from preflight.bundles.reader import BundleReader
from preflight.errors import ModuleError
from preflight.interfaces.target import ExecResult
from preflight.system import packed
from tests.support.waiting import eventually
from tests.support.windows.targets import shares_powershell
from tests.unit.preflight.bundles.test_archive import stage

pytestmark = shares_powershell("powershell-modules")

GUID = "{D5E71B88-9A6C-4B6B-89C0-123456789ABC}"
UNINSTALL = r"HKEY_LOCAL_MACHINE\SOFTWARE\Microsoft\Windows\CurrentVersion\Uninstall"
PRODUCT = {"DisplayName": ["String", "Player"], "DisplayVersion": ["String", "2.0"]}
MSI = {**PRODUCT, "WindowsInstaller": ["DWord", 1]}


def stand_in_installer(bench, machine, exit_code=0):
    """Make programs install or remove the product. Return the uploads that they saw."""
    uploads = {}

    def program(request):
        if upload := re.search(r'"(/.*)"', request["line"]):
            uploads[upload[1]] = Path(upload[1]).read_bytes()
        removes = request["line"].startswith("/x") or "remove.exe" in request["line"]
        machine["registry"] = {} if removes else {rf"{UNINSTALL}\{GUID}": MSI}
        return ExecResult(exit_code=exit_code)

    bench.target.program = program
    return uploads


async def test_uploads_an_installer_and_deletes_it(bench, machine, tmp_path):
    (tmp_path / "my player.msi").write_bytes(b"msi")
    uploads = stand_in_installer(bench, machine, 3010)
    args = {"packages": [{"product_id": GUID, "source": "my player.msi", "args": ["X=1"]}]}
    assert await bench.converge("package", **args) == [f"{GUID}: None -> installed"]
    ((path, content),) = uploads.items()
    assert path.endswith("/my player.msi")
    assert content == b"msi"
    assert bench.target.programs[0]["file"] == "msiexec.exe"
    assert bench.target.programs[0]["line"] == f'/i "{path}" /qn /norestart X=1'
    assert not os.path.exists(os.path.dirname(path))
    assert "restart" not in (await bench.apply("package", **args)).message


async def test_uploads_an_installer_from_a_bundle(bench, machine, tmp_path, monkeypatch):
    monkeypatch.setattr(packed, "_files", {})
    monkeypatch.setattr(packed, "_children", {})
    installer = b"msi" * 30_000
    stage(tmp_path / "b.zip", {"player.msi": installer})
    with BundleReader(tmp_path / "b.zip") as bundle:
        bundle.unpack(tmp_path, keep=["player.msi"])
    uploads = stand_in_installer(bench, machine)
    await bench.apply("package", packages=[{"product_id": GUID, "source": "player.msi"}])
    assert (list(uploads.values()), (tmp_path / "player.msi").exists()) == ([installer], False)


async def test_runs_an_installer_on_the_target(bench, machine):
    package = {"product_id": GUID, "source": r"C:\In\setup.exe", "args": ["/S", r"/D=C:\My App"]}
    with pytest.raises(ModuleError, match=r"setup\.exe was not found on the target"):
        await bench.check("package", packages=[package])
    machine.write(r"C:\In\setup.exe")
    stand_in_installer(bench, machine)
    await bench.converge("package", packages=[package])
    assert bench.target.programs[0]["file"] == r"C:\In\setup.exe"
    assert bench.target.programs[0]["line"] == r"/S /D=C:\My App"
    await bench.converge("package", packages=[{"product_id": GUID, "ensure": "absent"}])
    assert bench.target.programs[1]["line"] == f"/x {GUID} /qn /norestart"


async def test_explains_a_known_exit_code(bench, machine):
    machine.write(r"C:\a.msi")
    stand_in_installer(bench, machine, 1618)
    with pytest.raises(ModuleError, match="exit code 1618: another installation is running"):
        await bench.apply("package", packages=[{"product_id": GUID, "source": r"C:\a.msi"}])


async def test_removes_a_product_with_its_quiet_uninstall_command(bench, machine):
    key = rf"{UNINSTALL}\Player"
    machine["registry"] = {key: PRODUCT}
    args = {"packages": [{"product_id": "Player", "ensure": "absent"}]}
    with pytest.raises(ModuleError, match="no silent uninstall command"):
        await bench.apply("package", **args)
    machine["registry"] = {
        key: {**PRODUCT, "QuietUninstallString": ["String", r'"C:\P 1\remove.exe" /S']}
    }
    stand_in_installer(bench, machine)
    assert await bench.converge("package", **args) == ["Player: Player 2.0 -> None"]
    assert bench.target.programs[0]["line"] == r'/d /s /c ""C:\P 1\remove.exe" /S"'


@pytest.mark.parametrize("second_exit_code", [0, 3010])
async def test_installer_that_installs_nothing_fails(bench, machine, monkeypatch, second_exit_code):
    monkeypatch.setattr("preflight.modules.windows.support.installers.VERIFY_TIMEOUT_S", 0)
    machine.write(r"C:\a.msi")
    codes = iter([0, second_exit_code])
    bench.target.program = lambda _: ExecResult(exit_code=next(codes))
    packages = [{"product_id": name, "source": r"C:\a.msi"} for name in ("First", "Second")]
    with pytest.raises(ModuleError, match="First is absent, expected installed"):
        await bench.apply("package", packages=packages)


async def test_installation_that_waits_for_a_restart_is_not_verified(bench, machine):
    machine.write(r"C:\a.msi")
    bench.target.program = lambda _: ExecResult(exit_code=3010)
    result = await bench.apply("package", packages=[{"product_id": GUID, "source": r"C:\a.msi"}])
    assert "restart" in result.message


async def test_waits_for_an_uninstaller_that_returns_early(bench, machine):
    machine["registry"] = {rf"{UNINSTALL}\{GUID}": MSI}
    bench.target.program = lambda _: ExecResult()
    removing = asyncio.create_task(
        bench.apply("package", packages=[{"product_id": GUID, "ensure": "absent"}])
    )
    await eventually(lambda: bench.target.calls.count("package-check") > 2)
    machine["registry"] = {}
    assert (await removing).message == "changed 1 packages"


@pytest.mark.parametrize(
    ("values", "args", "line"),
    [
        (
            {"QuietUninstallString": "remove.exe /quiet", "BundleCachePath": "x"},
            [],
            '/d /s /c "remove.exe /quiet /norestart"',
        ),
        ({"UninstallString": r"C:\P 1\remove.exe"}, ["/S"], r'/d /s /c ""C:\P 1\remove.exe" /S"'),
        ({"UninstallString": f"MsiExec.exe /I{GUID}"}, [], f"/x {GUID} /qn /norestart"),
    ],
)
async def test_guid_does_not_imply_msi(bench, machine, values, args, line):
    machine["registry"] = {
        rf"{UNINSTALL}\{GUID}": {name: ["String", text] for name, text in values.items()}
    }
    stand_in_installer(bench, machine)
    await bench.converge(
        "package", packages=[{"product_id": GUID, "ensure": "absent", "args": args}]
    )
    assert bench.target.programs[0]["line"] == line


async def test_product_unknown_to_msiexec_is_not_reported_as_removed(bench, machine, monkeypatch):
    monkeypatch.setattr("preflight.modules.windows.support.installers.VERIFY_TIMEOUT_S", 0)
    machine["registry"] = {rf"{UNINSTALL}\{GUID}": MSI}
    bench.target.program = lambda _: ExecResult(exit_code=1605)
    with pytest.raises(ModuleError, match="expected absent"):
        await bench.apply("package", packages=[{"product_id": GUID, "ensure": "absent"}])


async def test_restart_request_outlasts_a_failure_but_not_a_boot(bench, machine):
    machine.write(r"C:\a.msi")
    codes = iter([3010, 1603])
    bench.target.program = lambda _: ExecResult(exit_code=next(codes))
    with pytest.raises(ModuleError, match="1603"):
        await bench.apply(
            "package", packages=[{"product_id": name, "source": r"C:\a.msi"} for name in "AB"]
        )
    assert (await bench.check("reboot")).message == "would reboot: an installer"
    machine["boot"] = {"requested": True}
    assert not (await bench.check("reboot")).needs_change


@pytest.mark.parametrize("source", ["C:/Users/Public/a.msi", "%PUBLIC%/a.msi"])
async def test_source_is_resolved_for_windows_installer(bench, machine, source):
    machine.write(r"C:\Users\Public\a.msi")
    stand_in_installer(bench, machine)
    await bench.apply("package", packages=[{"product_id": GUID, "source": source}])
    assert re.match(r'/i "[^/%]*\\Users\\Public\\a\.msi" ', bench.target.programs[0]["line"])


def keep_product(bench, machine, *exit_codes, guid=GUID):
    """Install the product, and make installers end with these codes, and after them with 0."""
    codes = iter(exit_codes)
    machine["registry"] |= {rf"{UNINSTALL}\{guid}": MSI}
    bench.target.program = lambda _request: ExecResult(exit_code=next(codes, 0))


async def test_update_reinstalls_an_msi_under_its_first_name(bench, machine, tmp_path):
    # A real pair of a product code and its key: neo42-GmbH/PSAppDeployToolKitExtensions#952.
    guid, key = "{FC595E93-59F8-6783-1AA0-3107FC5230DA}", "39E595CF8F953876A10A1370CF2503AD"
    sources = rf"HKEY_LOCAL_MACHINE\SOFTWARE\Classes\Installer\Products\{key}\SourceList"
    machine["registry"] = {sources: {"PackageName": ["String", "player-1.msi"]}}
    keep_product(bench, machine, 1638, guid=guid)
    (tmp_path / "player-2.msi").write_bytes(b"msi")
    package = {"product_id": guid, "source": "player-2.msi", "update": True}
    await bench.converge("package", packages=[package])
    first, second = (run["line"] for run in bench.target.programs)
    assert first.endswith('/player-1.msi" /qn /norestart')
    assert second == f"{first} REINSTALL=ALL REINSTALLMODE=vamus"


@pytest.mark.parametrize("source", ["setup.exe", r"C:\setup.exe"])
async def test_changed_installer_runs_by_default(bench, machine, tmp_path, source):
    file = machine.path(source) if ":" in source else tmp_path / source
    packages = [{"product_id": GUID, "source": source}]
    keep_product(bench, machine, 1603)
    assert not (await bench.check("package", packages=packages)).needs_change  # no installer
    file.write_bytes(b"first")
    await bench.apply("package", packages=packages)
    assert bench.target.programs == []
    file.write_bytes(b"second")
    assert not (
        await bench.check("package", packages=[packages[0] | {"update": False}])
    ).needs_change
    with pytest.raises(ModuleError, match="1603"):
        await bench.apply("package", packages=packages)
    await bench.converge("package", packages=packages)
    assert len(bench.target.programs) == 2


async def test_patch_is_not_taken_for_a_new_build(bench, machine, tmp_path):
    for name in ("player.msi", "fix.msp", "extras.msi"):
        (tmp_path / name).write_text(name)
    player = {"product_id": GUID, "source": "player.msi"}
    stand_in_installer(bench, machine)
    await bench.converge("package", packages=[player])
    bench.target.program = lambda _request: ExecResult()
    await bench.converge("package", packages=[player | {"source": "fix.msp", "update": True}])
    for packages in ([player], [player, player | {"source": "extras.msi"}]):
        assert not (await bench.check("package", packages=packages)).needs_change

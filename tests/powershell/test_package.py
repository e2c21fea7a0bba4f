"""The ``package`` module on Windows."""

import os
import re
from pathlib import Path

import pytest

from preflight.bundles.reader import BundleReader
from preflight.errors import ModuleError
from preflight.interfaces.target import ExecResult
from preflight.system import packed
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

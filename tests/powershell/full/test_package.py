"""The expensive tests of ``../test_package.py``."""

import asyncio
import re

import pytest

from preflight.errors import ModuleError
from preflight.interfaces.target import ExecResult
from tests.powershell.test_package import GUID, MSI, UNINSTALL, stand_in_installer
from tests.powershell.test_package import pytestmark as pytestmark
from tests.support.waiting import eventually


def keep_product(bench, machine, *exit_codes, guid=GUID):
    """Install the product, and make installers end with these codes, and after them with 0."""
    codes = iter(exit_codes)
    machine["registry"] |= {rf"{UNINSTALL}\{guid}": MSI}
    bench.target.program = lambda _request: ExecResult(exit_code=next(codes, 0))


async def test_batch_installer_receives_its_args(bench, machine):
    machine.install("setup.cmd", 'echo "args: $*" >&2; exit 9')
    package = {"product_id": GUID, "source": "bin/setup.cmd", "args": ["/S", "X=1"]}
    with pytest.raises(ModuleError, match="args: /S X=1"):
        await bench.apply("package", packages=[package])


@pytest.mark.parametrize("source", ["setup.exe", r"C:\setup.exe"])
async def test_update_follows_the_installers_file(bench, machine, tmp_path, source):
    file = machine.path(source) if ":" in source else tmp_path / source
    package = {"product_id": GUID, "source": source, "update": True}
    keep_product(bench, machine)
    for build in (b"first", b"second", b"first"):
        file.write_bytes(build)
        plain = await bench.check("package", packages=[package | {"update": False}])
        assert not plain.needs_change
        await bench.converge("package", packages=[package])
    assert [run["file"].endswith("setup.exe") for run in bench.target.programs] == [True] * 3

    file.write_bytes(b"broken")
    keep_product(bench, machine, 1603)
    with pytest.raises(ModuleError, match="1603"):
        await bench.apply("package", packages=[package])
    for build in (b"broken", b"first"):
        file.write_bytes(build)
        assert (await bench.check("package", packages=[package])).needs_change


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

"""The ``winget_package`` module on Windows."""

import pytest

from preflight.errors import ModuleError, TargetError
from preflight.interfaces.target import ExecResult
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")


def install_winget(machine, versions, **faults):
    machine["apps"] = {"AppInstaller_1": {"name": "Microsoft.DesktopAppInstaller"}}
    packages = [{"PackageIdentifier": name, "Version": versions[name]} for name in versions]
    machine["winget"] = {
        "export": {"Sources": [{"Packages": packages}]},
        "listed": ["Listed.App"],
        **faults,
    }


async def test_explains_a_known_exit_code(bench, machine):
    install_winget(machine, {})
    bench.target.program = lambda _: ExecResult(exit_code=0x8A150014)
    with pytest.raises(ModuleError, match="0x8A150014: package not found"):
        await bench.apply("winget_package", packages=[{"id": "No.Such"}])


async def test_refused_downgrade_fails(bench, machine, monkeypatch):
    monkeypatch.setattr("preflight.modules.windows.support.installers.VERIFY_TIMEOUT_S", 0)
    install_winget(machine, {"A.B": "3"})
    bench.target.program = lambda _: ExecResult(exit_code=0x8A15002B)
    with pytest.raises(ModuleError, match=r"A\.B is 3, expected 2"):
        await bench.apply("winget_package", packages=[{"id": "A.B", "version": "2"}])


async def test_installs_a_package_that_declares_no_scope(bench, machine):
    def program(request):
        if "--scope" in request["line"]:
            return ExecResult(exit_code=0x8A150010)
        install_winget(machine, {"A.B": "1"})
        return ExecResult()

    install_winget(machine, {})
    bench.target.program = program
    await bench.converge("winget_package", packages=["A.B"])
    assert "without a scope" in str(bench.output)


async def test_ignores_a_broken_source_that_the_package_does_not_use(bench, machine):
    install_winget(machine, {}, broken_source="winget")
    packages = [{"id": "A.B", "source": "museum", "ensure": "absent"}]
    assert not (await bench.check("winget_package", packages=packages)).needs_change


def install_for_system(machine, **state):
    """Install two versions of winget, whose names sort the wrong way round."""
    apps, suffix = "C:/Program Files/WindowsApps/Microsoft.", "__8wekyb3d8bbwe"
    winget = f"{apps}DesktopAppInstaller_1.10.0.0_x64{suffix}/winget.exe"
    runtime = f"{apps}VCLibs.140.00.UWPDesktop_14.0.1.0_x64{suffix}"
    for path in (winget, winget.replace("1.10.", "1.9."), f"{runtime}/vcruntime140.dll"):
        machine.write(path)
    machine.write(f"{apps}VCLibs.140.00.UWPDesktop_14.0.2.0_x86{suffix}/vcruntime140.dll")
    paths = {"system_path": str(machine.path(winget)), "runtime": str(machine.path(runtime))}
    install_winget(machine, {}, **{"unregistered": True, **paths, **state})


@pytest.mark.parametrize("more", [{"scope": "user"}, {"ensure": "absent"}, {"source": "museum"}])
async def test_system_never_answers_for_an_account(bench, machine, more):
    install_for_system(machine)
    with pytest.raises(TargetError, match=r"0x8A15000F\) for this account: log in"):
        await bench.check("winget_package", packages=["A.B", {"id": "Listed.App", **more}])


async def test_system_never_installs_without_a_scope(bench, machine):
    install_for_system(machine, never_signed_in=True, exit_codes={"install": 0x8A150010 - 2**32})
    with pytest.raises(ModuleError, match="no installer for all accounts: log in"):
        await bench.apply("winget_package", packages=["A.B"])


@pytest.mark.parametrize("never_signed_in", [False, True])
async def test_old_winget_says_how_to_update_it(bench, machine, never_signed_in):
    old = {"export": 0x8A150002 - 2**32}
    install_for_system(machine, unregistered=False, never_signed_in=never_signed_in, exit_codes=old)
    with pytest.raises((ModuleError, TargetError), match='too old: update "App Installer"'):
        await bench.check("winget_package", packages=["A.B"])

"""The ``winget_package`` module on Windows."""

import pytest

from preflight.errors import ModuleError, Reason, TargetError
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


async def test_installs_upgrades_and_removes(bench, machine):
    versions = {"Old.App": "1.0", "Git.Git": "2.0"}
    install_winget(machine, versions)

    def program(request):
        verb, _, name, *rest = request["arguments"]
        if verb == "uninstall":
            del versions[name]
        else:
            versions[name] = rest[rest.index("--version") + 1] if "--version" in rest else ""
        install_winget(machine, versions)
        return ExecResult(exit_code=-1978335189)

    bench.target.program = program
    packages = [
        {"id": "Git.Git", "version": 2.5},
        {"id": "A.B", "args": ["--override", "--quiet --wait"]},
        {"id": "Old.App", "ensure": "absent"},
        {"id": "Listed.App"},
    ]
    changes = await bench.converge("winget_package", packages=packages)
    assert changes == ["Git.Git: 2.0 -> 2.5", "A.B: None -> installed", "Old.App: 1.0 -> None"]
    assert bench.target.programs[1]["line"].endswith('--scope machine --override "--quiet --wait"')


async def test_explains_a_known_exit_code(bench, machine):
    install_winget(machine, {})
    bench.target.program = lambda _: ExecResult(exit_code=0x8A150014)
    with pytest.raises(ModuleError, match="0x8A150014: package not found"):
        await bench.apply("winget_package", packages=[{"id": "No.Such"}])


async def test_winget_is_a_prerequisite(bench):
    with pytest.raises(ModuleError) as caught:
        await bench.check("winget_package", packages=[{"id": "Git.Git"}])
    assert caught.value.reason == Reason.MISSING_PREREQUISITE


async def test_refused_downgrade_fails(bench, machine, monkeypatch):
    monkeypatch.setattr("preflight.modules.windows.support.installers.VERIFY_TIMEOUT_S", 0)
    install_winget(machine, {"A.B": "3"})
    bench.target.program = lambda _: ExecResult(exit_code=0x8A15002B)
    with pytest.raises(ModuleError, match=r"A\.B is 3, expected 2"):
        await bench.apply("winget_package", packages=[{"id": "A.B", "version": "2"}])


@pytest.mark.parametrize(
    ("version", "differs"), [("26.01", False), ("26.10", True), ("26.0.1", True)]
)
async def test_versions_ignore_insignificant_zeros(bench, machine, version, differs):
    install_winget(machine, {"A.B": "26.01.00.0"})
    result = await bench.check("winget_package", packages=[{"id": "A.B", "version": version}])
    assert result.needs_change == differs


@pytest.mark.parametrize(
    ("faults", "message"),
    [
        ({"cannot_start": True}, "(?s)could not be started.*log in at the screen"),
        ({"exit_codes": {"export": 0xC0000022 - 2**32}}, "cannot start.*0xC0000022.*log in"),
        ({"exit_codes": {"export": 1}}, "exit code 1(?!.*log in)"),
        ({"broken_source": "winget"}, "0x8A15000F.*log in at the screen"),
        *(
            ({"exit_codes": {verb: 0x8A15000F - 2**32}}, "0x8A15000F")
            for verb in ("export", "list", "search")
        ),
    ],
)
async def test_broken_winget_is_an_error(bench, machine, faults, message):
    install_winget(machine, {}, **faults)
    with pytest.raises(TargetError, match=message):
        await bench.check("winget_package", packages=[{"id": "A.B", "ensure": "absent"}])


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


@pytest.mark.parametrize(
    ("listed", "version", "differs"),
    [
        ("> 3.0.17.4", "3.0.17.4", False),
        ("> 3.0.17.4", "3.0.18", False),
        ("> 3.0.17.4", "3.0.9", True),
        ("< 3.0", "3.0", True),
    ],
)
async def test_approximate_version(bench, machine, listed, version, differs):
    install_winget(machine, {"A.B": listed})
    result = await bench.check("winget_package", packages=[{"id": "A.B", "version": version}])
    assert result.needs_change == differs


@pytest.mark.parametrize(
    ("code", "text"),
    [(0x8A150109, ""), (0, "Starten Sie den PC neu, um die Installation abzuschließen.")],
)
async def test_restart_request_is_remembered(bench, machine, code, text):
    def program(_request):
        install_winget(machine, {"A.B": "1"})
        return ExecResult(exit_code=code, stdout=text.encode())

    install_winget(machine, {})
    bench.target.program = program
    await bench.apply("winget_package", packages=[{"id": "A.B"}])
    assert (await bench.check("reboot", condition="if_needed")).needs_change


async def test_ignores_a_broken_source_that_the_package_does_not_use(bench, machine):
    install_winget(machine, {}, broken_source="winget")
    packages = [{"id": "A.B", "source": "museum", "ensure": "absent"}]
    assert not (await bench.check("winget_package", packages=packages)).needs_change


async def test_names_the_default_source_if_it_has_the_package(bench, machine):
    def program(_request):
        install_winget(machine, {"A.B": "1", "9NSTORE": "1"})
        return ExecResult()

    install_winget(machine, {}, offered=["A.B"])
    bench.target.program = program
    await bench.apply("winget_package", packages=["A.B", "9NSTORE"])
    assert ["--source winget" in run["line"] for run in bench.target.programs] == [True, False]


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


async def test_failed_retry_as_system_names_both_causes(bench, machine):
    install_for_system(machine, runtime="missing")
    with pytest.raises(TargetError, match=r"0x8A15000F.* as SYSTEM failed .*0xC0000135.*log in"):
        await bench.check("winget_package", packages=["A.B"])


async def test_winget_that_cannot_start_remotely_installs_as_system(bench, machine):
    install_for_system(machine, unregistered=False, cannot_start=True)
    await bench.apply("winget_package", packages=["A.B"])
    (line,) = machine["winget"]["installs"]
    assert line.startswith("install --id A.B ")


@pytest.mark.parametrize("never_signed_in", [False, True])
async def test_old_winget_says_how_to_update_it(bench, machine, never_signed_in):
    old = {"export": 0x8A150002 - 2**32}
    install_for_system(machine, unregistered=False, never_signed_in=never_signed_in, exit_codes=old)
    with pytest.raises((ModuleError, TargetError), match='too old: update "App Installer"'):
        await bench.check("winget_package", packages=["A.B"])


@pytest.mark.parametrize(("version", "found"), [("1", []), ("2", []), ("3", ["1, 2"])])
async def test_any_installed_version_may_match(bench, machine, version, found):
    installed = [{"PackageIdentifier": "A.B", "Version": each} for each in ("1", "2", "2")]
    install_winget(machine, {}, export={"Sources": [{"Packages": installed}]})
    result = await bench.check("winget_package", packages=[{"id": "A.B", "version": version}])
    assert [change.before for change in result.changes] == found


async def test_finds_the_alias_whose_folder_is_not_on_path(bench, machine):
    alias = "C:/Users/operator/AppData/Local/Microsoft/WindowsApps/winget.exe"
    export = '{"Sources": [{"Packages": [{"PackageIdentifier": "A.B", "Version": "1"}]}]}'
    machine.write(alias, f"#!/bin/sh\necho '{export}' >\"$3\"\n".encode())
    machine.path(alias).chmod(0o755)
    result = await bench.check("winget_package", packages=[{"id": "A.B", "version": "2"}])
    assert [change.before for change in result.changes] == ["1"]

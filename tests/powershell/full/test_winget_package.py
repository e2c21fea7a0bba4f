"""The expensive tests of ``../test_winget_package.py``."""

import pytest

from preflight.errors import ModuleError, Reason, TargetError
from preflight.interfaces.target import ExecResult
from tests.powershell.test_winget_package import install_for_system, install_winget
from tests.powershell.test_winget_package import pytestmark as pytestmark


async def test_account_without_a_source_installs_as_system(bench, machine):
    message = "Redémarrez votre PC pour terminer l'installation."
    install_for_system(machine, message=message)
    packages = [{"id": "A.B", "args": ["--override", '/D="C:\\a b" %x%']}, "Listed.App"]
    check = await bench.check("winget_package", packages=packages)
    assert [change.path for change in check.changes] == ["A.B"]
    await bench.apply("winget_package", packages=packages)
    (line,) = machine["winget"]["installs"]
    assert line.endswith(r'--scope machine --source winget --override "/D=\"C:\a b\" %x%"')
    assert (await bench.check("reboot", condition="if_needed")).needs_change
    assert (machine["tasks"], list(machine.folder.glob("temp/preflight-*.ps1*"))) == ({}, [])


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


async def test_winget_is_a_prerequisite(bench):
    with pytest.raises(ModuleError) as caught:
        await bench.check("winget_package", packages=[{"id": "Git.Git"}])
    assert caught.value.reason == Reason.MISSING_PREREQUISITE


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


async def test_names_the_default_source_if_it_has_the_package(bench, machine):
    def program(_request):
        install_winget(machine, {"A.B": "1", "9NSTORE": "1"})
        return ExecResult()

    install_winget(machine, {}, offered=["A.B"])
    bench.target.program = program
    await bench.apply("winget_package", packages=["A.B", "9NSTORE"])
    assert ["--source winget" in run["line"] for run in bench.target.programs] == [True, False]


async def test_failed_retry_as_system_names_both_causes(bench, machine):
    install_for_system(machine, runtime="missing")
    with pytest.raises(TargetError, match=r"0x8A15000F.* as SYSTEM failed .*0xC0000135.*log in"):
        await bench.check("winget_package", packages=["A.B"])


async def test_winget_that_cannot_start_remotely_installs_as_system(bench, machine):
    install_for_system(machine, unregistered=False, cannot_start=True)
    await bench.apply("winget_package", packages=["A.B"])
    (line,) = machine["winget"]["installs"]
    assert line.startswith("install --id A.B ")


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

"""The ``chocolatey_package`` module."""

import pytest

from preflight.errors import ModuleError, Reason, TargetError
from preflight.interfaces.target import ExecResult
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")

# Source: Chocolatey's command reference and 2.0.0 release notes. Before 2.0, "list" searches the
# remote sources by default. With enhanced exit codes, an empty list exits with 2.
CHOCO = """
case "$version $*" in
*--version) echo $version ;;
1.*--local-only* | 2.*'list --limit-output') grep . "$STANDIN_MACHINE/C/installed" || exit 2 ;;
*) exit 1 ;;
esac
"""


@pytest.mark.full_for("2.4.1")
@pytest.mark.parametrize("version", ["1.4.0", "2.4.1"])
async def test_installs_downgrades_removes_and_repairs(bench, machine, version):
    def program(_request):
        machine.write("C:/installed", b"VLC|3.0.0\ngit|2.5.0\n")
        return ExecResult()

    machine.install("choco.exe", f"version={version}{CHOCO}")
    machine.write("C:/installed", b"git|2.6.0\nold|1.0\n")
    bench.target.program = program
    packages = [
        {"id": "vlc", "source": r"C:\My feed"},
        {"id": "Git", "version": "2.5"},
        {"id": "old", "ensure": "absent"},
    ]
    changes = await bench.converge("chocolatey_package", packages=packages)
    assert changes == ["vlc: None -> installed", "Git: 2.6.0 -> 2.5", "old: 1.0 -> None"]
    assert [request["line"] for request in bench.target.programs] == [
        r'install vlc --yes --no-progress --source "C:\My feed"',
        "upgrade Git --yes --no-progress --version 2.5 --allow-downgrade",
        "uninstall old --yes --no-progress",
    ]
    machine.write("C:/installed")
    assert len(await bench.converge("chocolatey_package", packages=packages)) == 2


async def test_reports_a_failure_and_remembers_a_restart(bench, machine):
    machine.install("choco.exe", f"version=2.4.1{CHOCO}")
    results = iter(
        [
            ExecResult(exit_code=3010),
            ExecResult(exit_code=1, stdout=b"Failures\n - b - not found\n"),
        ]
    )
    bench.target.program = lambda _: next(results)
    with pytest.raises(ModuleError, match="exit code 1: b - not found"):
        await bench.apply("chocolatey_package", packages=["a", {"id": "b"}])
    assert (await bench.check("reboot")).needs_change


async def test_missing_or_broken_chocolatey_is_an_error(bench, machine):
    packages = [{"id": "vlc", "ensure": "absent"}]
    with pytest.raises(ModuleError) as caught:
        await bench.check("chocolatey_package", packages=packages)
    assert caught.value.reason == Reason.MISSING_PREREQUISITE
    machine.install("choco.exe", "echo damaged; exit 1")
    with pytest.raises(TargetError, match="damaged"):
        await bench.check("chocolatey_package", packages=packages)


@pytest.mark.parametrize("name", ["ALL", "a;b", "--force", "packages.config"])
async def test_id_must_name_one_package(bench, name):
    with pytest.raises(ModuleError) as caught:
        await bench.check("chocolatey_package", packages=[{"id": name}])
    assert caught.value.reason == Reason.INVALID_PARAMS


async def test_choco_package_passes_params_only_to_an_installation(bench, machine):
    def program(_request):
        machine.write("C:/installed", b"vlc|3.0.0\n")
        return ExecResult()

    machine.install("choco.exe", f"version=2.4.1{CHOCO}")
    machine.write("C:/installed", b"old|1.0\n")
    bench.target.program = program
    packages = [
        {"id": "vlc", "params": '/Language:de /Dir:"My apps"'},
        {"id": "old", "params": "/Quiet", "ensure": "absent"},
    ]
    await bench.apply("choco_package", packages=packages)
    assert [request["arguments"] for request in bench.target.programs] == [
        ["install", "vlc", "--yes", "--no-progress", '--params=/Language:de /Dir:"My apps"'],
        ["uninstall", "old", "--yes", "--no-progress"],
    ]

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

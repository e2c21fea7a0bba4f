"""The expensive tests of ``../test_chocolatey_package.py``."""

import pytest

from preflight.interfaces.target import ExecResult
from tests.powershell.test_chocolatey_package import CHOCO
from tests.powershell.test_chocolatey_package import pytestmark as pytestmark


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

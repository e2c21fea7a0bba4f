"""The ``directory`` module on Windows."""

import pytest

from preflight.errors import ModuleError
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")


async def test_removal_deletes_read_only_files_and_follows_no_link(bench, machine):
    machine.write(r"C:\kept\file")
    machine.write(r"C:\a\b [1]\read only")
    machine.path(r"C:\a\b [1]\read only").chmod(0o444)
    machine.path(r"C:\a\link").symlink_to(machine.path(r"C:\kept"))
    await bench.converge("directory", path=r"C:\a", ensure="absent")
    assert [path.name for path in machine.drive.rglob("*")] == ["kept", "file"]


@pytest.mark.parametrize(
    "path",
    [
        "C:\\",
        r"C:\windows",
        r"C:\Windows\System32",
        "C:/Users",
        r"C:\Users\kiosk\\",
        r"C:\ProgramData",
    ],
)
async def test_never_removes_a_system_directory(bench, path, machine):
    machine.path(path).mkdir(parents=True, exist_ok=True)
    with pytest.raises(ModuleError, match="never removed"):
        await bench.check("directory", path=path, ensure="absent")

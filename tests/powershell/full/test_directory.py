"""The expensive tests of ``../test_directory.py``."""

import asyncio
import os
import subprocess

import pytest

from preflight.errors import ModuleError, TargetError
from preflight.modules.windows.support.scripted import script
from tests.powershell.test_directory import pytestmark as pytestmark
from tests.support.windows.machine import literal


async def test_creates_and_removes_a_directory(bench, machine):
    path = r"C:\Exhibit\Content"
    await bench.converge("directory", path=path)
    with pytest.raises(ModuleError, match="is a directory"):
        await bench.check("file", dest=path, content="x")
    machine.write(path + r"\a\b.txt")
    await bench.converge("directory", path=path, ensure="absent")


async def test_removes_read_only_folders(machine):
    machine.write("C:/a/b/file")
    for path in ("C:/a/b", "C:/a"):
        machine.path(path).chmod(0o555)
    # Root would otherwise ignore the attribute.
    prefix = ["setpriv", "--bounding-set=-dac_override"] if os.geteuid() == 0 else []
    params = f"@{{ absent = $true; path = {literal(machine.path('C:/a'))} }}"
    command = f"& {{\n{script('directory-apply').text}}} {params}"
    argv = [*prefix, machine.bin / "powershell.exe", "-NoProfile", "-Command", command]
    await asyncio.to_thread(subprocess.run, argv, check=True)
    assert not machine.path("C:/a").exists()


@pytest.mark.parametrize(("module", "param"), [("directory", "path"), ("file", "dest")])
async def test_unreadable_path_is_not_reported_as_absent(bench, machine, module, param):
    machine.path("C:/loop").symlink_to("loop")
    with pytest.raises(TargetError, match="symbolic links"):
        await bench.check(module, **{param: r"C:\loop\a"}, ensure="absent")

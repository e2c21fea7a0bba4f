"""``sync`` and resumable uploads in real PowerShell."""

import fcntl
import shutil

import pytest

from preflight.errors import ModuleError
from tests.support.folders import read_tree, write_tree
from tests.support.windows.modules import module_bench
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-agent")


@pytest.mark.full_for("ssh", "winrm")
async def test_never_deletes_in_a_home(target, machine, tmp_path):
    home = write_tree(machine.path(r"C:\Users\kiosk"), {"letter": b"1"})
    write_tree(tmp_path / "src", {"film": b"2"})
    async with module_bench(target, tmp_path) as bench:
        with pytest.raises(ModuleError, match="never deletes"):
            await bench.apply("sync", src="src", dest=r"C:\Users\kiosk", delete=True)
    assert (home / "letter").read_bytes() == b"1"


@pytest.mark.full_for("local-archive-src.zip", "ssh-sync-src", "winrm-sync-src")
@pytest.mark.parametrize(("module", "src"), [("sync", "src"), ("archive", "src.zip")])
async def test_locked_files_are_named_and_nothing_changes(target, machine, tmp_path, module, src):
    old = dict.fromkeys(["a.dll", "m.mp4", "sub/z.dll"], b"old")
    dest = write_tree(machine.path(r"C:\App"), old)
    new = write_tree(tmp_path / "src", dict.fromkeys([*old, "added"], b"newer"))
    shutil.make_archive(new, "zip", new)
    async with module_bench(target, tmp_path) as bench:
        with (dest / "m.mp4").open() as film, (dest / "sub/z.dll").open() as library:
            for file in (film, library):
                fcntl.flock(file, fcntl.LOCK_EX)  # how .NET denies sharing on Linux
            with pytest.raises(ModuleError, match=r"nothing was changed.*m\.mp4.*sub/z\.dll"):
                await bench.apply(module, src=src, dest=r"C:\App")
        assert {name: (dest / name).read_bytes() for name in old} == old
        assert not (dest / "added").exists()
        await bench.apply(module, src=src, dest=r"C:\App")
    assert read_tree(new).items() <= read_tree(dest).items()

"""``sync`` and resumable uploads in real PowerShell."""

import fcntl
import shutil
import subprocess

import pytest

from preflight.errors import ModuleError
from preflight.transfers.excludes import Excludes
from preflight.transfers.windows.folders import WindowsFolders
from tests.support.content import write_raw_zip
from tests.support.folders import read_tree, write_tree
from tests.support.windows.modules import module_bench
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-agent")


async def test_skips_excluded_folders_and_hides_private_digests(target, machine, tmp_path):
    excluded = ["top", "en/Drafts", "en/v1", "a`b]"]
    files = {f"{name}/x": b"" for name in (*excluded, "en/top", "safe")}
    dest = write_tree(machine.path(r"C:\Films"), files | {"pin": b"1234"})
    administrators = [["S-1-5-32-544", "Allow", 0x1F01FF]]
    machine["acl"] = {str(dest / name): administrators for name in ("pin", "safe")}
    write_tree(tmp_path / "src", {"pin": b"4711", "safe/new/key": b"1", "public": b"2"})
    exclude = ["/top", "drafts/", "v[0-9]", "a`b]"]
    async with module_bench(target, tmp_path) as bench:
        tree = await WindowsFolders(bench.ctx).scan(r"C:\Films", Excludes(exclude))
        check = await bench.check("sync", src="src", dest=r"C:\Films", exclude=exclude)
    assert {name for name in tree.entries if name.endswith("/x")} == {"en/top/x", "safe/x"}
    shown = [change.path for change in check.redacted if "sha256" in str(change)]
    assert shown == [r"C:\Films\public"]


@pytest.mark.full_for("ssh", "winrm")
async def test_never_deletes_in_a_home(target, machine, tmp_path):
    home = write_tree(machine.path(r"C:\Users\kiosk"), {"letter": b"1"})
    write_tree(tmp_path / "src", {"film": b"2"})
    async with module_bench(target, tmp_path) as bench:
        with pytest.raises(ModuleError, match="never deletes"):
            await bench.apply("sync", src="src", dest=r"C:\Users\kiosk", delete=True)
    assert (home / "letter").read_bytes() == b"1"


async def test_clone_leaves_ignored_films_but_not_logs(target, machine, tmp_path):
    subprocess.run(["git", "init", "-q", tmp_path], check=True)
    write_tree(tmp_path, {".gitignore": b"*.mp4\n*.log", "src/list": b"1", "src/Day.mp4": b"2"})
    task, dest = {"src": "src", "dest": r"C:\Films", "delete": True}, machine.path(r"C:\Films")
    async with module_bench(target, tmp_path) as bench:  # which remembers nothing, like a clone
        await bench.apply("sync", **task)
        (tmp_path / "src/Day.mp4").unlink()
        write_tree(dest, {"player.log": b"3"})
        await bench.apply("sync", **task)
    assert read_tree(dest) == {"list": b"1", "Day.mp4": b"2"}


async def test_archive_is_unpacked_on_the_target_whatever_its_names(target, machine, tmp_path):
    write_raw_zip(machine.drive / "a.zip", "en\\Köln".encode("cp437"))
    async with module_bench(target, tmp_path) as bench:
        await bench.apply("archive", remote_src=r"C:\a.zip", dest=r"C:\App", strip_components=1)
        assert "through the controller" not in str(bench.output)
    assert read_tree(machine.path(r"C:\App")) == {"Köln": b"1"}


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

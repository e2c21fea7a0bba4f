"""A deletion stays on its disk, and an unchanged owner costs a file none of its rights."""

import contextlib
import os
import stat
import struct
import subprocess
import tarfile

import pytest

from preflight.errors import ModuleError, PreflightError
from preflight.scripting.posix import MOUNT_TABLE, MOUNTS_IN
from tests.support.bare import bare_path, needs_busybox
from tests.support.folders import read_tree, write_tree

needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="needs root")

CAPABILITY = "security.capability"
NET_RAW = struct.pack("<5I", 0x02000001, 1 << 13, 0, 0, 0)


@contextlib.contextmanager
def mounted(point, *source):
    """Mount in the private namespace that pytest has as root."""
    point.mkdir(parents=True, exist_ok=True)
    subprocess.run(["mount", *(source or ("-t", "tmpfs", "disk")), point], check=True)
    try:
        yield write_tree(point, {"visit.mp4": b"only copy"})
    finally:
        subprocess.run(["umount", point], check=True)


@pytest.fixture
def dest(tmp_path):
    write_tree(tmp_path / "src", {"helper": b"new"})
    with tarfile.open(tmp_path / "src.tar", "w") as archive:
        archive.add(tmp_path / "src/helper", "helper")
    return write_tree(tmp_path / "the 1st \\ dest", {"helper": b"old"})


def deleting(module, dest):
    if module == "directory":
        return {"path": str(dest), "ensure": "absent"}
    return {"src": "src" if module == "sync" else "src.tar", "dest": str(dest), "delete": True}


def copying(module, dest):
    if module == "file":
        return {"src": "src/helper", "dest": str(dest / "helper")}
    return deleting(module, dest) | {"delete": False}


@needs_root
@pytest.mark.parametrize("is_bind", [False, True])
@pytest.mark.parametrize("module", ["directory", "sync", "archive"])
async def test_deletion_stops_at_a_mount_point(bench, tmp_path, dest, module, is_bind):
    source = ("--bind", write_tree(tmp_path / "other", {"a": b""})) if is_bind else ()
    with mounted(dest / "deep/usb 1", *source):
        before = read_tree(dest)
        with pytest.raises(ModuleError, match="/deep/usb 1 is a mount point"):
            await bench.apply(module, **deleting(module, dest))
        assert read_tree(dest) == before


@needs_root
async def test_directory_does_not_empty_its_own_mount_point(bench, dest):
    with mounted(dest), pytest.raises(ModuleError, match="dest is a mount point"):
        await bench.check("directory", **deleting("directory", dest))


@needs_root
async def test_disk_that_is_mounted_after_the_check_stays(bench, dest):
    task = deleting("directory", dest)
    bench.change_context(checked_state=(await bench.check("directory", **task)).state)
    with mounted(dest / "usb") as disk:
        with pytest.raises(PreflightError, match="usb is a mount point"):
            await bench.apply("directory", **task)
        assert (disk / "visit.mp4").exists()


@needs_root
async def test_folder_of_the_source_does_not_empty_a_disk(bench, tmp_path, dest):
    write_tree(tmp_path / "src", {"usb/new": b""})
    with mounted(dest / "usb"), pytest.raises(ModuleError, match="usb is a mount point"):
        await bench.check("sync", **deleting("sync", dest))


@needs_root
async def test_mounted_disk_can_be_excluded_or_have_its_own_task(bench, dest):
    with mounted(dest / "usb") as disk:
        write_tree(dest, {"usb2/old": b"", "us/old": b""})
        await bench.converge("directory", **deleting("directory", dest / "us"))
        await bench.converge("sync", **deleting("sync", dest), exclude=["/usb"])
        assert sorted(read_tree(dest)) == ["helper", "usb", "usb/visit.mp4"]
        await bench.converge("sync", **deleting("sync", disk))
        assert read_tree(disk) == {"helper": b"new"}


@needs_root
def test_mounts_are_found_without_proc(dest):
    script = MOUNTS_IN.replace(MOUNT_TABLE, "/missing") + 'mounts_in "$1" "[%s]"'
    with mounted(dest / "usb 1"):
        assert subprocess.check_output(["sh", "-c", script, "sh", dest]) == b"[/usb 1]"


@pytest.mark.parametrize("module", ["file", "sync", "archive"])
async def test_new_content_with_the_same_owner_keeps_setuid(bench, dest, module):
    (dest / "helper").chmod(0o6755)
    await bench.converge(module, **copying(module, dest), owner=os.getuid(), group=os.getgid())
    assert (dest / "helper").read_bytes() == b"new"
    assert stat.S_IMODE((dest / "helper").stat().st_mode) == 0o6755


@needs_root
@pytest.mark.parametrize("change", [{"owner": 1, "group": 0}, {"owner": 0, "group": 1}])
@pytest.mark.parametrize("module", ["file", "sync"])
async def test_new_owner_or_group_clears_setuid(bench, dest, module, change):
    (dest / "helper").chmod(0o6755)
    await bench.converge(module, **copying(module, dest), **change)
    assert stat.S_IMODE((dest / "helper").stat().st_mode) == 0o755


@needs_root
@pytest.mark.parametrize("content", [b"old", b"new"])
@pytest.mark.parametrize("mode", [0o6755, 0o2750, 0o6744, 0o2644, 0o755])
@pytest.mark.parametrize("keys", [{"owner": 1}, {"group": 1}, {"group": 0, "content": "other"}])
async def test_diff_shows_the_bits_that_chown_clears(bench, dest, content, mode, keys):
    helper = dest / "helper"
    helper.write_bytes(content)
    helper.chmod(mode)
    check = await bench.converge("file", **{"dest": str(helper), "content": "new", **keys})
    after = stat.S_IMODE(helper.stat().st_mode)
    expected = [(f"{mode:04o}", f"{after:04o}")] if after != mode else []
    assert [(change.before, change.after) for change in check.implied] == expected


@needs_root
@pytest.mark.parametrize("module", ["file", "sync"])
async def test_new_mode_with_the_same_owner_keeps_capabilities(bench, dest, module):
    (dest / "helper").write_bytes(b"new")
    os.setxattr(dest / "helper", CAPABILITY, NET_RAW)
    before = os.getxattr(dest / "helper", CAPABILITY)
    await bench.converge(module, **copying(module, dest), owner="root", group="root", mode="0750")
    assert os.getxattr(dest / "helper", CAPABILITY) == before


@needs_busybox
async def test_owner_is_compared_without_find(bench, dest, monkeypatch):
    monkeypatch.setenv("PATH", bare_path(bench.folder / "bin"))
    (dest / "helper").chmod(0o4755)
    await bench.converge("file", **copying("file", dest), owner=os.getuid())
    assert stat.S_IMODE((dest / "helper").stat().st_mode) == 0o4755


async def test_link_in_the_way_is_no_reason_to_delete_everything(bench, tmp_path, dest):
    (dest / "helper").unlink()
    (dest / "helper").symlink_to(tmp_path)
    with pytest.raises(ModuleError, match=r"is in the way: remove the link$"):
        await bench.check("archive", **copying("archive", dest))

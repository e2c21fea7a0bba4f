"""A deletion stays on its disk, and an unchanged owner costs a file none of its rights."""

import contextlib
import os
import subprocess
import tarfile

import pytest

from preflight.errors import ModuleError, PreflightError
from preflight.scripting.posix import MOUNT_TABLE, MOUNTS_IN
from tests.support.folders import write_tree

needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="needs root")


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
def test_mounts_are_found_without_proc(dest):
    script = MOUNTS_IN.replace(MOUNT_TABLE, "/missing") + 'mounts_in "$1" "[%s]"'
    with mounted(dest / "usb 1"):
        assert subprocess.check_output(["sh", "-c", script, "sh", dest]) == b"[/usb 1]"


async def test_link_in_the_way_is_no_reason_to_delete_everything(bench, tmp_path, dest):
    (dest / "helper").unlink()
    (dest / "helper").symlink_to(tmp_path)
    with pytest.raises(ModuleError, match=r"is in the way: remove the link$"):
        await bench.check("archive", **copying("archive", dest))

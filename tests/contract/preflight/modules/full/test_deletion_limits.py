"""The expensive tests of ``../test_deletion_limits.py``."""

import os
import stat
import struct

import pytest

from preflight.errors import ModuleError
from tests.contract.preflight.modules.test_deletion_limits import (
    copying,
    deleting,
    mounted,
    needs_root,
)
from tests.contract.preflight.modules.test_deletion_limits import dest as dest
from tests.support.bare import bare_path, needs_busybox
from tests.support.folders import read_tree, write_tree

CAPABILITY = "security.capability"
NET_RAW = struct.pack("<5I", 0x02000001, 1 << 13, 0, 0, 0)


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
async def test_mounted_disk_can_be_excluded_or_have_its_own_task(bench, dest):
    with mounted(dest / "usb") as disk:
        write_tree(dest, {"usb2/old": b"", "us/old": b""})
        await bench.converge("directory", **deleting("directory", dest / "us"))
        await bench.converge("sync", **deleting("sync", dest), exclude=["/usb"])
        assert sorted(read_tree(dest)) == ["helper", "usb", "usb/visit.mp4"]
        await bench.converge("sync", **deleting("sync", disk))
        assert read_tree(disk) == {"helper": b"new"}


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

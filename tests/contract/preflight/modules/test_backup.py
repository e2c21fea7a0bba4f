"""With ``backup``, ``sync`` keeps for 30 days what it replaces or deletes."""

import os
import subprocess
import time

import pytest
from msgspec.structs import replace

from preflight.errors import ModuleError
from preflight.module_support.paths.permissions import Permissions
from preflight.modules.folders.saving import SavedFolder, plan_savings
from preflight.transfers.goal import Goal
from preflight.transfers.plan import SyncPlan
from preflight.transfers.posix import PosixFolders
from preflight.transfers.tree import Entry, Tree
from tests.support.backup_histories import check_history, contents, set_clock
from tests.support.bare import bare_path, needs_busybox
from tests.support.folders import read_tree, write_tree
from tests.support.listings import listing
from tests.support.site import Site


@pytest.fixture
def player(tmp_path):
    return write_tree(tmp_path / "player", {"a.mp4": b"old", "by hand.mp4": b"only copy"})


@pytest.fixture
def saved(tmp_path):
    return tmp_path / "player.saved"


@pytest.fixture
def task(tmp_path, player):
    write_tree(tmp_path / "films", {"a.mp4": b"new", "b.mp4": b"bee"})
    return {"src": "films", "dest": str(player), "delete": True, "backup": True}


@pytest.mark.full_except("gnu-0")
@pytest.mark.parametrize("seed", range(2))
@pytest.mark.parametrize("tools", ["gnu", pytest.param("busybox", marks=needs_busybox)])
async def test_no_version_of_the_last_30_days_is_lost(bench, player, monkeypatch, tools, seed):
    if tools == "busybox":
        applets = "find stat xargs tar dd sha256sum date df rmdir ln cp"
        monkeypatch.setenv("PATH", bare_path(bench.folder / "bin", *applets.split()))
    await check_history(bench, str(player), player, monkeypatch, seed, steps=15)


async def test_file_that_takes_a_new_name_during_the_upload_is_saved(bench, task, player, saved):
    put_parts = bench.target.put_parts

    async def put_while_somebody_copies(folder, parts, *, become):
        await put_parts(folder, parts, become=become)
        write_tree(player, {"b.mp4": b"from a stick"})

    bench.target.put_parts = put_while_somebody_copies
    await bench.apply("sync", **task)
    assert contents(saved) == {b"old", b"only copy", b"from a stick"}


async def test_apply_that_saves_nothing_removes_no_backup(bench, task, saved, monkeypatch):
    await bench.apply("sync", **task)
    set_clock(monkeypatch, time.time() + 40 * 86400)
    write_tree(bench.folder / "films", {"c.mp4": b"sea"})
    await bench.converge("sync", **task)
    assert contents(saved) == {b"old", b"only copy"}


@pytest.mark.parametrize(
    ("of_dest", "of_saved", "advice"),
    [
        ({"free_bytes": 0}, {}, r"No space left .*; empty \S+player\.saved, which holds 4 B"),
        ({}, {"free_bytes": 0, "device": "other"}, r"No space left .*; empty \S+player\.saved"),
        ({}, {"writable": False}, r"backup cannot write to \S+player\.saved: set become"),
    ],
)
async def test_task_fails_before_any_change_if_it_cannot_save(
    bench, task, player, saved, monkeypatch, of_dest, of_saved, advice
):
    write_tree(saved, {"2020-01-01T000000Z/a.mp4": b"2020"})
    before, scan = (read_tree(player), read_tree(saved)), PosixFolders.scan

    async def scan_other_disk(*args, **options):
        tree = await scan(*args, **options)
        for name, value in (of_saved if tree.root == str(saved) else of_dest).items():
            setattr(tree, name, value)
        return tree

    monkeypatch.setattr(PosixFolders, "scan", scan_other_disk)
    for run in bench.check, bench.apply:
        with pytest.raises(ModuleError, match=advice):
            await run("sync", **task)
    assert (read_tree(player), read_tree(saved)) == before


@pytest.mark.parametrize("root", ["/", "D:\\", "\\\\nas\\films"])
async def test_root_of_a_disk_has_no_place_for_a_backup(bench, root):
    goal = Goal(root, dict, [], [], False, None, "", "films", backup=True)
    with pytest.raises(ModuleError, match="backup cannot save files next to"):
        await SavedFolder.of(goal, Tree(root=root), bench.ctx)


def test_report_says_what_is_moved_and_what_expires(tmp_path, task, player, saved):
    site = Site(tmp_path)
    site.playbook({"sync": task})
    write_tree(saved, {"2020-01-01T000000Z/a.mp4": b"2020"})
    check = site.run("check", "site.yml", "--save", "seen.json")
    assert contents(saved) == {b"2020"}
    for output in check, site.run("apply", "--reviewed", "seen.json"):
        text = " ".join(output.split())
        assert f"{player}/by hand.mp4 moved to {saved}" in text
        assert f"{player}/a.mp4 changed, old version moved to {saved}" in text
        assert f"{saved} (backups over 30 days old) removed" in text
    assert contents(saved) == {b"old", b"only copy"}


def test_mirror_of_the_outer_folder_spares_the_backups(tmp_path):
    site, outer = Site(tmp_path), write_tree(tmp_path / "site", {"films/a.mp4": b"old"})
    write_tree(tmp_path, {"pages/index.html": b"1", "films/a.mp4": b"new"})
    site.playbook(
        {"sync": {"src": "films", "dest": f"{outer}/films", "delete": True, "backup": True}},
        {"sync": {"src": "pages", "dest": str(outer), "delete": True}},
    )
    site.apply()
    assert contents(outer / "films.saved") == {b"old"}


async def test_backups_expire_for_a_new_backup_or_for_room(bench, player, saved):
    write_tree(saved, {"2020-01-01T000000Z/a.mp4": b"2020"})
    device = (await PosixFolders(bench.ctx).scan(str(player))).device
    dest = replace(listing("a.mp4"), root=str(player), free_bytes=0, device=device)

    async def expired(upload, *, backup, edits=()):
        goal = Goal(dest.root, dict, [], [], False, None, "", "films", backup=backup)
        plan = SyncPlan(dest.root, dest, Permissions(), "")
        plan.add(upload, Entry(kind="file", size=1, sha256="new"), f"films/{upload}")
        return (await plan_savings(goal, dest, plan, edits, bench.ctx)).expired

    assert await expired("b.mp4", backup=True)  # since the disk is full
    assert not await expired("a.mp4", backup=False, edits=["a.mp4"])
    assert await expired("a.mp4", backup=True)


@pytest.fixture
def small_disk(tmp_path):
    (disk := tmp_path / "disk").mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1m", "tmpfs", disk], check=True)
    yield disk
    subprocess.run(["umount", "-l", disk], check=True)


@pytest.mark.skipif(os.geteuid() != 0, reason="mounting needs root")
@pytest.mark.parametrize("name", ["a.mp4", "added.mp4"])
async def test_expired_backups_make_room(bench, small_disk, name):
    old, today = b"o" * 700_000, time.strftime("%Y-%m-%dT000000Z")
    backups = {"2020-01-01T000000Z/a": old, "001_2020-01-01/a": b"by hand", f"{today}/a": b"recent"}
    saved = write_tree(small_disk / "player.saved", backups)
    player = write_tree(small_disk / "player", {"a.mp4": b"a"})
    write_tree(bench.folder / "films", {name: b"n" * 600_000})
    task = {"src": "films", "dest": str(player), "backup": True}
    await bench.check("sync", **task)
    assert old in contents(saved)
    await bench.converge("sync", **task)
    assert contents(saved) - {b"a"} == {b"by hand", b"recent"}

"""What ``delete`` of ``sync`` and ``archive`` spares and refuses."""

import shutil

import pytest
from msgspec.structs import replace

from preflight.errors import EmptySourceError, ModuleError, PreflightError
from preflight.interfaces.module import RunEnvironment
from preflight.module_support.paths.permissions import Permissions
from preflight.modules import sync
from preflight.modules.folders.comparison import compare
from preflight.transfers import saved_source
from preflight.transfers.deletion import check_emptying, expect_drive
from preflight.transfers.folders import Commit
from preflight.transfers.goal import Goal, Item
from preflight.transfers.tree import Tree
from tests.support.content import write_archive
from tests.support.folders import read_tree, write_tree
from tests.support.listings import listing


async def test_source_with_only_file_manager_litter_is_empty(bench, tmp_path):
    litter = {".DS_Store": b"1", "en/Thumbs.db": b"1", "Desktop.ini": b"1"}
    dest = write_tree(tmp_path / "out", {"film": b"1"})
    write_tree(tmp_path / "src", litter)
    for module, src in ("sync", "src"), ("archive", write_archive(tmp_path / "a.zip", litter)):
        with pytest.raises(EmptySourceError):
            await bench.apply(module, src=src, dest=str(dest), delete=True)


async def test_a_forgotten_strip_components_can_be_added(bench, tmp_path):
    src = write_archive(tmp_path / "1.zip", {"app/a": b"1", "README": b"2"})
    task = {"src": src, "dest": str(tmp_path / "out"), "delete": True}
    await bench.converge("archive", **task)
    newer = write_archive(tmp_path / "2.zip", {"app/a": b"3", "README": b"2"})
    with pytest.raises(ModuleError, match="add README to exclude"):
        await bench.check("archive", **task | {"src": newer}, strip_components=1)
    await bench.check("archive", **task | {"src": newer}, strip_components=1, exclude=["README"])
    await bench.converge("archive", **task, strip_components=1)
    assert "leaves out README" in str(bench.lines)
    assert read_tree(tmp_path / "out") == {"a": b"1"}


@pytest.mark.parametrize(("tool", "old"), [("rm", "old"), ("rmdir", "old/file")])
async def test_deletion_without_effect_still_fails(bench, tmp_path, monkeypatch, tool, old):
    write_tree(tmp_path / "src", {"film": b"film"})
    dest = write_tree(tmp_path / "dest", {"film": b"film", old: b""})
    script = f'#!/bin/sh\ncase $* in *old) exit 0;; esac\nexec {shutil.which(tool)} "$@"'
    (write_tree(tmp_path / "bin", {tool: script.encode()}) / tool).chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path / "bin"), prepend=":")
    with pytest.raises(ModuleError, match=r"old is .*, expected absent"):
        await bench.apply("sync", src="src", dest=str(dest), delete=True)


@pytest.mark.parametrize("params", [{"delete": True}, {"build": True, "app": "show"}])
def test_deletion_needs_an_absolute_path(params):
    with pytest.raises(ValueError, match="is not absolute"):
        sync.SyncParams(src="src", dest="out", **params)


def test_deletion_on_windows_needs_a_drive_and_a_separate_source():
    with pytest.raises(PreflightError, match="has no drive"):
        expect_drive("/films")
    with pytest.raises(PreflightError, match="overlap"):
        sync.expect_apart("c:\\FILMS\\new", Tree(root="C:\\films", naming="windows"))


async def test_mirror_does_not_delete_its_own_source_on_the_target(bench, tmp_path):
    dest = write_tree(tmp_path / "out", {"new/film": b"1"})
    with pytest.raises(PreflightError, match="overlap"):
        await bench.apply("sync", remote_src=f"{dest}/new", dest=str(dest), delete=True)
    assert read_tree(dest) == {"new": None, "new/film": b"1"}


async def test_build_without_files_is_refused(bench):
    goal = Goal("/show", lambda _: {}, [], [], False, "show", "build", "build")
    with pytest.raises(EmptySourceError):
        check_emptying(goal, listing(), Commit(), bench.ctx)


def test_source_that_is_gone_is_not_empty_on_purpose(tmp_path):
    assert not sync._has_only_placeholder(Tree(root=f"{tmp_path}/unplugged"))


async def test_spares_a_subfolder_that_another_task_fills_and_warns_of_a_shared_one(bench):
    write_tree(bench.folder, {"src/a": b"", "out/a": b"", "out/b": b"", "out/fonts/c": b""})
    dest = f"{bench.folder}/out"
    planned = [sync.BUILTIN.effects({"dest": path}) for path in (dest, f"{dest}/fonts")]
    bench.change_context(run=RunEnvironment(planned_effects=lambda: planned))
    check = await bench.check("sync", src="src", dest=dest, delete=True)
    assert [change.path for change in check.changes] == [f"{dest}/b"]
    assert "add '/b' to exclude" in str(bench.lines)


async def test_full_disk_does_not_rename_a_file_that_an_app_may_still_write(bench):
    dest = replace(listing("scores"), free_bytes=0)
    items = {"defaults": Item(dest.entries["scores"], "src/defaults")}
    for app, renames in (None, {"defaults": "scores"}), ("show", {}):
        goal = Goal(dest.root, lambda _: items, [], [], True, app, "", "src")
        found = await compare(goal, dest, Permissions(), None, bench.ctx)
        assert found.plan.steps.renames == renames


def when_upload_starts(bench, action):
    put_parts = bench.target.put_parts

    async def act_and_put(*args, **options):
        bench.target.put_parts = put_parts
        action()
        await put_parts(*args, **options)

    bench.target.put_parts = act_and_put


async def test_file_that_leaves_the_source_during_the_upload_stays(bench, tmp_path, monkeypatch):
    monkeypatch.setattr(saved_source, "_REST_S", 0)
    write_tree(tmp_path, {"src/a": b"new", "src/b": b"", "out/a": b"old"})
    when_upload_starts(bench, (tmp_path / "src/a").unlink)
    await bench.apply("sync", src="src", dest=f"{tmp_path}/out", delete=True)
    assert read_tree(tmp_path / "out") == {"a": b"old", "b": b""}


async def test_placeholder_with_the_litter_of_a_mac_warns_of_emptying(bench, tmp_path):
    write_tree(tmp_path / "src", {".gitkeep": b"", "._.gitkeep": b"1", "._.DS_Store": b"1"})
    dest = write_tree(tmp_path / "out", {"film": b"1"})
    await bench.check("sync", src="src", dest=str(dest), delete=True)
    assert "has only placeholders" in str(
        bench.ctx.run.warning_gate.remaining_error(bench.target.name)
    )

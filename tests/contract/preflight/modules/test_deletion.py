"""What ``delete`` of ``sync`` and ``archive`` spares and refuses."""

import shutil
from unittest import mock

import pytest
from msgspec.structs import replace

from preflight.errors import EmptySourceError, ModuleError, PreflightError
from preflight.interfaces.module import RunEnvironment
from preflight.module_support.paths.permissions import Permissions
from preflight.modules import archive, file, shell, sync
from preflight.modules.folders.comparison import compare
from preflight.transfers import saved_source
from preflight.transfers.deletion import check_emptying, expect_drive
from preflight.transfers.folders import Commit
from preflight.transfers.goal import Goal, Item
from preflight.transfers.tree import Tree
from preflight.warnings.policy import WarningPolicy
from tests.support.content import write_archive
from tests.support.folders import read_tree, write_tree
from tests.support.listings import listing
from tests.support.site import Site


async def test_spares_what_other_tasks_manage(bench, tmp_path):
    write_tree(tmp_path / "src", {"shared/own": b""})
    spared = {"etc/app.ini": b"edited", "films/en/a": b"1", "fonts/a": b"2"}
    dest = write_tree(tmp_path / "out", {**spared, "etc/old": b"", "shared/x": b"", "built": b""})
    task = {"src": "src", "dest": str(dest), "delete": True}
    planned = [
        sync.BUILTIN.effects(task),
        sync.BUILTIN.effects({"dest": f"{dest}/films", "delete": True}),
        sync.BUILTIN.effects({"dest": f"{dest}/shared"}),
        archive.BUILTIN.effects({"dest": f"{dest}/fonts"}),
        file.BUILTIN.effects({"dest": f"{dest}/etc/app.ini"}),
        shell.BUILTIN.effects({"creates": f"{dest}/built"}),
    ]
    bench.change_context(run=RunEnvironment(planned_effects=lambda: planned))
    await bench.converge("sync", **task)
    files = {name: data for name, data in read_tree(dest).items() if data is not None}
    assert files == {**spared, "shared/own": b""}
    assert "add '/shared/x' to exclude" in str(bench.lines)


async def test_source_with_only_file_manager_litter_is_empty(bench, tmp_path):
    litter = {".DS_Store": b"1", "en/Thumbs.db": b"1", "Desktop.ini": b"1"}
    dest = write_tree(tmp_path / "out", {"film": b"1"})
    write_tree(tmp_path / "src", litter)
    for module, src in ("sync", "src"), ("archive", write_archive(tmp_path / "a.zip", litter)):
        with pytest.raises(EmptySourceError):
            await bench.apply(module, src=src, dest=str(dest), delete=True)


async def test_archive_without_its_top_folder_leaves_the_build(bench, tmp_path):
    task = {"dest": str(tmp_path / "out"), "strip_components": 1, "delete": True}
    old = write_archive(tmp_path / "1.zip", {"app/a": b"1", "README": b""})
    await bench.converge("archive", src=old, **task)
    assert "README" not in str(bench.lines)
    flat = write_archive(tmp_path / "2.zip", {"a": b"2", "Data/d": b"2"})
    with pytest.raises(ModuleError, match=r"leaves out a of .* set it to 0"):
        await bench.apply("archive", src=flat, **task)
    assert read_tree(tmp_path / "out") == {"a": b"1"}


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


async def test_empty_source_empties_a_folder_only_on_purpose(bench, tmp_path):
    (tmp_path / "src").mkdir()
    dest = tmp_path / "out"
    task = {"src": "src", "dest": str(dest), "delete": True, "exclude": [".gitkeep"]}
    await bench.converge("sync", **task)  # there is nothing to lose yet
    write_tree(dest, {"film": b"1"})
    gate = bench.ctx.run.warning_gate
    gate.policy = WarningPolicy({"folder_emptied": "ignore"})
    bench.change_context(ignored_warnings=["folder_emptied"])
    with pytest.raises(EmptySourceError, match="--ignore-warning folder_emptied"):
        await bench.apply("sync", **task)  # as if a disk were not mounted
    write_tree(tmp_path, {"src/.gitkeep": b""})
    await bench.converge("sync", **task)
    assert read_tree(dest) == {}

    (tmp_path / "src/.gitkeep").unlink()
    write_tree(dest, {"film": b"1"})
    gate.policy = WarningPolicy().ignoring(["folder_emptied"])
    await bench.converge("sync", **task)
    assert read_tree(dest) == {}


@pytest.mark.parametrize("by_hand", [{}, {"other": b"1"}, {"notice": b"edited"}])
def test_placeholder_lets_a_checkout_remove_only_its_own_files(tmp_path, by_hand):
    site, dest = Site(tmp_path), tmp_path / "out"
    src = write_tree(tmp_path / "src", {".gitkeep": b"", "notice": b"1"})
    site.playbook({"sync": {"src": "src", "dest": str(dest), "delete": True}})
    site.apply()
    (src / "notice").unlink()
    before = read_tree(write_tree(dest, by_hand))
    assert ("[folder_emptied]" in site.apply(code=1 if by_hand else 0)) == bool(by_hand)
    assert read_tree(dest) == (before if by_hand else {".gitkeep": b""})


@pytest.mark.parametrize("name", ["new.log", "cache/new", "cache/more/new", "other/new"])
async def test_what_the_player_writes_during_an_upload_stays_until_the_next_apply(
    bench, tmp_path, name
):
    src = write_tree(tmp_path / "src", {"film": b"film"})
    dest = write_tree(tmp_path / "dest", {"cache/old": b"", "old.log": b""})
    put_parts = bench.target.put_parts

    async def put_while_playing(folder, parts, *, become):
        await put_parts(folder, parts, become=become)
        write_tree(dest, {name: b"written"})

    bench.target.put_parts = put_while_playing
    result = await bench.apply("sync", src="src", dest=str(dest), delete=True)
    left = {name: data for name, data in read_tree(dest).items() if data is not None}
    assert left == {"film": b"film", name: b"written"}
    assert "written on the target meanwhile, and left: " in result.message
    removed = {change.path for change in result.check.changes if change.after is None}
    gone = {
        f"{dest}/{old}" for old in ("cache", "cache/old", "old.log") if not (dest / old).exists()
    }
    assert removed == gone
    await bench.apply("sync", src="src", dest=str(dest), delete=True)
    assert read_tree(dest) == read_tree(src)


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


async def test_placeholder_with_the_litter_of_a_mac_warns_of_emptying(bench, tmp_path):
    write_tree(tmp_path / "src", {".gitkeep": b"", "._.gitkeep": b"1", "._.DS_Store": b"1"})
    dest = write_tree(tmp_path / "out", {"film": b"1"})
    await bench.check("sync", src="src", dest=str(dest), delete=True)
    assert "has only placeholders" in str(
        bench.ctx.run.warning_gate.remaining_error(bench.target.name)
    )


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


async def test_reviewed_apply_keeps_a_file_that_is_edited_during_the_upload(bench, tmp_path):
    write_tree(tmp_path, {"src/film": b"1", "out/notes": b"old"})
    bench.change_context(review=mock.Mock(is_enforced=True, authorize_change=mock.AsyncMock()))
    when_upload_starts(bench, lambda: write_tree(tmp_path, {"out/notes": b"edited"}))
    with pytest.raises(ModuleError, match="changed during the upload"):
        await bench.apply("sync", src="src", dest=f"{tmp_path}/out", delete=True)
    assert (tmp_path / "out/notes").read_bytes() == b"edited"


async def test_file_that_leaves_the_source_during_the_upload_stays(bench, tmp_path, monkeypatch):
    monkeypatch.setattr(saved_source, "_REST_S", 0)
    write_tree(tmp_path, {"src/a": b"new", "src/b": b"", "out/a": b"old"})
    when_upload_starts(bench, (tmp_path / "src/a").unlink)
    await bench.apply("sync", src="src", dest=f"{tmp_path}/out", delete=True)
    assert read_tree(tmp_path / "out") == {"a": b"old", "b": b""}

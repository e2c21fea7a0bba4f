"""The expensive tests of ``../test_deletion.py``."""

from unittest import mock

import pytest

from preflight.errors import EmptySourceError, ModuleError
from preflight.interfaces.module import RunEnvironment
from preflight.modules import archive, file, shell, sync
from preflight.warnings.policy import WarningPolicy
from tests.contract.preflight.modules.test_deletion import when_upload_starts
from tests.support.content import write_archive
from tests.support.folders import read_tree, write_tree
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


async def test_archive_without_its_top_folder_leaves_the_build(bench, tmp_path):
    task = {"dest": str(tmp_path / "out"), "strip_components": 1, "delete": True}
    old = write_archive(tmp_path / "1.zip", {"app/a": b"1", "README": b""})
    await bench.converge("archive", src=old, **task)
    assert "README" not in str(bench.lines)
    flat = write_archive(tmp_path / "2.zip", {"a": b"2", "Data/d": b"2"})
    with pytest.raises(ModuleError, match=r"leaves out a of .* set it to 0"):
        await bench.apply("archive", src=flat, **task)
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


async def test_reviewed_apply_keeps_a_file_that_is_edited_during_the_upload(bench, tmp_path):
    write_tree(tmp_path, {"src/film": b"1", "out/notes": b"old"})
    bench.change_context(review=mock.Mock(is_enforced=True, authorize_change=mock.AsyncMock()))
    when_upload_starts(bench, lambda: write_tree(tmp_path, {"out/notes": b"edited"}))
    with pytest.raises(ModuleError, match="changed during the upload"):
        await bench.apply("sync", src="src", dest=f"{tmp_path}/out", delete=True)
    assert (tmp_path / "out/notes").read_bytes() == b"edited"

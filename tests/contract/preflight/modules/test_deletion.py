"""What ``delete`` of ``sync`` and ``archive`` spares and refuses."""

import pytest

from preflight.errors import EmptySourceError, ModuleError
from preflight.modules import archive, file, shell, sync
from tests.support.content import write_archive
from tests.support.folders import read_tree, write_tree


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
    bench.change_context(planned_effects=lambda: planned)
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

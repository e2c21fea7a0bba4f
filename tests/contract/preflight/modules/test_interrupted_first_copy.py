"""The folder that a ``sync`` or ``archive`` creates gets its owner despite an interruption."""

import os

import pytest

from preflight.errors import ModuleError, PreflightError
from preflight.transfers.posix import PosixFolders
from tests.support.content import write_archive
from tests.support.folders import write_tree
from tests.support.stub_programs import first_on_path, write_program

pytestmark = pytest.mark.skipif(os.getuid() != 0, reason="only root may give files away")


@pytest.fixture(autouse=True)
def sources(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    write_tree(tmp_path / "src", {"film": b"1"})
    write_archive(tmp_path / "a.tar", {"film": b"1"})


async def interrupted(*_args, **_keys):
    raise ModuleError("interrupted")


@pytest.mark.parametrize(
    ("module", "task", "existed", "expected"),
    [
        ("sync", {"src": "src", "owner": 47001, "group": 47002}, False, (47001, 47002)),
        ("sync", {"src": "src", "group": 47002}, False, (0, 47002)),
        ("archive", {"src": "a.tar", "owner": 47001}, False, (47001, 0)),
        ("sync", {"src": "src", "owner": 47001}, True, (0, 0)),
    ],
)
async def test_next_apply_ends_as_an_uninterrupted_one(
    bench, tmp_path, monkeypatch, module, task, existed, expected
):
    whole, cut = tmp_path / "whole/dest", tmp_path / "cut/dest"
    if existed:
        whole.mkdir(parents=True)
        cut.mkdir(parents=True)
    await bench.converge(module, **task, dest=str(whole))
    with monkeypatch.context() as patch:
        patch.setattr(PosixFolders, "commit", interrupted)
        with pytest.raises(ModuleError, match="interrupted"):
            await bench.apply(module, **task, dest=str(cut))
    await bench.converge(module, **task, dest=str(cut))
    for dest in (whole, cut):
        assert (dest.stat().st_uid, dest.stat().st_gid) == expected
        assert (dest.stat().st_mode & 0o7777, dest.parent.stat().st_uid) == (0o755, 0)


async def test_refused_owner_leaves_no_folder(bench, tmp_path, monkeypatch):
    write_program(tmp_path / "bin/chown", "echo 'chown: Operation not permitted' >&2; exit 1")
    first_on_path(tmp_path / "bin", monkeypatch)
    with pytest.raises(PreflightError, match="Operation not permitted"):
        await bench.apply("sync", src="src", dest=str(tmp_path / "dest"), owner=47001)
    assert not (tmp_path / "dest").exists()

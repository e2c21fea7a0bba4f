"""The folder that a ``sync`` or ``archive`` creates gets its owner despite an interruption."""

import os

import pytest

from preflight.errors import PreflightError
from tests.support.content import write_archive
from tests.support.folders import write_tree
from tests.support.stub_programs import first_on_path, write_program

pytestmark = pytest.mark.skipif(os.getuid() != 0, reason="only root may give files away")


@pytest.fixture(autouse=True)
def sources(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    write_tree(tmp_path / "src", {"film": b"1"})
    write_archive(tmp_path / "a.tar", {"film": b"1"})


async def test_refused_owner_leaves_no_folder(bench, tmp_path, monkeypatch):
    write_program(tmp_path / "bin/chown", "echo 'chown: Operation not permitted' >&2; exit 1")
    first_on_path(tmp_path / "bin", monkeypatch)
    with pytest.raises(PreflightError, match="Operation not permitted"):
        await bench.apply("sync", src="src", dest=str(tmp_path / "dest"), owner=47001)
    assert not (tmp_path / "dest").exists()

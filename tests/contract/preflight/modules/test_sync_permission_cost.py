"""A ``sync`` corrects the permissions of many files, and creates links, with few processes."""

import shutil
import stat

import pytest

from preflight.errors import ModuleError
from tests.support.folders import write_tree

NAMES = ["-n", "it's $(x) *", *(f"{folder}/{n}" for folder in "ab" for n in range(20))]


@pytest.fixture
def dest(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    write_tree(tmp_path / "src", dict.fromkeys(NAMES, b"1"))
    return shutil.copytree(tmp_path / "src", tmp_path / "dest")


def mode_of(path):
    return stat.S_IMODE(path.stat().st_mode)


async def test_file_that_has_become_a_link_is_left_out(bench, dest):
    outside = write_tree(bench.folder / "outside", {"private": b"1"}) / "private"
    outside.chmod(0o600)
    task = {"src": "src", "dest": str(dest), "mode": "0666"}
    bench.change_context(checked_state=(await bench.check("sync", **task)).state)
    (dest / "a/7").unlink()
    (dest / "a/7").symlink_to(outside)
    with pytest.raises(ModuleError, match="a/7"):
        await bench.apply("sync", **task)
    assert mode_of(outside) == 0o600
    assert {mode_of(dest / name) for name in NAMES if name != "a/7"} == {0o666}

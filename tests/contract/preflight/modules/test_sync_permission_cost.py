"""A ``sync`` corrects the permissions of many files, and creates links, with few processes."""

import os
import shutil
import stat

import pytest

from preflight.errors import ModuleError
from tests.support.folders import write_tree
from tests.support.stub_programs import first_on_path, write_program

NAMES = ["-n", "it's $(x) *", *(f"{folder}/{n}" for folder in "ab" for n in range(20))]


@pytest.fixture
def dest(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    write_tree(tmp_path / "src", dict.fromkeys(NAMES, b"1"))
    return shutil.copytree(tmp_path / "src", tmp_path / "dest")


def mode_of(path):
    return stat.S_IMODE(path.stat().st_mode)


async def count_calls(program, bench, monkeypatch, **task):
    log = bench.folder / "calls"
    write_program(
        bench.folder / "bin" / program, f'echo >>"{log}"; exec {shutil.which(program)} "$@"'
    )
    first_on_path(bench.folder / "bin", monkeypatch)
    await bench.converge("sync", src="src", **task)
    return len(log.read_text())


async def test_files_of_a_folder_share_one_chmod(bench, dest, monkeypatch):
    assert await count_calls("chmod", bench, monkeypatch, dest=str(dest), mode="0640") <= 5
    assert {mode_of(dest / name) for name in NAMES} == {0o640}


@pytest.mark.skipif(os.getuid() != 0, reason="only root may give files away")
async def test_files_of_a_folder_share_one_chown(bench, dest, monkeypatch):
    assert await count_calls("chown", bench, monkeypatch, dest=str(dest), owner="47001") <= 8
    assert {(dest / name).stat().st_uid for name in NAMES} == {47001}


async def test_new_links_need_no_temporary_folder(bench, dest, monkeypatch):
    for number in range(20):
        (bench.folder / "src/a" / f"link{number}").symlink_to(f"../b/{number}")
    assert await count_calls("mkdir", bench, monkeypatch, dest=str(dest)) <= 5
    assert [os.readlink(dest / f"a/link{n}") for n in range(20)] == [f"../b/{n}" for n in range(20)]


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

"""The expensive tests of ``../test_sync_permission_cost.py``."""

import os
import shutil

import pytest

from tests.contract.preflight.modules.test_sync_permission_cost import NAMES, mode_of
from tests.contract.preflight.modules.test_sync_permission_cost import dest as dest
from tests.support.stub_programs import first_on_path, write_program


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

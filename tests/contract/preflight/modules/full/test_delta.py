"""The expensive tests of ``../test_delta.py``."""

import asyncio
import os
import random
import shutil
import sys

import pytest
from hypothesis import HealthCheck, example, given, settings

from preflight.interfaces.transfers import Transfers
from preflight.transfers.delta import blocks, chunks, patches, sender
from tests.contract.preflight.modules.test_delta import MB, NEW, OLD, TOOLS, record_calls
from tests.contract.preflight.modules.test_delta import _large_from_one_mib as _large_from_one_mib
from tests.contract.preflight.modules.test_delta import check as check
from tests.contract.preflight.modules.test_delta import deploy as deploy
from tests.contract.preflight.modules.test_delta import stores as stores
from tests.support.bare import bare_path, needs_busybox
from tests.support.delta import (
    CUT_COPY,
    SEEDED,
    check_scenario,
    check_small_files,
    mixed_bytes,
    scenarios,
    small_files,
)
from tests.support.folders import write_tree
from tests.support.modules import workbench


@pytest.mark.parametrize("busybox", [False, pytest.param(True, marks=needs_busybox)])
def test_the_result_is_exact(tmp_path, stores, monkeypatch, busybox):
    if busybox:
        monkeypatch.setenv("PATH", bare_path(tmp_path / "bin", *TOOLS, "gzip"))

    async def run(check_one, scenario):
        async with workbench(tmp_path) as bench:
            await check_one(bench, scenario, tmp_path / "dest", str(tmp_path / "dest"))

    @settings(max_examples=12, deadline=None, derandomize=True, suppress_health_check=HealthCheck)
    @example(SEEDED)
    @example(CUT_COPY)
    @given(scenarios)
    def check(scenario):
        asyncio.run(run(check_scenario, scenario))

    @settings(max_examples=6, deadline=None, derandomize=True, suppress_health_check=HealthCheck)
    @given(small_files(posix_names=True))
    def check_stream(scenario):
        asyncio.run(run(check_small_files, scenario))

    check_stream()
    check()


async def test_a_film_is_searched_once_and_only_if_it_resembles_the_old(
    deploy, tmp_path, monkeypatch
):
    searches, film = record_calls(monkeypatch, blocks, "compare_blocks"), os.urandom(5 * MB)
    frames = [film[start : start + 100_000] for start in range(0, len(film), 100_000)]
    for to in "ab":
        write_tree(tmp_path / to, {"a.mp4": film})
        assert await deploy({"a.mp4": b"a sound".join(frames)}, to) < 220_000
    assert await deploy({"a.mp4": film[:500] + film[:499:-1]}, "a") == len(film)
    assert len(searches) == 1


@pytest.fixture
def _staged_from_one_mib(monkeypatch):
    monkeypatch.setattr("preflight.transfers.content.LARGE_BYTES", 2**20)


@pytest.mark.usefixtures("_staged_from_one_mib")
async def test_file_reuses_a_copy_or_another_version_in_its_folder(deploy):
    await deploy({"lib.so.1.9": OLD}, module="file")
    assert await deploy({"copy.bin": OLD}, module="file") == 0
    assert await deploy({"lib.so.2": NEW}, module="file") < 50_000


async def test_files_are_compressed_unless_the_line_is_fast_and_has_no_limit(deploy, monkeypatch):
    files = {f"{n}.js": os.urandom(100_000).hex().encode() for n in range(10)}
    assert await deploy(files) < 1.3 * MB
    assert await deploy(files, "local", is_local=True) == 2 * MB
    monkeypatch.setattr(sender, "FAST_BYTES_PER_S", 1)
    monkeypatch.setattr(patches, "PAYLOAD_BYTES", 100_000)
    assert await deploy(files, "fast") > 1.9 * MB
    monkeypatch.setattr(Transfers, "is_limited", True)
    assert await deploy(files, "limited") < 1.3 * MB


async def test_small_and_unchanged_files_cost_no_further_script(deploy):
    await deploy({"a.pak": OLD}, "local", is_local=True)
    await deploy({"a.pak": OLD})
    # A small file even saves two scripts on a remote target, where it travels with its script.
    for files, saved in (({"a.pak": OLD}, 0), ({"a.pak": OLD, "page": bytes(50_000)}, 2)):
        await deploy(files, "local", is_local=True)
        plain = deploy.scripts
        await deploy(files)
        assert deploy.scripts == plain - saved


@pytest.mark.parametrize("module", ["sync", "archive", "file"])
@pytest.mark.usefixtures("_staged_from_one_mib")
async def test_a_check_estimates_an_update_once(deploy, check, stores, monkeypatch, module):
    await deploy({"a-1.pak": OLD})
    shutil.rmtree(stores / "delta")
    work = [(chunks, "compare_lists"), (patches, "compressed_ratio")]
    calls = [record_calls(monkeypatch, *function) for function in work]
    files = {"a-2.pak": OLD + mixed_bytes(random.Random(2), 400_000)}
    first, second = await check(files, module), await check(files, module)
    assert first == second == (pytest.approx(await deploy(files), rel=0.05), 0)
    assert [len(each) for each in calls] == [1, 1]


async def test_files_of_medium_size_are_patched(deploy, stores):
    files = {f"{n}.bin": os.urandom(600_000) for n in range(2)}
    await deploy(files)
    assert not (stores / "chunks").exists()
    assert await deploy({name: data + b"!" for name, data in files.items()}) < 1000
    assert await deploy({"0.bin": files["0.bin"] + b"?"}) < 1000
    files = {f"{n}.dll": mixed_bytes(random.Random(n), 200_000) for n in range(6)}
    await deploy(files)
    shutil.rmtree(stores / "delta")
    assert await deploy({name: data + b"!" for name, data in files.items()}) < 50_000


async def test_a_change_is_worked_out_once(deploy, monkeypatch):
    await asyncio.gather(*(deploy({"a.pak": OLD}, to) for to in "abc"))
    work = [(chunks, "list_chunks"), (chunks, "compare_lists"), (patches, "gzipped")]
    calls = [record_calls(monkeypatch, *function) for function in work]
    sent = await asyncio.gather(*(deploy({"a.pak": NEW}, to) for to in "ab"))
    assert max(*sent, await deploy({"a.pak": NEW}, "c")) < 50_000
    assert [len(each) for each in calls] == [1, 1, 1]


@pytest.mark.parametrize("lost", ["chunks", "delta", "library"])
async def test_one_update_makes_up_for_a_loss(deploy, stores, monkeypatch, lost):
    with monkeypatch.context() as patch:
        if lost == "library":
            patch.setitem(sys.modules, "pyfastcdc", None)
        await deploy({"a.pak": OLD})
    for path in stores.glob(f"{lost}/*"):
        os.truncate(path, 100)
    if lost == "chunks":
        shutil.rmtree(stores / "delta")
    sent = await deploy({"a.pak": NEW})
    assert sent > MB if lost == "delta" else sent < 50_000
    assert await deploy({"a.pak": NEW + b"!"}) < 50_000

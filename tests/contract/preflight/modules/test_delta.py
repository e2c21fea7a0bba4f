"""Only what is new is sent. The local machine stands in for a remote one, with real tools."""

import asyncio
import math
import os
import random
import shutil
import sys
from itertools import chain

import pytest
from hypothesis import HealthCheck, example, given, settings

from preflight.interfaces.transfers import Transfers
from preflight.module_support import base
from preflight.system.gzip_stream import gzip_bytes
from preflight.targets.transfer import read_part
from preflight.transfers.delta import (
    blocks,
    cache,
    chunks,
    compression,
    patches,
    posix,
    sender,
)
from tests.support.bare import BUSYBOX, bare_path, needs_busybox
from tests.support.delta import (
    CUT_COPY,
    SEEDED,
    check_scenario,
    check_small_files,
    mixed_bytes,
    scenarios,
    small_files,
)
from tests.support.folders import read_tree, write_tree
from tests.support.modules import workbench
from tests.support.stub_programs import first_on_path, write_program

MB = 1_000_000
TOOLS = ["find", "stat", "xargs", "tar", "dd", "sha256sum", "date", "df", "rmdir"]
OLD = mixed_bytes(random.Random(1), 2 * MB)
NEW = b"in front" + OLD


@pytest.fixture(autouse=True)
def _large_from_one_mib(monkeypatch):
    """Keep the files of these tests short."""
    for module in (compression, sender):
        monkeypatch.setattr(module, "LARGE_BYTES", 2**20)


@pytest.fixture
def stores(tmp_path, monkeypatch):
    """The folder with the target's ``chunks`` and the controller's ``delta``."""
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    return tmp_path / "cache/preflight-tui"


@pytest.fixture
def deploy(tmp_path, stores, monkeypatch):
    """Sync these files, and return the number of bytes that were uploaded."""
    monkeypatch.setattr(sender, "FAST_BYTES_PER_S", math.inf)

    async def run(files, to="dest", *, is_local=False, module="sync"):
        src, sent = tmp_path / f"src-{to}", []
        shutil.rmtree(src, ignore_errors=True)
        write_tree(src, files)
        kept = read_tree(tmp_path / to) if module == "file" and (tmp_path / to).exists() else {}
        async with workbench(tmp_path) as bench:
            put_parts = bench.target.put_parts

            async def counted(folder, parts, *, become):
                sent.extend(part.size - part.offset for part in parts if not part.via_gzip)
                await put_parts(folder, parts, become=become)
                if compressed := [part for part in parts if part.via_gzip]:
                    sent.append(len(gzip_bytes(b"".join(chain(*map(read_part, compressed))))))

            bench.target.is_local, bench.target.put_parts = is_local, counted
            if module == "file":
                (name,) = files
                await bench.apply("file", src=str(src / name), dest=str(tmp_path / to / name))
            else:
                await bench.apply("sync", src=str(src), dest=str(tmp_path / to), delete=True)
            run.scripts = bench.target.exec_count
        assert read_tree(tmp_path / to) == kept | read_tree(src)
        return sum(sent)

    return run


def record_calls(monkeypatch, module, name):
    calls, original = [], getattr(module, name)
    monkeypatch.setattr(module, name, lambda *args: calls.append(name) or original(*args))
    return calls


@pytest.mark.tier("full", "False", "True")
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


async def test_films_are_sent_once_and_not_processed(deploy, stores):
    one, two = os.urandom(2 * MB), os.urandom(2 * MB)  # like real films, they do not compress
    assert await deploy({"a.mp4": one, "twin.mp4": one, "b.mp4": two}) == len(one + two)
    assert await deploy({"a.mp4": two, "b.mp4": one, "en/copy.mp4": one}) == 0
    assert not (stores / "delta").exists()


@pytest.mark.tier("full")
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


async def test_repetitive_content_is_searched_in_linear_time(deploy, tmp_path, monkeypatch):
    write_tree(tmp_path / "dest", {"a.pak": (bytes(3999) + b"1") * 500})
    hashed = record_calls(monkeypatch, blocks._Search, "_digest")
    await deploy({"a.pak": bytes(2 * MB)})
    assert 0 < len(hashed) < 20


@pytest.fixture
def _staged_from_one_mib(monkeypatch):
    monkeypatch.setattr("preflight.transfers.content.LARGE_BYTES", 2**20)


@pytest.mark.tier("full")
@pytest.mark.usefixtures("_staged_from_one_mib")
async def test_file_reuses_a_copy_or_another_version_in_its_folder(deploy):
    await deploy({"lib.so.1.9": OLD}, module="file")
    assert await deploy({"copy.bin": OLD}, module="file") == 0
    assert await deploy({"lib.so.2": NEW}, module="file") < 50_000


@pytest.mark.tier("full")
async def test_files_are_compressed_unless_the_line_is_fast_and_has_no_limit(deploy, monkeypatch):
    files = {f"{n}.js": os.urandom(100_000).hex().encode() for n in range(10)}
    assert await deploy(files) < 1.3 * MB
    assert await deploy(files, "local", is_local=True) == 2 * MB
    monkeypatch.setattr(sender, "FAST_BYTES_PER_S", 1)
    monkeypatch.setattr(patches, "PAYLOAD_BYTES", 100_000)
    assert await deploy(files, "fast") > 1.9 * MB
    monkeypatch.setattr(Transfers, "is_limited", True)
    assert await deploy(files, "limited") < 1.3 * MB


@pytest.mark.tier("full")
async def test_small_and_unchanged_files_cost_no_further_script(deploy):
    await deploy({"a.pak": OLD}, "local", is_local=True)
    await deploy({"a.pak": OLD})
    for files in ({"a.pak": OLD}, {"a.pak": OLD, "page": bytes(50_000)}):
        await deploy(files, "local", is_local=True)
        plain = deploy.scripts
        await deploy(files)
        assert deploy.scripts == plain


async def test_file_stages_two_megabytes_only_to_patch_an_old_version(deploy):
    assert await deploy({"a.js": OLD}, module="file") == 0  # only staged data is counted
    assert 0 < await deploy({"a.js": NEW}, module="file") < 50_000
    for picture in (OLD, NEW):
        assert await deploy({"a.jpg": picture}, "picture", module="file") == 0


async def test_a_check_of_file_counts_only_what_crosses_the_line(tmp_path):
    write_tree(tmp_path, {"a.js": OLD})
    async with workbench(tmp_path) as bench:
        bench.target.is_local = False
        for param, size in (("src", len(OLD)), ("remote_src", 0)):
            task = {param: str(tmp_path / "a.js"), "dest": str(tmp_path / "b.js")}
            assert (await bench.check("file", **task)).to_send_bytes == size


@pytest.fixture
def check(bench, tmp_path, stores):
    """Check these files as an operator does, which must change neither the diff nor the target."""
    bench.target.is_local = False

    async def run(files, module="sync"):
        src, dest = write_tree(tmp_path / "next", files), tmp_path / "dest"
        before, found, scripts = (read_tree(dest), read_tree(stores / "chunks")), [], []
        if module == "file":
            src, dest = src.joinpath(*files), dest.joinpath(*files)
        elif module == "archive":
            src = shutil.make_archive(src, "tar", src)
        for estimates in (False, True):
            bench.change_context(transfers=Transfers(checksum=True, estimates=estimates))
            bench.target.exec_count = 0
            found.append(await bench.check(module, src=str(src), dest=str(dest)))
            scripts.append(bench.target.exec_count)
        run.more_scripts = scripts[1] - scripts[0]
        for field in ("changes", "essential", "stamps", "message", "to_send_bytes"):
            assert getattr(found[0], field) == getattr(found[1], field)
        assert (read_tree(tmp_path / "dest"), read_tree(stores / "chunks")) == before
        return found[1].to_send_bytes - found[1].to_save_bytes, found[1].to_update_bytes

    return run


@pytest.mark.tier("full")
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


async def test_a_check_tells_new_tags_from_a_new_film(check, tmp_path, monkeypatch):
    film = os.urandom(5 * MB)
    write_tree(tmp_path, {"dest/a.mp4": film, "bin/mktemp": b'#!/bin/sh\n: >"$0.ran"'})
    (tmp_path / "bin/mktemp").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path / "bin"), prepend=":")
    expected, uncertain = await check({"a.mp4": b"tags" + film[9:]})
    assert 0 < expected == uncertain < 200_000
    assert not (tmp_path / "bin/mktemp.ran").exists()
    assert await check({"a.mp4": film[::-1]}) == (len(film), 0)
    monkeypatch.setattr(base, "_ESTIMATE_S", 0)
    assert await check({"a.mp4": film[::-1]}) == (len(film), len(film))


async def test_a_check_estimates_only_large_updates(check, tmp_path):
    write_tree(tmp_path / "dest", {"a.pak": OLD, "b.js": OLD[:500_000]})
    for files in ({"a.pak": OLD}, {"b.js": NEW[:600_000]}):
        for module in ("sync", "file"):
            await check(files, module)
            assert check.more_scripts == 0


@pytest.mark.tier("full")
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


async def test_a_file_is_still_compressed_after_a_failed_patch(deploy, tmp_path, monkeypatch):
    await deploy({"a.pak": OLD})
    patch = posix.PosixPatcher.patch

    async def after_removal(*args):
        (tmp_path / "dest/a.pak").unlink(missing_ok=True)
        await patch(*args)

    monkeypatch.setattr(posix.PosixPatcher, "patch", after_removal)
    assert MB < await deploy({"a.pak": NEW}) < 1.7 * MB


@pytest.mark.tier("full")
async def test_a_change_is_worked_out_once(deploy, monkeypatch):
    await asyncio.gather(*(deploy({"a.pak": OLD}, to) for to in "abc"))
    work = [(chunks, "list_chunks"), (chunks, "compare_lists"), (patches, "gzipped")]
    calls = [record_calls(monkeypatch, *function) for function in work]
    sent = await asyncio.gather(*(deploy({"a.pak": NEW}, to) for to in "ab"))
    assert max(*sent, await deploy({"a.pak": NEW}, "c")) < 50_000
    assert [len(each) for each in calls] == [1, 1, 1]


@pytest.mark.tier("full")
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


async def test_an_unreadable_old_file_does_not_affect_the_others(deploy, stores, monkeypatch):
    await deploy({"a.pak": OLD, "b.pak": bytes(2 * MB)})
    shutil.rmtree(stores / "digests")
    build = sender.Sender.build

    async def after_removal(self, root, lengths):
        os.unlink(f"{root}/../b.pak")
        await build(self, root, lengths)

    monkeypatch.setattr(sender.Sender, "build", after_removal)
    assert await deploy({"a.pak": NEW, "b.pak": bytes(3 * MB)}) < 50_000


@needs_busybox
@pytest.mark.parametrize("has_flags", [True, False])
async def test_without_gzip_or_the_flags_of_dd(deploy, tmp_path, monkeypatch, has_flags):
    own = {} if has_flags else {"dd": f'case $* in *flag=*) exit 1; esac; exec {BUSYBOX} dd "$@"'}
    monkeypatch.setenv("PATH", bare_path(tmp_path / "bin", *TOOLS, own=own))
    await deploy({"a.pak": OLD})
    sent = await deploy({"a.pak": NEW})
    assert sent < 50_000 if has_flags else sent == len(NEW)


async def test_stores_are_private_and_bounded(deploy, stores, monkeypatch):
    monkeypatch.setattr(posix, "STORE_BYTES", 16_384)
    monkeypatch.setattr(cache, "CACHE_BYTES", 100_000)
    for number in range(4):
        await deploy({"a.pak": OLD + bytes(number)})
    for name, limit in (("chunks", 16_384), ("delta", 150_000)):
        files = list((stores / name).iterdir())
        assert 0 < sum(path.stat().st_size for path in files) <= limit
        assert not any(path.stat().st_mode & 0o077 for path in (stores / name, *files))


async def test_an_update_leaves_the_working_directory_alone(deploy, tmp_path, monkeypatch):
    """Like that of uutils, this split writes ``xaa`` even if its input is empty."""
    write_empty_part = '[ "$1" != /dev/null ] || true >"${2:-x}aa"'
    write_program(tmp_path / "bin/split", f'{write_empty_part}\nexec {shutil.which("split")} "$@"')
    first_on_path(tmp_path / "bin", monkeypatch)
    write_tree(tmp_path, {"home/xaa": b"the first part of a film", "dest/film": OLD})
    monkeypatch.chdir(tmp_path / "home")
    assert await deploy({"film": NEW}) < MB / 10
    assert read_tree(tmp_path / "home") == {"xaa": b"the first part of a film"}


@pytest.mark.parametrize("broken", ["split", "mktemp"])
async def test_an_update_is_small_without_split_or_its_folder(
    deploy, tmp_path, monkeypatch, broken
):
    write_program(tmp_path / "bin" / broken, "exit 1")
    first_on_path(tmp_path / "bin", monkeypatch)
    write_tree(tmp_path, {"dest/film": OLD})
    assert await deploy({"film": NEW}) < len(NEW) / 2

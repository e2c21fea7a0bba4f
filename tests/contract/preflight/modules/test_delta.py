"""Only what is new is sent. The local machine stands in for a remote one, with real tools."""

import math
import os
import random
import shutil
from itertools import chain

import pytest

from preflight.interfaces.transfers import Transfers
from preflight.module_support import base
from preflight.system.gzip_stream import gzip_bytes
from preflight.targets.transfer import read_part
from preflight.transfers.delta import (
    blocks,
    cache,
    compression,
    posix,
    sender,
)
from tests.support.bare import BUSYBOX, bare_path, needs_busybox
from tests.support.delta import (
    mixed_bytes,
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


async def test_films_are_sent_once_and_not_processed(deploy, stores):
    one, two = os.urandom(2 * MB), os.urandom(2 * MB)  # like real films, they do not compress
    assert await deploy({"a.mp4": one, "twin.mp4": one, "b.mp4": two}) == len(one + two)
    assert await deploy({"a.mp4": two, "b.mp4": one, "en/copy.mp4": one}) == 0
    assert not (stores / "delta").exists()


async def test_repetitive_content_is_searched_in_linear_time(deploy, tmp_path, monkeypatch):
    write_tree(tmp_path / "dest", {"a.pak": (bytes(3999) + b"1") * 500})
    hashed = record_calls(monkeypatch, blocks._Search, "_digest")
    await deploy({"a.pak": bytes(2 * MB)})
    assert 0 < len(hashed) < 20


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


async def test_a_file_is_still_compressed_after_a_failed_patch(deploy, tmp_path, monkeypatch):
    await deploy({"a.pak": OLD})
    patch = posix.PosixPatcher.patch

    async def after_removal(*args):
        (tmp_path / "dest/a.pak").unlink(missing_ok=True)
        await patch(*args)

    monkeypatch.setattr(posix.PosixPatcher, "patch", after_removal)
    assert MB < await deploy({"a.pak": NEW}) < 1.7 * MB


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

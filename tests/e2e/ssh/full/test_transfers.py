"""The expensive tests of ``../test_transfers.py``."""

import asyncio
import os
import re
import shutil
import time

import pytest

from preflight.interfaces.transfers import Transfers
from tests.e2e.ssh.test_transfers import MB, bench_on
from tests.support.folders import read_tree, write_tree
from tests.support.small_updates import check_small_updates
from tests.support.ssh_fixtures import ssh_over, ssh_target
from tests.support.tcp_proxy import proxy


@pytest.mark.parametrize(("module", "files"), [("file", 1), ("sync", 10)])
async def test_upload_survives_five_cuts(servers, folder, tmp_path, module, files):
    size = 40 * MB
    src = write_tree(tmp_path / "src", {str(n): os.urandom(size // files) for n in range(files)})
    name = "/0" if module == "file" else ""
    server = servers.get()
    async with proxy(server.port) as line, bench_on(ssh_over(line, server), tmp_path) as bench:
        line.cut_at = [size * n // 6 for n in range(1, 6)]
        await bench.converge(module, src=f"src{name}", dest=f"{folder}{name}")
    assert not line.cut_at
    assert line.sent_bytes < size + 5 * 2.2 * MB * min(files, 3)  # a window per cut and channel
    assert read_tree(folder) == read_tree(src)


async def test_stream_of_small_files_resumes(servers, folder, tmp_path):
    files = {f"{n}.js": os.urandom(10_000).hex().encode() for n in range(300)}
    src, server = write_tree(tmp_path / "src", files), servers.get()
    async with proxy(server.port) as line, bench_on(ssh_over(line, server), tmp_path) as bench:
        line.cut_at = [3 * MB]  # of 3.5 MB after compression
        await bench.apply("sync", src="src", dest=str(folder))
    assert not line.cut_at
    assert line.sent_bytes < 6 * MB
    assert read_tree(folder) == read_tree(src)


async def test_small_updates_send_little(servers, folder, tmp_path):
    server = servers.get()
    async with proxy(server.port) as line, bench_on(ssh_over(line, server), tmp_path) as bench:
        await check_small_updates(bench, line, folder, str(folder), encoding=1.4)


@pytest.mark.parametrize(
    ("module", "src"), [("sync", "src"), ("archive", "src.tar"), ("file", "src/a.pak")]
)
async def test_check_survives_a_cut(servers, folder, tmp_path, module, src):
    write_tree(tmp_path, {"src/a.pak": bytes(2 * MB)})
    shutil.make_archive(tmp_path / "src", "tar", tmp_path / "src")
    server, lost = servers.get(), []
    async with proxy(server.port) as line, bench_on(ssh_over(line, server), tmp_path) as bench:
        bench.change_context(on_lost_command=lost.append)
        line.cut_at = [line.sent_bytes + 500]
        assert (await bench.check(module, src=src, dest=f"{folder}/new")).needs_change
    assert bench.lines == [("err", "the connection was lost: reconnecting")]
    assert not lost


async def test_targets_share_the_limit_and_report_progress(servers, folder, tmp_path):
    write_tree(tmp_path, {"src/film": os.urandom(2 * MB)})
    transfers, events = Transfers(2 * MB), []
    async with (
        bench_on(ssh_target(servers.get()), tmp_path) as first,
        bench_on(ssh_target(servers.get()), tmp_path) as second,
    ):
        for bench in (first, second):
            bench.change_context(transfers=transfers, emit=events.append)
        start = time.monotonic()
        await asyncio.gather(
            first.apply("sync", src="src", dest=f"{folder}/films"),
            second.apply("file", src="src/film", dest=f"{folder}/film"),
        )
        assert time.monotonic() - start >= 1.9
    assert events[-1].describe() == "2.0 MB of 2.0 MB sent"


@pytest.mark.parametrize(("module", "config"), [("file", ()), ("sync", ("MaxSessions 1",))])
async def test_update_from_a_fresh_checkout_resumes(
    servers, folder, tmp_path, monkeypatch, module, config
):
    old, server = os.urandom(12 * MB), servers.isolated(*config)
    name = "/game.pak" if module == "file" else ""
    for data in (old, os.urandom(3 * MB).hex().encode() + old):
        monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / f"cache-{len(data)}"))
        write_tree(tmp_path, {"src/game.pak": data})
        async with proxy(server.port) as line, bench_on(ssh_over(line, server), tmp_path) as bench:
            line.cut_at = [3 * MB]
            result = await bench.apply(module, src=f"src{name}", dest=f"{folder}{name}")
        assert read_tree(folder) == {"game.pak": data}
    assert not line.cut_at
    assert line.sent_bytes < 6.2 * MB  # 3.5 MB, and a window for the cut
    assert re.search(r", [3-6]\.\d MB sent$", result.message)

"""Resumable uploads over a real OpenSSH server."""

import asyncio
import hashlib
import os
import re
from contextlib import asynccontextmanager
from unittest import mock

import pytest

from preflight.errors import TargetUnreachable
from preflight.interfaces.target import Become
from preflight.interfaces.transfers import Transfers
from preflight.targets.ssh.shell import RemoteShell
from preflight.targets.ssh.streams import StreamSender
from preflight.transfers import small_files, staging
from tests.support.folders import read_tree, write_tree
from tests.support.modules import workbench
from tests.support.ssh_fixtures import ssh_over, ssh_target
from tests.support.sshd import ACCOUNTS, PASSWORD
from tests.support.tcp_proxy import proxy
from tests.support.waiting import eventually

MB = 1_000_000


@asynccontextmanager
async def bench_on(target, folder):
    async with workbench(folder) as bench, target:
        bench.change_context(target=target)
        yield bench


async def test_cancelled_stream_of_small_files_replaces_nothing(servers, folder, tmp_path):
    files = {f"{n}.js": os.urandom(10_000).hex().encode() for n in range(300)}
    src, server = write_tree(tmp_path / "src", files), servers.get()
    write_tree(folder, {"0.js": b"old"})
    async with proxy(server.port) as line, bench_on(ssh_over(line, server), tmp_path) as bench:
        bench.change_context(transfers=Transfers(bytes_per_s=200_000))
        upload = asyncio.create_task(bench.apply("sync", src="src", dest=str(folder)))
        await eventually(lambda: line.sent_bytes > 200_000)
        upload.cancel()
        with pytest.raises(asyncio.CancelledError):
            await upload
        assert line.sent_bytes < 2 * MB  # of 3.5 MB
        assert {path.name: path.read_bytes() for path in folder.glob("*.js")} == {"0.js": b"old"}
        bench.change_context(transfers=Transfers())
        await bench.apply("sync", src="src", dest=str(folder))
    assert read_tree(folder) == read_tree(src)


async def test_short_film_survives_cuts(servers, folder, tmp_path):
    src, server = write_tree(tmp_path / "src", {"a.mp4": os.urandom(3 * MB)}), servers.get()
    async with proxy(server.port) as line, bench_on(ssh_over(line, server), tmp_path) as bench:
        line.cut_at = [MB // 2, 2 * MB]
        await bench.converge("file", src="src/a.mp4", dest=f"{folder}/a.mp4")
        assert bench.ctx.scope.is_confirmed
    assert not line.cut_at
    assert read_tree(folder) == read_tree(src)


@pytest.mark.full_for("outage")
@pytest.mark.parametrize("how", ["cancel", "outage"])
async def test_next_run_resumes(servers, folder, tmp_path, monkeypatch, how):
    monkeypatch.setattr(staging, "RECONNECT_S", 0.1)
    film = os.urandom(6 * MB)
    write_tree(tmp_path, {"film": film})
    write_tree(folder, {"film": b"old"})
    task, server = {"src": "film", "dest": str(folder / "film")}, servers.get()
    async with proxy(server.port) as line, bench_on(ssh_over(line, server), tmp_path) as bench:
        allowed, resume = 3 * MB, asyncio.Event()

        async def hold_halfway(size):
            nonlocal allowed
            allowed -= size
            if allowed < 0:
                await resume.wait()

        bench.ctx.transfers.throttle = hold_halfway
        upload = asyncio.create_task(bench.apply("file", **task))
        await eventually(
            lambda: any(part.stat().st_size > 2.5 * MB for part in folder.glob(".*/*"))
        )
        (upload.cancel if how == "cancel" else line.shut_down)()
        resume.set()
        with pytest.raises(asyncio.CancelledError if how == "cancel" else TargetUnreachable):
            await upload
    assert (folder / "film").read_bytes() == b"old"
    async with proxy(server.port) as line, bench_on(ssh_over(line, server), tmp_path) as bench:
        await bench.converge("file", **task)
    assert line.sent_bytes < 4 * MB
    assert read_tree(folder) == {"film": film}


@pytest.mark.full_for(config=("MaxSessions 1",))
@pytest.mark.parametrize("config", [(), ("MaxSessions 1",)])
async def test_become_with_a_password(servers, folder, tmp_path, config):
    src = write_tree(tmp_path / "src", {f"en/{n}": os.urandom(99_999) for n in range(9)})
    folder.chmod(0o755)
    async with bench_on(ssh_target(servers.isolated(*config), "asks"), tmp_path) as bench:
        bench.change_context(become=Become(password=PASSWORD))
        await bench.converge("sync", src="src", dest=f"{folder}/new", owner="free", group="free")
    assert read_tree(folder / "new") == read_tree(src)
    assert {path.stat()[4:6] for path in folder.rglob("*")} == {(ACCOUNTS["free"],) * 2}


@pytest.mark.full_for("300")
@pytest.mark.parametrize("files", [1, 300])
async def test_small_update_and_listing_are_compressed(servers, folder, tmp_path, files):
    pages = {f"{n:060}.js": os.urandom(450_000 // files).hex().encode() for n in range(files)}
    src, server = write_tree(tmp_path / "src", pages), servers.get()
    async with proxy(server.port) as line, bench_on(ssh_over(line, server), tmp_path) as bench:
        line.cut_at = [300_000]
        result = await bench.apply("sync", src="src", dest=str(folder))
        assert not line.cut_at
        assert re.search(r", [5-8]\d\d(\.\d)? kB sent$", result.message)
        assert read_tree(folder) == read_tree(src)
        line.received_bytes = 0
        await bench.check("sync", src="src", dest=str(folder))
        assert line.received_bytes < 15_000


@pytest.fixture
def scripts(monkeypatch):
    """Counts the requests, and fails if an upload opens a channel."""
    run = mock.create_autospec(RemoteShell.run, side_effect=RemoteShell.run)
    monkeypatch.setattr(RemoteShell, "run", run)
    monkeypatch.setattr(StreamSender, "run", None)
    return run


@pytest.mark.parametrize("names", [["index.html"], ["it's a", "sub/b", "sub/c", "ü"]])
async def test_small_sync_takes_three_requests(servers, folder, tmp_path, scripts, names):
    src = write_tree(tmp_path / "src", dict.fromkeys(names, b"new page"))
    async with bench_on(ssh_target(servers.get()), tmp_path) as bench:
        await bench.apply("sync", src="src", dest=str(folder))
    assert read_tree(folder) == read_tree(src)
    assert scripts.call_count == 3


@pytest.mark.parametrize("fault", ["damaged", "no archive"])
async def test_small_sync_sends_again_what_has_not_arrived_intact(
    servers, folder, tmp_path, scripts, monkeypatch, fault
):
    src = write_tree(tmp_path / "src", {"page": b"right"})
    wrong = write_tree(tmp_path / "wrong", {"page": b"wrong"}) / "page"
    small_archive = small_files.small_archive

    def faulty_archive(files):
        (part,) = files
        other = {part._replace(source=str(wrong)): hashlib.sha256(b"wrong").hexdigest()}
        return small_archive(other) if fault == "damaged" else b"no archive"

    monkeypatch.setattr(small_files, "small_archive", faulty_archive)
    async with bench_on(ssh_target(servers.get()), tmp_path) as bench:
        await bench.apply("sync", src="src", dest=str(folder))
    assert read_tree(folder) == read_tree(src)

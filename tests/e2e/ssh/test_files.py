"""File transfers over SSH: fallbacks, failures and cancellation."""

from __future__ import annotations

import asyncio
import io
import os
import stat
from pathlib import Path

import pytest

from preflight.errors import PreflightError, TargetError
from preflight.targets.posix.files import temporary_name
from preflight.targets.ssh import files as ssh_files
from tests.support.processes import LineCollector, until_exists
from tests.support.ssh_fixtures import Servers, ssh_over, ssh_target
from tests.support.sshd import ACCOUNTS, accounts_skip_reason, sshd_skip_reason
from tests.support.streams import (
    MIB,
    SlowSink,
    SlowSource,
    wait_for_listing,
    wait_for_temporary,
    write_zeros,
)
from tests.support.tcp_proxy import proxy
from tests.support.waiting import default_timeout, eventually, yield_to_loop

pytestmark = pytest.mark.skipif(bool(sshd_skip_reason()), reason=sshd_skip_reason() or "-")


async def test_a_reader_never_sees_half_a_file(servers: Servers, folder: Path) -> None:
    path = folder / "f"
    sizes = {100_000, 3 * MIB}
    path.write_bytes(b"x" * 100_000)
    path.chmod(0o666)
    seen: set[int] = set()

    async def watch_size(result: asyncio.Event) -> None:
        while not result.is_set():
            seen.add(path.stat().st_size)
            await yield_to_loop()

    async with (
        default_timeout(),
        ssh_target(servers.get()) as target,
        asyncio.TaskGroup() as group,
    ):
        result = asyncio.Event()
        group.create_task(watch_size(result))
        for turn in range(6):
            await target.put_file(str(path), b"y" * (3 * MIB if turn % 2 == 0 else 100_000))
        result.set()
    assert seen == sizes


@pytest.mark.full_for("62914560")
@pytest.mark.parametrize("size", [30_000, 60 * MIB])
@pytest.mark.usefixtures("long_grace")
async def test_cancel_keeps_the_old_file_and_removes_the_temporary(
    servers: Servers, folder: Path, size: int
) -> None:
    path = folder / "f"
    path.write_bytes(b"old")
    path.chmod(0o666)
    server = servers.get()
    async with (
        default_timeout(),
        proxy(server.port, delay_s=0.02) as line,
        ssh_over(line, server) as target,
    ):
        before = line.sent_bytes
        async with asyncio.TaskGroup() as group:
            putting = group.create_task(target.put_file(str(path), b"n" * size))
            await eventually(lambda: line.sent_bytes - before >= min(size, 2 * MIB))
            putting.cancel()
        assert path.read_bytes() in ((b"old",) if size > MIB else (b"old", b"n" * size))
        assert os.listdir(folder) == ["f"]
        assert (await target.exec("echo on")).text == "on\n"


@pytest.mark.skipif(bool(accounts_skip_reason()), reason=accounts_skip_reason() or "-")
@pytest.mark.parametrize("size", [60_000, 4 * MIB])
async def test_full_disk_is_reported_and_keeps_the_old_file(servers: Servers, size: int) -> None:
    """The small file system exists only in the server's namespace."""
    async with default_timeout(), ssh_target(servers.isolated(), "root") as target:
        disk = (await target.exec("mktemp -d")).text.strip()
        await target.exec(f"mount -t tmpfs -o size=512k none {disk}")
        try:
            await target.exec(f"printf old >{disk}/f; head -c 480000 /dev/zero >{disk}/filler")
            with pytest.raises(TargetError, match=r"can't write .*/f': No space left"):
                await target.put_file(f"{disk}/f", b"n" * size)
            assert (await target.exec(f"cat {disk}/f; ls -A {disk}")).text == "oldf\nfiller\n"
        finally:
            await target.exec(f"umount {disk}; rmdir {disk}")


async def test_unchanged_file_is_not_sent(servers: Servers, folder: Path) -> None:
    path = folder / "f"
    data = os.urandom(MIB)
    server = servers.get()
    async with proxy(server.port) as line, ssh_over(line, server) as target:
        await target.put_file(str(path), data, mode=0o640)
        inode = path.stat().st_ino
        before = line.sent_bytes
        await target.put_file(str(path), data, mode=0o600)
        assert line.sent_bytes - before < 4096
        assert stat.S_IMODE(path.stat().st_mode) == 0o600
        assert path.stat().st_ino == inode
        await target.put_file(str(path), data[:-1] + bytes([data[-1] ^ 1]))
        assert line.sent_bytes - before > MIB


@pytest.mark.skipif(bool(accounts_skip_reason()), reason=accounts_skip_reason() or "-")
@pytest.mark.parametrize("size", [10, 200_000])
async def test_owner_and_special_bits_are_kept(servers: Servers, folder: Path, size: int) -> None:
    path = folder / "f"
    path.write_bytes(b"old")
    os.chown(path, ACCOUNTS["plain"], ACCOUNTS["asks"])
    path.chmod(0o4751)
    async with ssh_target(servers.isolated(), "root") as target:
        await target.put_file(str(path), b"n" * size)
    status = path.stat()
    assert (status.st_uid, status.st_gid) == (ACCOUNTS["plain"], ACCOUNTS["asks"])
    assert stat.S_IMODE(status.st_mode) == 0o4751
    assert path.read_bytes() == b"n" * size


@pytest.mark.parametrize("line", ["Subsystem nothing /bin/false", "MaxSessions 1"])
async def test_a_restricted_server_transfers_large_files(servers, folder, line):
    async with default_timeout(), ssh_target(servers.get(line)) as target:
        for name in ("first", "it's \\n 100%\n\u00e9\udcff $(exit 1)"):
            data = os.urandom(1_200_000)
            await target.put_file(str(folder / name), data)
            assert (folder / name).read_bytes() == data
            assert await target.get_file(str(folder / name)) == data


@pytest.mark.skipif(bool(accounts_skip_reason()), reason=accounts_skip_reason() or "-")
async def test_login_output_is_not_taken_for_the_result_of_a_stream(servers, folder):
    server, path = servers.isolated(), folder / "f"
    noisy = server.home("free") / ".bashrc"
    noisy.write_text("echo welcome; echo to you >&2\n", encoding="ascii")
    try:
        async with default_timeout(), ssh_target(server) as target:
            source = io.BytesIO(os.urandom(1_200_000))
            result = await target.put_file_then(
                str(path), source, "echo done", mode=None, become=None
            )
            assert await target.get_file(str(path)) == source.getvalue()
    finally:
        noisy.unlink()
    assert (result.text, path.read_bytes()) == ("done\n", source.getvalue())


async def test_a_source_that_changes_while_it_is_sent_is_refused(
    servers: Servers, folder: Path
) -> None:
    class Changing(io.BytesIO):
        def seek(self, offset: int, whence: int = 0, /) -> int:
            self.getbuffer()[-1] += 1  # on every rewind
            return super().seek(offset, whence)

    path = folder / "f"
    path.write_bytes(b"old")
    path.chmod(0o666)
    async with ssh_target(servers.get()) as target:
        with pytest.raises(TargetError, match=r"/f' changed while it was sent"):
            await target.put_file(str(path), Changing(b"x" * 300_000))
    assert path.read_bytes() == b"old"
    assert os.listdir(folder) == ["f"]


async def test_permanent_disconnect_keeps_the_old_file_and_removes_the_temporary(
    servers: Servers, folder: Path
) -> None:
    path = folder / "f"
    path.write_bytes(b"old")
    path.chmod(0o666)
    (folder / "link").symlink_to("f")
    server = servers.get()
    async with (
        default_timeout(),
        proxy(server.port) as line,
        ssh_over(line, server) as target,
    ):
        putting = asyncio.ensure_future(
            target.put_file(str(folder / "link"), SlowSource(b"n" * (100 * MIB)))
        )
        await wait_for_temporary(folder)
        line.shut_down()
        with pytest.raises(PreflightError):
            await putting
        await wait_for_listing(folder, "f", "link")
    assert path.read_bytes() == b"old"


async def test_a_cancelled_stream_removes_its_temporary_while_the_shell_is_busy(
    servers: Servers, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(ssh_files, "_CLEAN_S", 0.2)
    async with default_timeout(), ssh_target(servers.get()) as target:
        source = SlowSource(b"n" * (50 * MIB))
        putting = asyncio.ensure_future(target.put_file(str(folder / "f"), source))
        await wait_for_temporary(folder)
        watch, gate = LineCollector(), folder / "gate"
        running = asyncio.ensure_future(
            target.exec(f"echo ready; {until_exists(gate)}; rm {gate}", on_line=watch)
        )
        await watch.wait(lambda seen: "ready" in seen.of("out"))
        putting.cancel()
        with pytest.raises(asyncio.CancelledError):
            await putting
        await wait_for_listing(folder)
        assert not running.done()
        gate.touch()
        assert (await running).exit_code == 0
        assert (await target.exec("echo on")).text == "on\n"
    await wait_for_listing(folder)


async def test_disconnect_fails_a_get(servers: Servers, folder: Path) -> None:
    write_zeros(folder / "f", 24 * MIB)
    (folder / "f").chmod(0o644)
    server = servers.get()
    async with (
        default_timeout(),
        proxy(server.port) as line,
        ssh_over(line, server) as target,
    ):
        sink = SlowSink()
        getting = asyncio.ensure_future(target.get_file(str(folder / "f"), into=sink))
        await sink.begun.wait()
        line.cut()
        with pytest.raises(TargetError, match="lost"):
            await getting
        assert len(await target.get_file(str(folder / "f"))) == 24 * MIB


@pytest.mark.parametrize("kind", ["a file", "a link", "a long script"])
async def test_cancel_before_the_first_reply_leaves_no_temporary(
    servers: Servers, folder: Path, monkeypatch: pytest.MonkeyPatch, kind: str
) -> None:
    name = temporary_name("0-0-0", 0)
    monkeypatch.setattr("preflight.targets.ssh.files.temporary_name", lambda *_: name)
    (folder / "there").mkdir()
    (folder / "there").chmod(0o777)
    (folder / "link").symlink_to(folder / "there" / "f")
    folders = {"a file": folder, "a link": folder / "there", "a long script": Path("/tmp")}
    server = servers.get()
    async with default_timeout(), proxy(server.port) as line, ssh_over(line, server) as target:
        line.hold_replies()
        if kind == "a long script":
            work = target.exec("true #" + "x" * 100_000)
        else:
            work = target.put_file(str(folder / kind.split()[1]), b"x" * 100_000)
        working = asyncio.ensure_future(work)
        await eventually(lambda: (folders[kind] / name).exists())
        working.cancel()
        line.thaw()
        with pytest.raises(asyncio.CancelledError):
            await working
        assert not (folders[kind] / name).exists()


@pytest.mark.parametrize("content", [b"text\n", b"\0binary", b"", b"streamed" * 10_000], ids=len)
async def test_script_follows_only_a_finished_write(
    servers: Servers, folder: Path, content: bytes
) -> None:
    async with ssh_target(servers.get()) as target:

        async def put(path: Path, script: str) -> bytes | None:
            source = io.BytesIO(content)
            result = await target.put_file_then(str(path), source, script, mode=None, become=None)
            return result and result.stdout

        assert await put(folder / "a", f"cat {folder}/a") == content
        assert await put(folder / "b", "exit 90") is None
        assert (folder / "b").read_bytes() == content
        with pytest.raises(TargetError, match="Is a directory"):
            await put(folder, f"touch {folder}/ran")
    assert sorted(os.listdir(folder)) == ["a", "b"]

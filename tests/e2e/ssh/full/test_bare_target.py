"""The expensive tests of ``../test_bare_target.py``."""

from __future__ import annotations

import os
import random
import stat
from pathlib import Path

import pytest

from preflight.errors import TargetError
from preflight.interfaces.transfers import Compressible
from preflight.scripting.posix import join_writes
from preflight.targets.ssh.files import Files
from tests.e2e.ssh.test_bare_target import busybox_server
from tests.e2e.ssh.test_bare_target import pytestmark as pytestmark
from tests.support.bare import BUSYBOX, bare_path
from tests.support.folders import read_tree
from tests.support.ssh_fixtures import Servers, ssh_over, ssh_target
from tests.support.streams import wait_for_listing
from tests.support.tcp_proxy import proxy
from tests.support.waiting import default_timeout


@pytest.mark.parametrize("tools", ["GNU", "BusyBox"])
async def test_a_fed_file_is_old_or_exact_after_any_cut(servers, folder, monkeypatch, tools):
    monkeypatch.setattr(Files, "_put_streamed", None)
    chance, dest = random.Random(tools), folder / "dest"
    server = servers.get() if tools == "GNU" else busybox_server(servers, folder, "head", "gzip")
    dest.mkdir()
    dest.chmod(0o777)
    path, old = dest / "f", {}
    async with proxy(server.port) as line, ssh_over(line, server) as target:
        for kind in [bytes, Compressible] * 2:
            noise = chance.randbytes(chance.randrange(70_000, 400_000))
            data = noise + b"\nexit\n" * chance.randrange(50_000)
            async with default_timeout():
                await target.exec("true")
                line.cut_at = [line.sent_bytes + chance.randrange(20_000, len(noise))]
                with pytest.raises(TargetError, match="connection was lost"):
                    await target.put_file(str(path), kind(data))
                await wait_for_listing(dest, *old)
                assert read_tree(dest) == old
                await target.put_file(str(path), kind(data))
            assert read_tree(dest) == {"f": data}
            old = {"f": data}


async def test_files_arrive_and_keep_their_mode(servers: Servers, folder: Path) -> None:
    destination = folder / "f"
    server = busybox_server(servers, folder, "awk", "sha256sum")
    async with default_timeout(), ssh_target(server, "root") as target:
        for size in (0, 1000, 60_000, 300_000):
            data = os.urandom(size)
            destination.write_bytes(b"old")
            destination.chmod(0o600)
            await target.put_file(str(destination), data)
            assert await target.get_file(str(destination)) == data
            assert stat.S_IMODE(destination.stat().st_mode) == 0o600
            assert sorted(os.listdir(folder)) == ["bin", "f"]


@pytest.mark.parametrize("tools", [[], ["dd"]])
async def test_a_large_file_is_read_with_or_without_dd(servers, folder, tools):
    data = os.urandom(1_200_000)
    (folder / "f").write_bytes(data)
    server = busybox_server(servers, folder, *tools)
    async with default_timeout(), ssh_target(server, "root") as target:
        assert await target.get_file(str(folder / "f")) == data


async def test_a_stream_starts_even_if_its_command_arrives_in_pieces(servers, folder):
    data = os.urandom(300_000)
    path = bare_path(folder / "bin", own={"dd": f"exec {BUSYBOX} dd bs=100 count=1"})
    server = servers.isolated(f"SetEnv PATH={path}")
    async with default_timeout(), ssh_target(server, "root") as target:
        await target.put_file(str(folder / "f"), data)
    assert (folder / "f").read_bytes() == data


async def test_a_read_error_is_not_taken_for_the_end_of_a_large_file(servers, folder):
    (folder / "f").write_bytes(bytes(1_200_000))
    fails_on_files = f'[ -f /dev/stdin ] || exec {BUSYBOX} dd "$@"; echo part; exit 1'
    path = bare_path(folder / "bin", own={"dd": fails_on_files})
    server = servers.isolated(f"SetEnv PATH={path}")
    async with default_timeout(), ssh_target(server, "root") as target:
        with pytest.raises(TargetError, match=r"can't read .*: Input/output error"):
            await target.get_file(str(folder / "f"))


@pytest.mark.parametrize("event", ["grows", "is renamed", "is emptied"])
async def test_a_log_may_change_during_its_download(servers, folder, event):
    log, data, received = folder / "log", os.urandom(6_000_000), bytearray()
    log.write_bytes(data)

    class ChangingSink:
        def write(self, block):
            if not received:
                if event == "is renamed":
                    log.rename(folder / "log.1")
                with log.open("ab" if event == "grows" else "wb") as file:
                    file.write(b"new")
            received.extend(block)

    async with default_timeout(), ssh_target(servers.get()) as target:
        await target.get_file(str(log), into=ChangingSink())
    expected = {"grows": data + b"new", "is renamed": data, "is emptied": data[: len(received)]}
    assert received
    assert received == expected[event]


async def test_streams_work_with_a_dd_that_has_no_flags(servers, folder):
    data = os.urandom(1_200_000)
    old = f'case $* in *flag=*) exit 1; esac; exec {BUSYBOX} dd "$@"'
    server = servers.isolated(f"SetEnv PATH={bare_path(folder / 'bin', own={'dd': old})}")
    async with default_timeout(), ssh_target(server, "root") as target:
        await target.put_file(str(folder / "f"), data)
        assert await target.get_file(str(folder / "f")) == data
        assert (await target.exec(f"echo joined | {join_writes(4)}")).stdout == b"joined\n"

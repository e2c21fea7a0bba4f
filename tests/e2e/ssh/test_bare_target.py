"""An SSH target with only BusyBox, like OpenWrt: no base64, stat or SFTP."""

from __future__ import annotations

import os
import stat
from pathlib import Path

import pytest

from preflight.errors import TargetError
from preflight.scripting.posix import join_writes
from tests.support.bare import BUSYBOX, bare_path, needs_busybox
from tests.support.ssh_fixtures import Servers, ssh_target
from tests.support.sshd import Sshd, accounts_skip_reason
from tests.support.waiting import default_timeout

pytestmark = [
    needs_busybox,
    pytest.mark.skipif(bool(accounts_skip_reason()), reason=accounts_skip_reason() or "-"),
]


def busybox_server(servers: Servers, folder: Path, *more: str) -> Sshd:
    path = bare_path(folder / "bin", *more)
    return servers.isolated(f"SetEnv PATH={path}", "Subsystem nothing /bin/false")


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


@pytest.mark.parametrize(("tool", "size"), [("cat", 1000), ("dd", 1_200_000)])
@pytest.mark.parametrize("kept_bytes", [0, 100])
async def test_a_download_that_lost_bytes_is_an_error(servers, folder, tool, size, kept_bytes):
    (folder / "f").write_bytes(bytes(size))
    real = f'{BUSYBOX} {tool} "$@"'
    lossy = f"[ -f /dev/stdin ] || exec {real}; {real} | {BUSYBOX} tail -c {kept_bytes}"
    server = servers.isolated(f"SetEnv PATH={bare_path(folder / 'bin', own={tool: lossy})}")
    async with default_timeout(), ssh_target(server, "root") as target:
        with pytest.raises(TargetError, match=f"but only {kept_bytes} arrived"):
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


async def test_file_is_kept_when_no_decoder_exists(servers: Servers, folder: Path) -> None:
    destination = folder / "f"
    async with (
        default_timeout(),
        ssh_target(busybox_server(servers, folder), "root") as target,
    ):
        destination.write_bytes(b"old")
        with pytest.raises(TargetError, match="the target has no base64, openssl or awk"):
            await target.put_file(str(destination), bytes(1000))
        assert destination.read_bytes() == b"old"
        assert sorted(os.listdir(folder)) == ["bin", "f"]
        await target.put_file(str(destination), bytes(300_000))  # a stream is not encoded
        assert destination.read_bytes() == bytes(300_000)
        await target.put_file(str(destination), b"short text needs none")
        assert destination.read_bytes() == b"short text needs none"

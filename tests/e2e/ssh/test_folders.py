"""Folder uploads over SSH."""

from __future__ import annotations

import asyncio
import os
from pathlib import Path

import pytest

from preflight.errors import TargetError
from preflight.targets.ssh.target import SshTarget
from tests.support.bare import bare_path, needs_busybox
from tests.support.ssh_fixtures import CONFIGURATIONS, Servers, ssh_over, ssh_target
from tests.support.sshd import sshd_skip_reason
from tests.support.streams import MIB, wait_for_listing, write_zeros
from tests.support.tcp_proxy import proxy
from tests.support.waiting import default_timeout, eventually

pytestmark = pytest.mark.skipif(bool(sshd_skip_reason()), reason=sshd_skip_reason() or "-")
NAMES = ["a", "-rf", "b c/it's $(x) `y` é\n\\", "b c/d/e", "b c/d/f", "g/h/i/j"]


def fill(source: Path) -> None:
    for number, name in enumerate(NAMES):
        (source / name).parent.mkdir(parents=True, exist_ok=True)
        (source / name).write_bytes(os.urandom(number * 30_000))
        (source / name).chmod((0o600, 0o777)[number % 2])


def contents(folder: Path) -> dict[str, tuple[bytes, int]]:
    files = [path for path in folder.rglob("*") if path.is_file()]
    return {
        str(path.relative_to(folder)): (path.read_bytes(), path.stat().st_mode & 0o755)
        for path in files
    }


@pytest.mark.full_for("ssh with one session")
@pytest.mark.parametrize("transport", ["ssh", "ssh root", "ssh with one session"])
async def test_folder_is_created_atomically(
    servers: Servers, folder: Path, tmp_path: Path, transport: str
) -> None:
    fill(tmp_path)
    destination = folder / "new's\n$(x)" / "er"
    server = servers.get(*CONFIGURATIONS[transport])
    async with (
        default_timeout(),
        ssh_target(server, "root" if transport == "ssh root" else "") as target,
    ):
        await target.put_folder(str(destination), str(tmp_path), NAMES)
        assert contents(destination) == contents(tmp_path)
        assert os.listdir(destination.parent) == ["er"]
        with pytest.raises(TargetError, match="already exists"):
            await target.put_folder(str(destination), str(tmp_path), NAMES[:1])
        await target.put_folder(str(folder / "empty"), str(tmp_path), [])
    assert contents(destination) == contents(tmp_path)
    assert sorted(os.listdir(folder)) == ["empty", "new's\n$(x)"]


@needs_busybox
async def test_files_are_sent_individually_without_tar(
    servers: Servers, folder: Path, tmp_path: Path
) -> None:
    fill(tmp_path)
    server = servers.isolated(f"SetEnv PATH={bare_path(folder / 'bin', 'base64')}")
    async with default_timeout(), ssh_target(server, "root") as target:
        await target.put_folder(str(folder / "there"), str(tmp_path), NAMES)
    assert contents(folder / "there") == contents(tmp_path)


async def test_unreadable_source_leaves_nothing_on_the_target(
    servers: Servers, folder: Path, tmp_path: Path
) -> None:
    fill(tmp_path)
    async with default_timeout(), ssh_target(servers.get()) as target:
        with pytest.raises(TargetError, match=r"source of .*gone: No such file"):
            await target.put_folder(str(folder / "there"), str(tmp_path), [*NAMES, "gone"])
        assert os.listdir(folder) == []
        (folder / "file").write_bytes(b"")
        with pytest.raises(TargetError, match="can't write"):
            await target.put_folder(str(folder / "file" / "in"), str(tmp_path), NAMES)
    assert os.listdir(folder) == ["file"]


async def start_upload(target: SshTarget, folder: Path, source: Path) -> asyncio.Task[None]:
    """Start an upload, and return its task once data has arrived."""
    for name in ("one", "two"):
        write_zeros(source / name, 200 * MIB)
    putting = target.put_folder(str(folder / "there"), str(source), ["one", "two"])
    task = asyncio.ensure_future(putting)
    await eventually(lambda: any(entry.stat().st_size > MIB for entry in folder.glob("*/one")))
    return task


async def test_a_cancel_leaves_nothing(servers: Servers, folder: Path, tmp_path: Path) -> None:
    async with default_timeout(), ssh_target(servers.get()) as target:
        putting = await start_upload(target, folder, tmp_path)
        putting.cancel()
        with pytest.raises(asyncio.CancelledError):
            await putting
        await wait_for_listing(folder)
        assert (await target.exec("echo on")).text == "on\n"


async def test_disconnect_leaves_nothing(servers: Servers, folder: Path, tmp_path: Path) -> None:
    server = servers.get()
    async with default_timeout(), proxy(server.port) as line, ssh_over(line, server) as target:
        putting = await start_upload(target, folder, tmp_path)
        line.cut()
        with pytest.raises(TargetError, match="lost"):
            await putting
        await wait_for_listing(folder)

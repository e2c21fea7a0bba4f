"""An SSH target with only BusyBox, like OpenWrt: no base64, stat or SFTP."""

from __future__ import annotations

import os
from pathlib import Path

import pytest

from preflight.errors import TargetError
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

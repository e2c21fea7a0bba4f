"""The expensive tests of ``../test_bare_target.py``."""

from __future__ import annotations

import random

import pytest

from preflight.errors import TargetError
from preflight.interfaces.transfers import Compressible
from preflight.targets.ssh.files import Files
from tests.e2e.ssh.test_bare_target import busybox_server
from tests.e2e.ssh.test_bare_target import pytestmark as pytestmark
from tests.support.folders import read_tree
from tests.support.ssh_fixtures import ssh_over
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

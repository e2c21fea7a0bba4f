"""The expensive tests of ``../test_files.py``."""

from __future__ import annotations

import os

import pytest

from preflight.errors import TargetError
from tests.e2e.ssh.test_files import pytestmark as pytestmark
from tests.support.ssh_fixtures import ssh_target


async def test_a_login_file_that_reads_its_input(servers, folder):
    server, path = servers.isolated(), str(folder / "f")
    login_file, data = server.home("free") / ".bashrc", f"touch {folder}/ran\n".encode() * 40_000
    login_file.write_text("read answer\n")
    try:
        async with ssh_target(server, "free") as target:
            await target.put_file(path, data)
            assert await target.get_file(path) == data
            login_file.write_text("read first; read second\n")
            with pytest.raises(TargetError, match="bashrc reads its input"):
                await target.put_file(path, data * 4)  # on a channel of its own
        with pytest.raises(TargetError, match="bashrc read its input"):
            async with ssh_target(server, "free"):
                pass
    finally:
        login_file.unlink()
    assert os.listdir(folder) == ["f"]

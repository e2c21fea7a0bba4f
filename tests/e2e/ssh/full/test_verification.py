"""The expensive tests of ``../test_verification.py``."""

from __future__ import annotations

import os

from preflight.interfaces.transfers import LARGE_BYTES
from tests.e2e.ssh.test_verification import copy, server_with_tools
from tests.e2e.ssh.test_verification import pytestmark as pytestmark


async def test_large_file_is_hashed_once(servers, folder, tmp_path):
    log = f'[ /dev/stdin -ef /dev/null ] || echo read >>{folder}/log; exec $real "$@"'
    in_folder = f'case $* in *./*) echo read >>{folder}/log; exec $real "$@" ;; esac; {log}'
    server = server_with_tools(servers, folder, sha256sum=in_folder, openssl=in_folder)
    source = tmp_path / "source"  # beside dest, the target would hash it to reuse it
    source.write_bytes(os.urandom(LARGE_BYTES))
    runs = [await copy(server, folder, src=str(source)) for _ in range(2)]
    assert [run.status for run in runs] == ["changed", "ok"]
    assert (folder / "log").read_text() == "read\n"
    with (folder / "copy").open("r+b") as file:
        file.write(b"damaged")
    assert (await copy(server, folder, src=str(source))).status == "changed"
    assert (folder / "copy").read_bytes() == source.read_bytes()

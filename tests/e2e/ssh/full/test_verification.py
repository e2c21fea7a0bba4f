"""The expensive tests of ``../test_verification.py``."""

from __future__ import annotations

import os
import shutil

import pytest

from preflight.errors import TargetError
from preflight.interfaces.transfers import LARGE_BYTES, Transfers
from tests.e2e.ssh.test_verification import pytestmark as pytestmark
from tests.support.builtin_run import run_tasks
from tests.support.modules import workbench
from tests.support.ssh_fixtures import ssh_target


def server_with_tools(servers, folder, **scripts):
    """Start a server whose tools run these scripts, in which ``$real`` is the original."""
    (folder / "bin").mkdir()
    for name, script in scripts.items():
        (folder / "bin" / name).write_text(f"#!/bin/sh\nreal={shutil.which(name)}\n{script}\n")
        (folder / "bin" / name).chmod(0o755)
    return servers.isolated(f"SetEnv PATH={folder}/bin:/usr/bin:/bin")


async def copy(server, folder, **params):
    task = {"file": {"src": str(folder / "source"), "dest": str(folder / "copy"), **params}}
    (finished,) = await run_tasks(ssh_target(server), folder, task)
    return finished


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


@pytest.mark.parametrize(
    ("size", "params"), [(100, {}), (100, {"mode": "0640"}), (LARGE_BYTES, {})]
)
async def test_change_after_the_rename_fails_the_task(servers, folder, size, params):
    damage = f'$real "$@" && printf X 1<>{folder}/copy'
    server = server_with_tools(servers, folder, mv=damage)
    (folder / "source").write_bytes(b"a" * size)
    finished = await copy(server, folder, **params)
    assert (finished.status, "still differs" in finished.error) == ("failed", True)


@pytest.mark.parametrize("cause", ["Input/output error", "Disk quota exceeded"])
async def test_write_back_that_fails_only_once_keeps_the_old_file(servers, folder, cause):
    """Linux reports a failed write-back to the first fsync alone."""
    fail = f'mkdir {folder}/failed 2>/dev/null || exit 0; echo "sync: $1: {cause}" >&2; exit 1'
    server = server_with_tools(servers, folder, sync=fail)
    (folder / "source").write_text("new")
    (folder / "copy").write_text("old")
    finished = await copy(server, folder)
    assert (finished.status, finished.error.endswith(cause)) == ("failed", True)
    assert (folder / "copy").read_text() == "old"
    assert not list(folder.glob(".preflight-*"))


@pytest.mark.parametrize("size", [100, 100_000, LARGE_BYTES])
async def test_file_system_without_fsync_is_no_error(servers, folder, size):
    refuse = '[ $# = 0 ] || { echo "sync: $1: Invalid argument" >&2; exit 1; }'
    server = server_with_tools(servers, folder, sync=refuse)
    (folder / "source").write_bytes(b"a" * size)
    assert (await copy(server, folder)).status == "changed"
    assert (folder / "copy").read_bytes() == b"a" * size


@pytest.mark.parametrize("head", ["exit 1", "$real -c 10", "case $2 in 1) ;; *) kill $$ ;; esac"])
async def test_data_that_head_leaves_is_never_run(servers, folder, head):
    """The first has no ``-c``, so the file takes a channel. The others end early."""
    server, data = server_with_tools(servers, folder, head=head), f"\n: >{folder}/ran\n" * 9000
    async with ssh_target(server) as target:
        if head == "exit 1":
            await target.put_file(str(folder / "copy"), data.encode())
            assert (folder / "copy").read_text() == data
            (folder / "copy").unlink()
        else:
            with pytest.raises(TargetError, match="can't write"):
                await target.put_file(str(folder / "copy"), data.encode())
        assert (await target.exec("echo on")).text == "on\n"
    assert os.listdir(folder) == ["bin"]


@pytest.mark.parametrize("size", [50_000, 3_000_000])
async def test_text_is_compressed_under_a_limit(servers, folder, size):
    text = b"0123456789" * (size // 10)
    (folder / "source").write_bytes(text)
    server, sent = servers.get(), []
    async with ssh_target(server) as target, workbench(folder) as bench:
        bench.change_context(target=target, transfers=Transfers(1e9), on_sent=sent.append)
        await bench.apply("file", src="source", dest=str(folder / "copy.png"))
    assert (folder / "copy.png").read_bytes() == text
    assert 0 < sum(sent) < size / 10

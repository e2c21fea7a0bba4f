"""The expensive tests of ``../test_sync.py``."""

import os
import signal

import pytest

from preflight.errors import ModuleError
from preflight.interfaces.transfers import LARGE_BYTES
from preflight.modules import BUILTINS
from preflight.modules.folders import comparison
from tests.e2e.windows.test_sync import pytestmark as pytestmark
from tests.support.folders import read_tree, write_tree
from tests.support.tcp_proxy import proxy
from tests.support.windows.modules import module_bench
from tests.support.windows.targets import connect


async def test_copies_and_repairs(target, machine, tmp_path, monkeypatch):
    files = {"a.mp4": os.urandom(500_000), "[en]/it's $x é": b"2", "[en]/empty": b"", "void": None}
    src, dest = write_tree(tmp_path / "src", files), machine.path(r"C:\Kiosk\Films")
    outside = write_tree(tmp_path / "outside", {"precious": b"1"})
    task = {"src": "src", "dest": r"C:\Kiosk\Films", "delete": True}
    async with module_bench(target, tmp_path) as bench:
        assert (await bench.check("sync", **task)).needs_change
        assert not dest.parent.exists()
        await bench.apply("sync", **task)
        assert not (await bench.check("sync", **task)).needs_change
        write_tree(dest, {"a.mp4": bytes(500_000), "old/film": b""})
        (dest / "void").rmdir()
        (dest / "void").symlink_to(outside)
        await bench.apply("sync", **task)
        (src / "[en]/it's $x é").rename(src / "void/moved")
        with monkeypatch.context() as patch:
            patch.setattr(comparison, "is_short", lambda *_: True)
            assert (await bench.apply("sync", **task)).message.endswith(": 1 renamed")
        await bench.apply("sync", remote_src=task["dest"], dest=r"C:\Copy")
        assert read_tree(dest) == read_tree(machine.path(r"C:\Copy")) == read_tree(src)
        assert read_tree(outside) == {"precious": b"1"}
        with pytest.raises(ModuleError, match="never deletes"):
            await bench.check("sync", **task | {"dest": r"C:\Users\kiosk"})
        write_tree(src, {"A.MP4": b""})
        with pytest.raises(ModuleError, match="same file"):
            await bench.check("sync", **task)


async def test_file_resumes_after_cuts_and_a_lost_agent(server, tmp_path):
    film, machine = os.urandom(2 * LARGE_BYTES), server.machine
    write_tree(tmp_path, {"film": film})
    task = {"src": "film", "dest": r"C:\Films\film"}
    async with (
        proxy(server.port) as line,
        connect(server, port=line.port) as target,
        module_bench(target, tmp_path) as bench,
    ):
        ctx, agents = bench.ctx, machine.processes()

        async def kill_halfway(_size):
            while agents and any(
                part.stat().st_size > LARGE_BYTES for part in machine.drive.glob("*/.*/*")
            ):
                os.kill(agents.pop(), signal.SIGKILL)

        ctx.transfers.throttle = kill_halfway
        line.cut_at = [2_000_000]
        await BUILTINS["file"].module.apply(task, ctx)
        assert not agents
        assert line.sent_bytes < 1.8 * len(film) * 1.4  # base64 twice; a restart would send 1.5
        assert read_tree(machine.path(r"C:\Films")) == {"film": film}
        assert not (await bench.check("file", **task)).needs_change
        machine.write(task["dest"], film[::-1])
        bench.change_context(dry_run=True)
        check = await bench.check("file", **task)
        assert check.needs_change
        assert check.state.free_bytes > len(film)

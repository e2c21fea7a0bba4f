"""The expensive tests of ``../test_sync.py``."""

import os
import signal
import subprocess

import pytest

from preflight.errors import ModuleError
from preflight.interfaces.transfers import LARGE_BYTES
from preflight.modules import BUILTINS
from preflight.modules.folders import comparison
from preflight.transfers.excludes import Excludes
from preflight.transfers.windows.folders import WindowsFolders
from tests.e2e.windows.test_sync import pytestmark as pytestmark
from tests.support.content import write_raw_zip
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


async def test_skips_excluded_folders_and_hides_private_digests(target, machine, tmp_path):
    excluded = ["top", "en/Drafts", "en/v1", "a`b]"]
    files = {f"{name}/x": b"" for name in (*excluded, "en/top", "safe")}
    dest = write_tree(machine.path(r"C:\Films"), files | {"pin": b"1234"})
    administrators = [["S-1-5-32-544", "Allow", 0x1F01FF]]
    machine["acl"] = {str(dest / name): administrators for name in ("pin", "safe")}
    write_tree(tmp_path / "src", {"pin": b"4711", "safe/new/key": b"1", "public": b"2"})
    exclude = ["/top", "drafts/", "v[0-9]", "a`b]"]
    async with module_bench(target, tmp_path) as bench:
        tree = await WindowsFolders(bench.ctx).scan(r"C:\Films", Excludes(exclude))
        check = await bench.check("sync", src="src", dest=r"C:\Films", exclude=exclude)
    assert {name for name in tree.entries if name.endswith("/x")} == {"en/top/x", "safe/x"}
    shown = [change.path for change in check.redacted if "sha256" in str(change)]
    assert shown == [r"C:\Films\public"]


async def test_clone_leaves_ignored_films_but_not_logs(target, machine, tmp_path):
    subprocess.run(["git", "init", "-q", tmp_path], check=True)
    write_tree(tmp_path, {".gitignore": b"*.mp4\n*.log", "src/list": b"1", "src/Day.mp4": b"2"})
    task, dest = {"src": "src", "dest": r"C:\Films", "delete": True}, machine.path(r"C:\Films")
    async with module_bench(target, tmp_path) as bench:  # which remembers nothing, like a clone
        await bench.apply("sync", **task)
        (tmp_path / "src/Day.mp4").unlink()
        write_tree(dest, {"player.log": b"3"})
        await bench.apply("sync", **task)
    assert read_tree(dest) == {"list": b"1", "Day.mp4": b"2"}


async def test_archive_is_unpacked_on_the_target_whatever_its_names(target, machine, tmp_path):
    write_raw_zip(machine.drive / "a.zip", "en\\Köln".encode("cp437"))
    async with module_bench(target, tmp_path) as bench:
        await bench.apply("archive", remote_src=r"C:\a.zip", dest=r"C:\App", strip_components=1)
        assert "through the controller" not in str(bench.output)
    assert read_tree(machine.path(r"C:\App")) == {"Köln": b"1"}

"""The expensive tests of ``../test_archive.py``."""

import hashlib
import os
import struct
import subprocess
import sys
import tarfile
import zlib

import pytest

from preflight.errors import ModuleError
from preflight.sources.digest_cache import save_digests
from preflight.transfers.scratch import shared_scratch
from tests.contract.preflight.modules.test_archive import both_sources
from tests.support.content import link, write_archive, write_raw_zip
from tests.support.folders import describe_tree, read_tree, write_tree


@both_sources
@pytest.mark.parametrize("name", ["a.zip", "a.tar.gz"])
async def test_unpacks_and_repairs_drift(bench, tmp_path, source, name):
    dest = tmp_path / "it's $x"
    path = write_archive(
        tmp_path / name, {"v1/-größe [1]": b"one", "v1/b/c": b"", "v1/x.log": b"x"}
    )
    args = {source: path, "dest": str(dest), "strip_components": 1, "exclude": ["*.log"]}
    assert (await bench.check("archive", **args)).needs_change
    assert not dest.exists()
    await bench.converge("archive", **args)
    file = dest / "-größe [1]"
    file.write_text("two")
    (dest / "own").touch()
    assert not (await bench.check("archive", **args, creates="b/c")).needs_change
    assert [change.path for change in (await bench.converge("archive", **args)).changes] == [
        str(file)
    ]
    assert (file.read_text(), file.stat().st_mode & 0o777) == ("one", 0o644)
    assert sorted(os.listdir(dest)) == [file.name, "b", "own"]
    assert bench.lines == []


@both_sources
async def test_keeps_links_and_safe_modes(bench, tmp_path, source):
    entries = {"./lib/run": {"mode": 0o4777}, "key": {"mode": 0o600}, "bin/run": link("../lib/run")}
    entries["copy"] = {"type": tarfile.LNKTYPE, "linkname": "key"}
    dest = tmp_path / "out"
    args = {source: write_archive(tmp_path / "a.tar", entries), "dest": str(dest)}
    await bench.converge("archive", **args)
    (dest / "bin/run").unlink()
    (dest / "bin/run").symlink_to("../lib")
    await bench.converge("archive", **args)
    assert os.readlink(dest / "bin/run") == "../lib/run"
    assert [(dest / name).stat().st_mode & 0o7777 for name in ("bin/run", "copy")] == [0o755, 0o600]


async def test_creates_is_not_trusted_until_the_links_exist(bench, tmp_path, monkeypatch):
    path = write_archive(tmp_path / "a.tar", {"run": b"x", "alias": link("run")})
    args = {"src": path, "dest": str(tmp_path / "out"), "creates": "run"}
    with monkeypatch.context() as patch:
        patch.setattr("preflight.transfers.posix_commit.PUT_LINKS", "exit 1;")
        with pytest.raises(ModuleError, match="cannot update"):
            await bench.apply("archive", **args)
    assert (await bench.check("archive", **args)).needs_change
    await bench.converge("archive", **args)
    assert sorted(os.listdir(tmp_path / "out")) == ["alias", "run"]


@pytest.mark.skipif(os.getuid() != 0, reason="needs root")
async def test_corrects_the_owner_of_a_link_but_not_of_its_destination(bench, tmp_path):
    dest = tmp_path / "out"
    args = {"src": write_archive(tmp_path / "a.tar", {"alias": link("extra")}), "dest": str(dest)}
    await bench.converge("archive", **args)
    (dest / "extra").touch()
    await bench.converge("archive", **args, owner=65534)
    assert [(dest / name).lstat().st_uid for name in ("alias", "extra")] == [65534, 0]


def unicode_path(raw_name, name):
    data = struct.pack("<BL", 1, zlib.crc32(raw_name)) + name.encode()
    return struct.pack("<HH", 0x7075, len(data)) + data


@pytest.mark.parametrize(
    ("raw_name", "fields", "expected"),
    [
        ("Köln".encode(), {"system": 3}, "Köln"),
        ("Köln".encode("cp437"), {}, "Köln"),
        (b"\x8f\xa8\xaa", {"extra": unicode_path(b"\x8f\xa8\xaa", "Пик")}, "Пик"),
        (b"renamed", {"extra": unicode_path(b"first", "Пик")}, "renamed"),
        (b"bin\\run", {}, "bin/run"),
        (b"c:a\\x2db", {"system": 3}, "c:a\\x2db"),
    ],
)
async def test_decodes_zip_names(bench, tmp_path, raw_name, fields, expected):
    path = write_raw_zip(tmp_path / "a.zip", raw_name, **fields)
    await bench.apply("archive", src=path, dest=str(tmp_path / "out"))
    assert (tmp_path / "out" / expected).read_bytes() == b"1"


async def test_names_that_unzip_reads_differently_go_through_the_controller(bench, tmp_path):
    path = write_raw_zip(tmp_path / "a.zip", "表示".encode("cp932"))
    await bench.apply("archive", remote_src=path, dest=str(tmp_path / "out"), encoding="cp932")
    assert [file.name for file in (tmp_path / "out").iterdir()] == ["表示"]
    assert "its unpacker reads the name '表示' differently" in str(bench.lines)
    assert "cat:" not in str(bench.lines)


async def test_ignores_the_index_of_an_earlier_release(bench, tmp_path):
    path = write_archive(tmp_path / "a.zip", {"/": b"", "right": b""})
    sha256 = hashlib.sha256((tmp_path / "a.zip").read_bytes()).hexdigest()
    save_digests({"wrong": ('["directory",0,0,"",""]', "")}, "archive", sha256)
    await bench.apply("archive", src=path, dest=str(tmp_path / "out"))
    assert read_tree(tmp_path / "out") == {"right": b""}


async def test_excludes_stripped_folders_except_the_last(bench, tmp_path):
    entries = {"app/app": b"1", "app/logo": b"2", "__MACOSX/app/._logo": b"3"}
    args = {"src": write_archive(tmp_path / "a.zip", entries), "strip_components": 1}
    with pytest.raises(ModuleError, match="below the file 'app'"):
        await bench.check("archive", **args, dest=str(tmp_path / "out"))
    for exclude, names in (["__MACOSX"], ["app", "logo"]), (["._*", "app"], ["logo"]):
        dest = tmp_path / str(len(exclude))
        await bench.apply("archive", **args, dest=str(dest), exclude=exclude)
        assert sorted(os.listdir(dest)) == names


@both_sources
async def test_removes_what_a_killed_unpacker_left(bench, tmp_path, source):
    dest = write_tree(tmp_path / "out", {".preflight-partial/unpacked-1/a/b": b"1"})
    (dest / ".preflight-partial/unpacked-1/a").chmod(0)
    path = write_archive(tmp_path / "a.tar", {"film": b"1"})
    await bench.converge("archive", **{source: path}, dest=str(dest))
    assert read_tree(dest) == {"film": b"1"}


async def test_unpacks_only_the_needed_files_on_the_controller(bench, tmp_path):
    path = write_archive(tmp_path / "a.tar", {"film": b"1", "a.psd": b"2", "b.psd": b"22"})
    sha256 = hashlib.sha256((tmp_path / "a.tar").read_bytes()).hexdigest()
    async with shared_scratch(sha256) as scratch:
        await bench.apply("archive", src=path, dest=str(tmp_path / "out"), exclude=["*.psd"])
        assert list(read_tree(scratch.path).values()) == [b"1"]


HOLD_SCRATCH = """
import asyncio
from preflight.transfers.scratch import shared_scratch

async def hold():
    async with shared_scratch("key") as scratch:
        print(scratch.path, flush=True)
        input()

asyncio.run(hold())
"""


async def test_removes_the_scratch_of_a_killed_run_only(bench, tmp_path):
    args = {"src": write_archive(tmp_path / "a.tar", {"a": b""}), "dest": str(tmp_path / "out")}
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([sys.executable, "-c", HOLD_SCRATCH], text=True, **pipes) as other:
        folder = other.stdout.readline().strip()
        await bench.check("archive", **args)
        assert os.path.isdir(folder)
        other.kill()
    await bench.check("archive", **args)
    assert not os.path.exists(folder)


@both_sources
@pytest.mark.parametrize("options", ["-V label v1", "-g snapshot v1", "-g snapshot v1/a v1/b"])
async def test_unpacks_labelled_and_incremental_tar_files(bench, tmp_path, source, options):
    files = write_tree(tmp_path / "v1", {"a": b"one", f"b/{'c' * 120}": b"two"})
    subprocess.run(["tar", "-cf", "a.tar", *options.split()], cwd=tmp_path, check=True)
    dest = tmp_path / "out"
    await bench.converge("archive", dest=str(dest), **{source: str(tmp_path / "a.tar")})
    assert (os.listdir(dest), read_tree(dest / "v1")) == (["v1"], read_tree(files))
    assert bench.lines == []


@both_sources
async def test_delete_leaves_exactly_the_archive_whatever_was_there(bench, tmp_path, source):
    outside = write_tree(tmp_path / "outside", {"film": b"1"})
    dest = write_tree(tmp_path / "out", {"x.log": b"mine"})
    (dest / "a").symlink_to(outside)
    versions = [
        {"a/1": b"", "b": b"", "c": link("b"), "old/1": b""},
        {"a": b"", "b": link("a"), "c/2": b""},
        {"a": link("c"), "b/3": b"", "c": b""},
    ]
    for step, number in enumerate((0, 1, 2, 0, 2, 1, 0)):
        path = write_archive(tmp_path / f"{step}.tar", versions[number])
        args = {source: path, "dest": str(dest), "delete": True, "exclude": ["*.log"]}
        await bench.converge("archive", **args)
        expected = write_tree(tmp_path / str(step), {"x.log": b"mine"})
        subprocess.run(["tar", "-xf", path, "-C", expected], check=True)
        assert describe_tree(dest) == describe_tree(expected)
    assert read_tree(outside) == {"film": b"1"}


@pytest.mark.parametrize("module", ["archive", "sync"])
async def test_what_is_kept_is_copied_only_if_it_is_missing(bench, tmp_path, module):
    files = {"a.ini": b"new", "b.ini": b"new", "data/1": b"new", "saves/1": b"new"}
    write = write_archive if module == "archive" else write_tree
    source = str(write(tmp_path / "build.zip", files))
    dest = write_tree(tmp_path / "out", {"a.ini": b"mine", "old/c.ini": b"mine", "data/2": b"mine"})
    expected = read_tree(dest) | {
        "b.ini": b"new",
        "data/1": b"new",
        "saves": None,
        "saves/1": b"new",
    }
    (dest / "old/stray").touch()
    keep = ["*.ini", "data/", "/saves"]
    await bench.converge(module, src=source, dest=str(dest), delete=True, keep=keep)
    assert read_tree(dest) == expected

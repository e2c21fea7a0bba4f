"""Listings and small updates pass through gzip. The local machine stands in for a remote one."""

import pytest

from preflight.errors import ModuleError
from preflight.transfers import posix, saved_source
from preflight.transfers.excludes import Excludes
from tests.support.bare import bare_path, needs_busybox
from tests.support.folders import read_tree, write_tree

TOOLS = ["find", "stat", "xargs", "tar", "dd", "sha256sum", "date", "df", "rmdir"]
BARE = [pytest.param(name, marks=needs_busybox) for name in ("busybox", "no gzip")]


@pytest.fixture(params=["gnu", *BARE])
def has_gzip(request, tmp_path, monkeypatch):
    extra = [] if request.param == "no gzip" else ["gzip"]
    if request.param != "gnu":
        monkeypatch.setenv("PATH", bare_path(tmp_path / "bin", *TOOLS, *extra))
    return bool(extra)


async def test_listing_keeps_its_content_errors_and_bound(has_gzip, bench, tmp_path, monkeypatch):
    dest = write_tree(tmp_path / "dest", {f"é {n}": b"x" for n in range(100)})
    folders = posix.PosixFolders(bench.ctx)
    plain = await folders.scan(str(dest), Excludes([]))
    bench.target.is_local = False
    tree = await folders.scan(str(dest), Excludes([]))
    assert (tree.entries.keys(), tree.has_gzip) == (plain.entries.keys(), has_gzip)
    with pytest.raises(ModuleError, match="is not a directory"):
        await folders.scan(f"{dest}/é 1", Excludes([]))
    monkeypatch.setattr(posix, "MAX_LISTING_BYTES", 4000)
    monkeypatch.setattr("preflight.transfers.folders.MAX_LISTING_BYTES", 4000)
    with pytest.raises(ModuleError, match="too many files"):
        await folders.scan(str(dest), Excludes([]))


@pytest.mark.parametrize("moment", ["before", "after", "always", "reviewed"])
async def test_saved_file_is_read_again(bench, tmp_path, monkeypatch, moment):
    src, dest = write_tree(tmp_path / "src", {"a": b"first", "b": b"b"}), tmp_path / "dest"
    write_tree(dest, {"a": b"old"})
    put_parts, saves = bench.target.put_parts, []

    def save():
        if moment == "always" or not saves:
            saves.append(moment)
            (src / "a").write_bytes(b"x" * len(saves))

    async def put_and_save(folder, parts, *, become):
        if moment == "before":
            save()
        await put_parts(folder, parts, become=become)
        save()

    bench.target.put_parts = put_and_save
    monkeypatch.setattr(saved_source, "_REST_S", 0)
    if moment == "reviewed":
        monkeypatch.setattr(type(bench.ctx.review), "is_enforced", True)
    if moment in ("always", "reviewed"):
        with pytest.raises(ModuleError, match="changed while it was sent"):
            await bench.apply("sync", src="src", dest=str(dest))
        assert (dest / "a").read_bytes() == b"old"
    else:
        await bench.apply("sync", src="src", dest=str(dest))
        assert read_tree(dest) == {"a": b"x", "b": b"b"}

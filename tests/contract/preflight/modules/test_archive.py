import os
import tarfile
import tracemalloc

import pytest

from preflight.errors import ModuleError
from tests.support.content import link, write_archive, write_raw_zip
from tests.support.folders import describe_tree, read_tree, write_tree
from tests.support.stub_programs import first_on_path, write_program

both_sources = pytest.mark.parametrize("source", ["src", "remote_src"])


@pytest.mark.parametrize(
    ("name", "entries", "message"),
    [
        ("a.zip", {"../escaped": b"x"}, "outside"),
        ("a.zip", {"..\\escaped": b"x"}, "outside"),
        ("a.tar", {"{tmp}/escaped": b"x"}, "outside"),
        ("a.tar", {"up": link(".."), "up/escaped": b"x"}, "below the link"),
        ("a.tar", {"up": link("..")}, "outside"),
        ("a.tar", {"a/b": link(".."), "a/c": link("b/..")}, "outside"),
        ("a.tar", {"a": link("b"), "./a": b"x"}, "conflicting"),
        ("a.tar", {"a": {"type": tarfile.LNKTYPE, "linkname": "../a.tar"}}, "outside"),
        ("a.tar", {"pipe": {"type": tarfile.FIFOTYPE}}, "special file"),
        ("a.tar", {"existing/escaped": b"x"}, "in the way"),
    ],
)
async def test_no_entry_escapes(bench, tmp_path, name, entries, message):
    dest = tmp_path / "out"
    dest.mkdir()
    (dest / "existing").symlink_to(tmp_path)
    entries = {key.format(tmp=tmp_path): value for key, value in entries.items()}
    path = write_archive(tmp_path / name, {"first": b"x", **entries})
    for source in ("src", "remote_src"):
        with pytest.raises(ModuleError, match=message):
            await bench.apply("archive", dest=str(dest), **{source: path})
    assert (os.listdir(dest), (tmp_path / "escaped").exists()) == (["existing"], False)


@pytest.mark.parametrize(
    ("name", "size"), [("a.tar", 1024), ("a.tar", 1100), ("a.tar.xz", 90), ("a.zip", 90)]
)
async def test_rejects_a_truncated_archive(bench, tmp_path, name, size):
    os.truncate(write_archive(tmp_path / name, {"a": b"a", "b": b"b"}), size)
    with pytest.raises(ModuleError, match="damaged"):
        await bench.check("archive", src=name, dest=str(tmp_path / "out"))


async def test_private_folder_has_its_mode_before_it_is_filled(bench, tmp_path, monkeypatch):
    log = tmp_path / "modes"
    write_program(tmp_path / "bin/mv", f'stat -c %a . >>{log}; exec /bin/mv "$@"')
    first_on_path(tmp_path / "bin", monkeypatch)
    entries = {"private": {"type": tarfile.DIRTYPE, "mode": 0o700}, "private/key": b"x"}
    path = write_archive(tmp_path / "a.tar", entries)
    await bench.converge("archive", src=path, dest=str(tmp_path / "out"))
    assert log.read_text() == "700\n"


@pytest.mark.parametrize(("name", "encoding"), [("København", "cp850"), ("表示", "cp932")])
async def test_zip_names_in_another_code_page(bench, tmp_path, name, encoding):
    path = write_raw_zip(tmp_path / "a.zip", name.encode(encoding))
    task = {"src": path, "dest": str(tmp_path / "out")}
    await bench.check("archive", **task)
    assert "set encoding" in str(bench.lines)
    await bench.apply("archive", **task, encoding=encoding)
    assert [file.name for file in (tmp_path / "out").iterdir()] == [name]
    for wrong in ("ascii", "latin-99", "hex"):
        with pytest.raises(ModuleError, match="encoding"):
            await bench.check("archive", **task, encoding=wrong)


async def test_refuses_two_files_with_one_stripped_name(bench, tmp_path):
    path = write_archive(tmp_path / "a.tar", {"a/x/f": b"1", "b/x/f": b"2", "b/y": b"3"})
    args = {"src": path, "dest": str(tmp_path / "out"), "strip_components": 1}
    with pytest.raises(ModuleError, match="to the same name"):
        await bench.check("archive", **args)
    await bench.apply("archive", **args, exclude=["x"])
    assert read_tree(tmp_path / "out") == {"y": b"3"}


@pytest.mark.parametrize(
    ("entries", "message"),
    [
        ({f"{n}/" + "a/" * 2000: b"" for n in range(50)}, "more than 200 folders deep"),
        ({f"{n}/" + f"{'a' * 19}/" * 199: b"" for n in range(99)}, "20000000 characters"),
        ({"a": {"pax_headers": {"comment": "x" * 2_000_000}}}, "header of more than"),
        (
            {"a": {"pax_headers": {"GNU.sparse.map": "0,0", "GNU.sparse.size": "2" + "0" * 12}}},
            "holds more",
        ),
    ],
)
async def test_refuses_an_excessive_archive_cheaply(bench, tmp_path, entries, message):
    path = write_archive(tmp_path / "a.tar.gz", entries)
    tracemalloc.start()
    try:
        with pytest.raises(ModuleError, match=message):
            await bench.check("archive", src=path, dest=str(tmp_path / "out"))
        assert tracemalloc.get_traced_memory()[1] < 50_000_000
    finally:
        tracemalloc.stop()


async def test_hides_the_digests_of_private_entries(bench, tmp_path):
    entries = {"key": {"mode": 0o600}, "none": {"mode": 0}, "public": {"mode": 0o644}}
    entries |= {"safe": {"type": tarfile.DIRTYPE, "mode": 0o700}, "safe/pin": b"4711"}
    path = write_archive(tmp_path / "a.tar", entries)
    check = await bench.check("archive", src=path, dest=str(tmp_path / "out"))
    shown = [change.path for change in check.redacted if "sha256" in change.after]
    assert shown == [str(tmp_path / "out/public")]


async def test_names_zstd_as_unsupported(bench, tmp_path):
    (tmp_path / "a.tar.zst").write_bytes(bytes.fromhex("28b52ffd240001000099e9d851"))
    with pytest.raises(ModuleError, match="zstd is not supported"):
        await bench.check("archive", src="a.tar.zst", dest=str(tmp_path / "out"))


@both_sources
async def test_delete_has_the_safeguards_of_sync(bench, tmp_path, source):
    dest = write_tree(tmp_path / "out", {"mine": b""})
    good = write_archive(tmp_path / "good.tar", {"a": b""})
    empty = write_archive(tmp_path / "empty.tar", {"a": {"type": tarfile.DIRTYPE}})
    inside = write_archive(dest / "inside.tar", {"a": b""})
    for path, folder, message in [
        (empty, dest, "has no files"),
        (inside, dest, "overlap"),
        (good, "out", "not absolute"),
        (good, "/no-such-folder", "system or home"),
    ]:
        with pytest.raises(ModuleError, match=message):
            await bench.check("archive", **{source: path}, dest=str(folder), delete=True)


@pytest.mark.parametrize(
    "entries", [{"folder": b""}, {"folder": link("x")}, {"file/x": b""}, {"file": link("x")}]
)
async def test_entry_keeps_its_kind_without_delete(bench, tmp_path, entries):
    dest = write_tree(tmp_path / "out", {"file": b"mine", "folder/film": b"mine"})
    before = describe_tree(dest)
    path = write_archive(tmp_path / "new.tar", {"x": b"", **entries})
    with pytest.raises(ModuleError, match="in the way"):
        await bench.apply("archive", src=path, dest=str(dest))
    assert describe_tree(dest) == before

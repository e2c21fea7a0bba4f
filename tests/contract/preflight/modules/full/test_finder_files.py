"""The expensive tests of ``../test_finder_files.py``."""

from tests.support.folders import read_tree, write_tree

LITTER = {".DS_Store": b"1", "Icon\r": b"", "._film": b"\x00\x05\x16\x07rest"}


async def test_only_content_and_named_files_are_sent(bench, tmp_path):
    content, dest = {"film": b"1", "._notes": b"no AppleDouble"}, tmp_path / "out"
    write_tree(tmp_path / "src", content | LITTER)
    await bench.converge("sync", src="src", dest=str(dest))
    assert read_tree(dest) == content
    await bench.converge("file", src="src/._film", dest=f"{dest}/._film")
    assert read_tree(dest)["._film"] == LITTER["._film"]


async def test_source_on_the_target(bench, tmp_path):
    source = write_tree(tmp_path / "src", {"film": b"1", ".DS_Store": b"1", "Icon\r": b""})
    await bench.converge("sync", remote_src=str(source), dest=f"{tmp_path}/out")
    assert read_tree(tmp_path / "out") == {"film": b"1"}


async def test_copies_go_only_with_their_file_or_folder(bench, tmp_path):
    shared = {"film": b"1", "._orphan": LITTER["._film"]}
    write_tree(tmp_path / "src", shared)
    dest = write_tree(tmp_path / "out", shared | LITTER)
    write_tree(dest / "logs", {"a.log": b"", ".DS_Store": b"1"})
    task = {"src": "src", "dest": str(dest), "delete": True, "exclude": ["*.log"]}
    assert not (await bench.check("sync", **task)).needs_change
    before = read_tree(dest)
    write_tree(dest, {"old": b"1", "._old": b"1", "._notes": b"no AppleDouble"})
    write_tree(dest / "gone/deep", LITTER)
    await bench.converge("sync", **task)
    assert read_tree(dest) == before


async def test_decomposed_name_is_copied_as_it_is(bench, tmp_path):
    files = {"B\u00e4r": b"1", "Lo\u0308we": b"2"}
    write_tree(tmp_path / "src", files)
    await bench.converge("sync", src="src", dest=f"{tmp_path}/out")
    assert read_tree(tmp_path / "out") == files

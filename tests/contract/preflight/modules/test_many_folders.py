"""``sync`` and ``archive`` on wide and deep trees, whose folders share their processes."""

import shutil

import pytest

from preflight.errors import ModuleError
from preflight.transfers import posix_commit, small_files
from preflight.transfers.folders import Commit
from preflight.transfers.tree import Entry, Tree
from tests.support.folders import read_tree, write_tree


@pytest.fixture
def dest(tmp_path):
    return tmp_path / "the 'app'"


@pytest.fixture
def task(dest):
    return {"src": "src", "dest": str(dest), "delete": True}


def packages(count, content=b"1"):
    names = ("index.js", "package.json", "lib/it's $x.js")
    return {f"modules/p{n}/{name}": content for n in range(count) for name in names}


def set_source(bench, entries):
    shutil.rmtree(bench.folder / "src", ignore_errors=True)
    return write_tree(bench.folder / "src", {"index.html": b"page"} | entries)


async def test_deletion_follows_no_link(bench, dest, task, monkeypatch):
    set_source(bench, {})
    write_tree(dest, {f"old/{n}/file": b"" for n in range(20)})
    outside = write_tree(bench.folder / "outside", {"file": b"precious"})

    def swap():
        shutil.rmtree(dest / "old/3")
        (dest / "old/3").symlink_to(outside)

    def swap_and_parse(output, parse=posix_commit.parse_survey):
        swap()
        return parse(output)

    monkeypatch.setattr(posix_commit, "parse_survey", swap_and_parse)
    with pytest.raises(ModuleError, match="replaced by a link"):
        await bench.apply("sync", **task)
    assert read_tree(outside) == {"file": b"precious"}


@pytest.mark.parametrize(
    ("uid", "mode", "is_shared"),
    [("7", 0o755, True), ("0", 0o755, True), ("8", 0o755, False), ("7", 0o775, False)],
)
def test_deletion_enters_a_folder_that_another_account_could_replace(uid, mode, is_shared):
    entries = {
        "a": Entry(kind="directory", uid=uid, mode=mode),
        "a/b": Entry(kind="directory", uid="7", mode=0o755),
        "a/b/file": Entry(kind="file"),
    }
    dest, survey = Tree(root="/app", uid="7", entries=entries), posix_commit.Survey(True, "7")
    commands = posix_commit.commit_commands(dest, Commit(removals=["a/b/file"]), survey)
    assert any(line.endswith(" ./a/b/file") for line in commands) == is_shared


def test_folder_with_a_file_that_is_no_longer_wanted_is_not_renamed():
    names = ["g/a", "g/a/x", "h/b", "h/b/x", "h/b/rejected"]
    staged = Tree(root="/app", entries=dict.fromkeys(names, Entry(kind="file")))
    steps = Commit(moves={"lib/a/x": "g/a/x", "lib/b/x": "h/b/x"})
    assert small_files.whole_folders(steps, staged, Tree(root="/app")) == {"lib/a": "g/a"}


async def test_interrupted_upload_resumes_after_an_edit(bench, dest, task, monkeypatch):
    monkeypatch.setattr(small_files, "_GROUP_FILES", 5)
    src, put_parts, sent = set_source(bench, packages(10)), bench.target.put_parts, []

    async def record(folder, parts, *, become):
        sent.append(len(parts))
        await put_parts(folder, parts, become=become)
        if len(sent) == 1:
            raise ModuleError("interrupted")

    bench.target.put_parts = record
    with pytest.raises(ModuleError, match="interrupted"):
        await bench.apply("sync", **task)
    write_tree(src, {"modules/p3/index.js": b"edited"})
    await bench.apply("sync", **task)
    assert read_tree(dest) == read_tree(src)
    assert sent == [31, 3]

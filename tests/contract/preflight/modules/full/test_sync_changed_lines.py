"""The expensive tests of ``../test_sync_changed_lines.py``."""

import subprocess

import pytest

from preflight.errors import TargetError
from preflight.interfaces.module import PipelineHooks
from preflight.modules.folders import changed_lines
from tests.contract.preflight.modules.test_sync_changed_lines import EDIT, LINES
from tests.contract.preflight.modules.test_sync_changed_lines import folder as folder
from tests.contract.preflight.modules.test_sync_changed_lines import usual_umask as usual_umask
from tests.support.bare import bare_path, needs_busybox
from tests.support.folders import write_tree


@pytest.mark.parametrize("busybox", [False, pytest.param(True, marks=needs_busybox)])
async def test_lines_are_those_of_gnu_diff_and_take_one_fetch(folder, busybox, monkeypatch):
    files = {
        "-n/it's $(x) \\ é*": EDIT,
        "crlf": (b"a\r\nb\r\n", b"a\r\nc\r\n"),
        "emptied": (b"a\n", b""),
        "feed": (b"a\x0cb\nc+", b"a\x0cb\nc+\n"),
        "filled": (b"", b"\\a"),
    }
    folder.write(files)
    expected = {}
    for name in files:
        argv = ["diff", "-U0", folder.dest / name, folder.src / name]
        output = subprocess.run(argv, capture_output=True, check=False).stdout.decode()
        expected[name] = output.split("\n", 2)[2].removesuffix("\n")
    if busybox:
        tools = "find stat xargs dd sha256sum date df id"
        monkeypatch.setenv("PATH", bare_path(folder.bench.folder / "bin", *tools.split()))
    assert await folder.shown() == expected
    assert folder.fetches == [list(files)]


async def test_text_that_was_typed_on_the_machine_is_not_fetched(folder):
    old = {"longer": b"unlock =\n", "same size": b"pin 0000\n", "copy": b"a\n", "page": EDIT[0]}
    write_tree(folder.src, old | {".env": b"unlock = 4711\n"})
    await folder.bench.apply("sync", src=str(folder.src), dest=str(folder.dest))
    write_tree(folder.src, {"page": EDIT[1]})
    typed = {"longer": b"unlock = 42\n", "same size": b"pin 4711\n", "copy": b"unlock = 4711\n"}
    write_tree(folder.dest, typed)
    assert await folder.shown() == {"page": LINES} | dict.fromkeys(typed, changed_lines._UNKNOWN)
    assert folder.fetches == [["page"]]


async def test_an_apply_that_changes_nothing_makes_the_versions_known(folder):
    for root in folder.src, folder.dest:
        write_tree(root, {"page": EDIT[0]})
    folder.bench.change_context(dry_run=False)
    await folder.bench.apply("sync", src=str(folder.src), dest=str(folder.dest))
    write_tree(folder.src, {"page": EDIT[1]})
    assert await folder.shown() == {"page": LINES}


async def test_the_number_of_files_is_bounded(folder):
    folder.write({f"{number:02}": EDIT for number in range(22)})
    left_out = "a task compares only 20 files, or 256 KiB"
    assert list((await folder.shown()).values()) == [LINES] * 20 + [left_out] * 2
    assert list(map(len, folder.fetches)) == [20]


async def test_a_file_that_changes_after_the_listing_is_left_out(folder, tmp_path):
    folder.write(dict.fromkeys(["gone", "grown", "link", "sub/file", "usual"], EDIT))
    folder.write({"same size": (b"a\n", b"b\n"), "binary": (b"\0", b"text")})
    private = write_tree(tmp_path / "private", {"file": b"x" * len(EDIT[0])})

    def change():
        write_tree(folder.dest, {"grown": EDIT[0] + b"more", "same size": b"c\n"})
        for name in "gone", "link", "sub/file":
            (folder.dest / name).unlink()
        (folder.dest / "sub").rmdir()
        (folder.dest / "sub").symlink_to(private)
        (folder.dest / "link").symlink_to(private / "file")

    folder.before_fetch = change
    shown = await folder.shown()
    assert (shown.pop("usual"), shown.pop("binary")) == (LINES, "the old file is not text")
    assert set(shown.values()) == {"the file could not be read, or has just changed"}


async def test_a_failed_fetch_does_not_fail_the_check(folder):
    def fail():
        raise TargetError("the connection was lost")

    folder.write({"page": EDIT})
    folder.before_fetch = fail
    assert "could not be read" in (await folder.shown())["page"]


async def test_health_checks_and_copies_on_the_target_fetch_nothing(folder):
    folder.write({"page": EDIT})
    assert await folder.shown(src=None, remote_src=str(folder.src)) == {"page": None}
    folder.bench.change_context(pipeline=PipelineHooks(is_health_check=True))
    assert await folder.shown() == {"page": None}
    assert not folder.fetches

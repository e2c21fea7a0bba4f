"""The expensive tests of ``../test_many_folders.py``."""

import os
import shutil
import subprocess
from contextlib import suppress
from random import Random

import pytest

from preflight.errors import PreflightError
from preflight.transfers import posix_commit, small_files
from preflight.transfers.delta.bases import SMALL_BYTES
from preflight.transfers.posix import PosixFolders
from preflight.transfers.tree import STAGING_NAME
from tests.contract.preflight.modules.test_many_folders import dest as dest
from tests.contract.preflight.modules.test_many_folders import packages, set_source
from tests.contract.preflight.modules.test_many_folders import task as task
from tests.support.bare import REQUIRED_TOOLS, bare_path, needs_busybox
from tests.support.folders import describe_tree, read_tree, wide_tree, write_tree
from tests.support.stub_programs import first_on_path, write_program

TOOLS = ["find", "stat", "xargs", "tar", "dd", "sha256sum", "date", "df", "rmdir", "chgrp", "cp"]
needs_acl = pytest.mark.skipif(
    os.getuid() != 0 or not shutil.which("setfacl"), reason="needs root and acl"
)


@pytest.fixture(params=["gnu", pytest.param("busybox", marks=needs_busybox)])
def tools(request, tmp_path, monkeypatch):
    if request.param == "busybox":
        monkeypatch.setenv("PATH", bare_path(tmp_path / "bare", *TOOLS))


def watch_tools(folder, monkeypatch, then=":"):
    """Log the name of each tool that starts, and run ``then`` before the tool."""
    log = folder / "started"
    for tool in {*TOOLS, *REQUIRED_TOOLS.split(), "getfacl", "openssl"} - {"sh"}:
        if path := shutil.which(tool):
            script = f'echo {tool} >>{log}; {then}; exec {path} "$@"'
            write_program(folder / "watched" / tool, script)
    first_on_path(folder / "watched", monkeypatch)
    return log


@pytest.mark.parametrize("module", ["sync", "archive"])
async def test_processes_do_not_grow_with_the_folders(tools, bench, tmp_path, monkeypatch, module):
    log = watch_tools(tmp_path, monkeypatch)

    async def started(entries, dest):
        src = set_source(bench, entries)
        source = shutil.make_archive(src, "tar", src) if module == "archive" else str(src)
        log.write_text("")
        await bench.apply(module, src=source, dest=str(dest), delete=True)
        assert read_tree(dest) == read_tree(src)
        return log.read_text().split()

    counts = []
    for count in (10, 60):
        dest = tmp_path / f"dest{count}"
        first = await started(packages(count), dest)
        replacing = await started(packages(count, b"2"), dest)
        deleting = await started({}, dest)
        assert replacing.count("mv") == 2 * count  # no tool renames files into several folders
        counts.append([len(first), len(replacing) - 2 * count, len(deleting)])
    for few, many in zip(*counts, strict=True):
        assert 0 < many <= few + 5, counts


async def test_folder_with_more_files_than_a_group_is_split(tools, bench, dest, task, monkeypatch):
    monkeypatch.setattr(small_files, "_GROUP_FILES", 5)
    unusual = {"modules/p1/._a": b"1", "modules/p2/film": bytes(SMALL_BYTES), "modules/p3/e": None}
    src = set_source(bench, packages(20) | unusual | {f"modules/{'long/' * 60}x": b"1"})
    await bench.converge("sync", **task)
    assert read_tree(dest) == read_tree(src)


@needs_acl
@pytest.mark.parametrize(
    ("folder", "setup", "args"),
    [
        ("modules", "true", {"owner": 1207, "group": 1208, "mode": "0640"}),
        (".", "chgrp -R 1202 . && chmod g+s . modules", {}),
        ("modules", "chgrp 1202 . && chmod g+s .", {}),
        ("modules", "chmod g+s .", {}),
        ("modules", "setfacl -m d:u:1204:rw .", {}),
        ("modules", "setfacl -m d:o::- .", {}),
        (".", "setfacl -m d:g:1205:r .", {}),
        (".", "setfacl -m u:1206:rw index.html", {}),
    ],
)
async def test_permissions_are_those_of_a_commit_folder_by_folder(
    tools, bench, tmp_path, monkeypatch, folder, setup, args
):
    set_source(bench, packages(9) | {"modules/p1/empty": None})
    listings, env = [], {"PATH": os.defpath}
    for name in ("shared", "single"):
        dest = write_tree(tmp_path / name, {"modules": None, "index.html": b"old"})
        subprocess.run(setup, shell=True, cwd=dest / folder, env=env, check=True)
        await bench.apply("sync", src="src", dest=str(dest), **args)
        listing = subprocess.check_output(["getfacl", "-Rn", "."], cwd=dest, env=env, text=True)
        listings.append(sorted(listing.split("\n\n")))
        monkeypatch.setattr(posix_commit, "MANY_FOLDERS", 1000)
    assert listings[0] == listings[1]


def before_commit(monkeypatch, action):
    commit = PosixFolders.commit

    async def act_and_commit(self, dest, steps):
        action()
        await commit(self, dest, steps)

    monkeypatch.setattr(PosixFolders, "commit", act_and_commit)


async def test_keeps_what_a_program_writes_during_the_upload(bench, dest, task, monkeypatch):
    src = set_source(bench, packages(10))
    write_tree(dest, {f"old/{n}/file": b"" for n in range(20)})
    written = {"modules/log": b"new", "old/3/log": b"new"}
    before_commit(monkeypatch, lambda: write_tree(dest, written))
    await bench.apply("sync", **task)
    assert read_tree(dest) == read_tree(src) | written | {"old": None, "old/3": None}


@pytest.mark.parametrize("seed", range(8))
async def test_kill_at_a_random_moment_leaves_whole_files(tools, bench, dest, task, seed):
    random, names = Random(seed), ["a", "b", "-n", "it's $x", "lib"]
    src = set_source(bench, wide_tree(random, names, "kept") | wide_tree(random, names, "new"))
    new = read_tree(src)
    old = {name: data and b"old" for name, data in new.items() if name.startswith("kept")}
    write_tree(dest, old | wide_tree(random, names, "gone"))
    old = read_tree(dest)
    # The tools count down, and the last one kills the shell that has started it. After an exec,
    # the tool is that shell, and its parent is this test.
    fuse = bench.folder / "fuse"
    kill = f"{{ [ $PPID = {os.getpid()} ] || kill -9 $PPID; kill -9 $$; }}"
    then = f'read -r n <{fuse}; echo $((n - 1)) >{fuse}; [ "$n" != 0 ] || {kill}'
    with pytest.MonkeyPatch.context() as patches:
        for tool in ("mv", "rm", "rmdir", "mkdir", "chmod", "tar"):
            script = f'{then}; exec {shutil.which(tool)} "$@"'
            write_program(bench.folder / "fused" / tool, script)
        first_on_path(bench.folder / "fused", patches)
        for _ in range(4):
            fuse.write_text(f"{random.randrange(16)}\n")
            with suppress(PreflightError):
                await bench.apply("sync", **task)
            now = {n: data for n, data in read_tree(dest).items() if ".preflight-" not in n}
            assert now.items() <= old.items() | new.items()
            assert old.keys() & new.keys() <= now.keys()
            if not old.items() <= now.items():  # new files come before any other change
                assert new.keys() <= now.keys()
    await bench.apply("sync", **task)
    assert describe_tree(dest, 0o777) == describe_tree(src, 0o777)
    assert not (dest / STAGING_NAME).exists()

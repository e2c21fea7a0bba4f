"""The expensive tests of ``../test_git_sync.py``."""

import hashlib
import os
import shutil

import pytest

from preflight.errors import ModuleError
from preflight.events.warning_gate import WarningError
from tests.powershell.test_git_sync import DEFAULTS, SYNC, git
from tests.powershell.test_git_sync import pytestmark as pytestmark
from tests.support.folders import read_tree, write_tree
from tests.support.lfs import pointer_to


@pytest.mark.skipif(not shutil.which("git-lfs"), reason="needs git-lfs")
async def test_lfs_files_are_fetched_before_the_switch(bench, tmp_path):
    source, dest = tmp_path / "source", tmp_path / "show"
    git(tmp_path, "init", "-q", "-b", "main", source)
    for files in (
        {"film": b"old"},
        {"film": pointer_to(b"new"), ".gitattributes": b"film filter=lfs"},
    ):
        git(write_tree(source, files), "add", ".")
        git(source, "commit", "-qm", "film")
        if not dest.exists():
            git(tmp_path, "clone", "-q", source, dest)
    inputs = {**DEFAULTS, "REPO": source.as_uri(), "DEST": str(dest), "LFS": "true"}
    env = {f"SYNC_{name}": value for name, value in inputs.items()}
    env |= {"GIT_CONFIG_NOSYSTEM": "1", "HOME": str(tmp_path)}
    env |= {"PREFLIGHT_GUARDS": "lfs_pointer"}
    with pytest.raises(WarningError, match="set lfs: true"):
        await bench.apply("powershell", file=SYNC, args=["sync"], env=env | {"SYNC_LFS": ""})
    with pytest.raises(ModuleError):
        await bench.apply("powershell", file=SYNC, args=["sync"], env=env)
    assert (dest / "film").read_bytes() == b"old"
    oid = hashlib.sha256(b"new").hexdigest()
    write_tree(source, {f".git/lfs/objects/{oid[:2]}/{oid[2:4]}/{oid}": b"new"})
    await bench.apply("powershell", file=SYNC, args=["sync"], env=env)
    assert (dest / "film").read_bytes() == b"new"


async def test_clones_updates_cleans_and_switches_refs(bench, tmp_path):
    source, dest = tmp_path / "source", tmp_path / "new" / "it's here"

    def commit(text):
        (source / "a.txt").write_text(text)
        git(source, "add", ".")
        git(source, "commit", "-qm", text)
        return git(source, "rev-parse", "HEAD")

    async def sync(run=bench.converge, **inputs):
        inputs = {**DEFAULTS, "REPO": str(source), "DEST": str(dest), **inputs}
        env = {f"SYNC_{name}": value for name, value in inputs.items()}
        env |= {"GIT_ALLOW_PROTOCOL": "file", "GIT_LFS_SKIP_SMUDGE": "1"}
        return await run("powershell", file=SYNC, check_file=SYNC, args=["sync"], env=env)

    source.mkdir()
    git(source, "init", "-q", "-b", "main")
    first = commit("one")
    git(source, "tag", "-a", "v1", "-m", "v1")
    await sync()
    assert (dest / "a.txt").read_text() == "one"
    (source / "é b").write_text("theirs")
    (dest / "é b").write_text("ours")
    commit("added")
    await sync()
    assert (dest / ".git/preflight-discarded/1/é b").read_text() == "ours"
    (source / "é b").unlink()
    second = commit("two")
    await sync(REF="main")
    assert git(dest, "symbolic-ref", "--short", "HEAD") == "main"
    (dest / "a.txt").write_text("changed by hand")
    (dest / "stray").write_text("x")
    assert (await sync(bench.check)).message.endswith(f"discards {dest}/a.txt")
    await sync(CLEAN="true")
    assert (dest / ".git/preflight-discarded/2/a.txt").read_text() == "changed by hand"
    assert sorted(os.listdir(dest)) == [".git", "a.txt"]
    await sync(REF="v1")
    assert git(dest, "rev-parse", "HEAD") == first
    await sync(REF=second, BRANCH="kiosk")
    assert git(dest, "symbolic-ref", "--short", "HEAD") == "kiosk"
    moved = tmp_path / "moved"
    git(tmp_path, "clone", "-q", source, moved)
    await sync(REPO=str(moved))
    assert git(dest, "config", "remote.origin.url") == str(moved)
    await sync(REPO=str(moved), BRANCH="lobby")
    assert git(dest, "branch", "--show-current") == "lobby"
    await sync(REPO=str(moved), DETACH="true")
    assert git(dest, "branch", "--show-current") == ""
    await sync(REPO=str(moved), REF=first[:8])
    assert git(dest, "rev-parse", "HEAD") == first

    git(source, "-c", "protocol.file.allow=always", "submodule", "-q", "add", moved, "theme")
    (source / ".gitattributes").write_text("a.txt filter=lfs\n")
    commit(f"version https://git-lfs.github.com/spec/v1\noid sha256:{'0' * 64}\nsize 9\n")
    warnings = []
    bench.change_context(on_warning=lambda warning: warnings.append(str(warning)))
    await sync(SUBMODULES="", LFS="")
    assert ["set submodules: true" in warning for warning in warnings] == [True, False] * 2
    assert "set lfs: true" in warnings[1]
    await sync(SUBMODULES="true")
    assert (dest / "theme/a.txt").read_text() == "two"
    assert len(warnings) == 4


async def test_keeps_a_copy_of_the_local_edits_that_it_discards(bench, tmp_path):
    source, dest = tmp_path / "source", tmp_path / "it's here"

    def commit(name):
        write_tree(source, {name: b"theirs"})
        git(source, "add", ".")
        git(source, "commit", "-qm", name)

    git(tmp_path, "init", "-q", "-b", "main", source)
    commit("page")
    git(tmp_path, "clone", "-q", source, dest)
    commit("é b")
    edits = {"page": b"edited", "é b": b"untracked"}
    write_tree(dest, edits)
    inputs = {**DEFAULTS, "REPO": str(source), "DEST": str(dest)}
    env = {f"SYNC_{name}": value for name, value in inputs.items()}
    await bench.apply("powershell", file=SYNC, args=["sync"], env=env)
    assert [(dest / name).read_text() for name in edits] == ["theirs", "theirs"]
    assert read_tree(dest / ".git/preflight-discarded/1") == edits

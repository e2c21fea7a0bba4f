"""The script of the ``preflight/git-sync`` action, with real git."""

import shutil
import subprocess
from pathlib import Path

import pytest

from preflight.events.warning_gate import WarningError
from tests.support.folders import read_tree, write_tree
from tests.support.lfs import pointer_to
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")

SYNC = str(Path(__file__).parents[2] / "core/preflight/builtin_actions/git-sync/sync.ps1")
DEFAULTS = {
    **dict.fromkeys(("DETACH", "CLEAN", "IGNORED", "SUBMODULES", "LFS"), "false"),
    **dict.fromkeys(("FETCH", "PRUNE", "TAGS", "RESET", "PARENT", "URL", "SAFE", "STRICT"), "true"),
    **dict.fromkeys(("REF", "BRANCH", "USER", "PASSWORD", "KEY", "HOSTS"), ""),
    "REMOTE": "origin",
    "DEPTH": "0",
    "GIT": "git",
}


def git(repository, *args):
    identity = ["-c", "user.name=x", "-c", "user.email=x@example.org"]
    return subprocess.check_output(["git", *identity, *args], cwd=repository, text=True).strip()


@pytest.mark.full_except("local_changes_discarded")
@pytest.mark.parametrize("guard", ["lfs_pointer", "local_changes_discarded"])
async def test_refuses_before_it_switches(bench, tmp_path, guard):
    source, dest = tmp_path / "source", tmp_path / "show"
    git(tmp_path, "init", "-q", "-b", "main", source)
    for film in b"old", pointer_to(b"new"):
        write_tree(source, {"film": film})
        git(source, "add", "film")
        git(source, "commit", "-qm", "film")
        if not dest.exists():
            git(tmp_path, "clone", "-q", source, dest)
    if guard == "lfs_pointer":
        write_tree(source, {".gitattributes": b"film filter=lfs"})
        git(source, "add", ".gitattributes")
        git(source, "commit", "-qm", "attributes")
    else:
        write_tree(dest, {"film": b"edited", ".git/preflight-discarded": b"in the way"})
    before = (dest / "film").read_bytes()
    inputs = {**DEFAULTS, "REPO": str(source), "DEST": str(dest), "LFS": ""}
    env = {f"SYNC_{name}": value for name, value in inputs.items()}
    env |= {"PREFLIGHT_GUARDS": guard, "GIT_CONFIG_NOSYSTEM": "1", "HOME": str(tmp_path)}
    with pytest.raises(WarningError, match=guard):
        await bench.apply("powershell", file=SYNC, args=["sync"], env=env)
    assert (dest / "film").read_bytes() == before
    if guard == "lfs_pointer":
        first_clone = env | {"SYNC_DEST": str(tmp_path / "new")}
        with pytest.raises(WarningError, match=guard):
            await bench.apply("powershell", file=SYNC, args=["sync"], env=first_clone)
        assert read_tree(tmp_path / "new") == {}
    else:
        (store := dest / ".git/preflight-discarded").unlink()
        await bench.apply("powershell", file=SYNC, args=["sync"], env=env)
        assert [copy.read_bytes() for copy in store.glob("*/film")] == [b"edited"]
        shutil.rmtree(store)
        write_tree(dest, {"film": b"edited", ".git/preflight-discarded": b"in the way"})
    bench.change_context(ignored_warnings=[guard])
    await bench.apply("powershell", file=SYNC, args=["sync"], env=env)
    assert (dest / "film").read_bytes() == pointer_to(b"new")

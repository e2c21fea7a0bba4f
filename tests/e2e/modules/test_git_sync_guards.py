"""``linux-git-sync`` loses no local file, and never switches to a checkout of Git LFS pointers."""

import hashlib
import json
import os
import shutil
import subprocess

import pytest

from tests.support.command import environment, preflight
from tests.support.folders import write_tree
from tests.support.lfs import pointer_to
from tests.support.site import Site, sh
from tests.support.stub_programs import write_program

NEW_FILM = {"film": pointer_to(b"new"), ".gitattributes": b"film filter=lfs\n"}


class Checkout:
    """The folder ``dest``, which has been synced to a commit with the file ``film``."""

    def __init__(self, folder):
        self.folder, self.repo, self.dest = folder, folder / "repo", folder / "show"
        self.env = environment(folder, GIT_CONFIG_NOSYSTEM="1")
        self.env["PATH"] = f"{folder}/bin:{self.env['PATH']}"
        inputs = {"repo": str(self.repo), "dest": str(self.dest)}
        Site(folder).playbook({"uses": "preflight/linux-git-sync", "with": inputs})
        self.commit({"film": b"old"})
        self.apply()

    def commit(self, files):
        script = "git init -q && git add . && git -c user.name=a -c user.email=a@b commit -qm 1"
        subprocess.run(
            script, shell=True, cwd=write_tree(self.repo, files), env=self.env, check=True
        )

    def apply(self, *flags, code=0):
        outcome = preflight(self.folder, "apply", "site.yml", *flags, env=self.env)
        assert outcome.code == code, outcome
        return " ".join(outcome.out.split())

    @property
    def film(self):
        return (self.dest / "film").read_bytes()


@pytest.fixture
def checkout(tmp_path):
    return Checkout(tmp_path)


def test_edit_is_discarded_only_once_it_is_saved(checkout):
    store = checkout.dest / ".git/preflight-discarded"
    write_tree(checkout.dest, {"film": b"edited", ".git/preflight-discarded": b"in the way"})
    assert "cannot save the local changes to film" in checkout.apply(code=1)
    assert checkout.film == b"edited"

    store.unlink()
    write_tree(store, {"1/expired": b"", "2/recent": b""})
    os.utime(store / "1", (1, 1))
    assert f"copies are in {store}/3" in checkout.apply()
    assert (checkout.film, (store / "3/film").read_bytes()) == (b"old", b"edited")
    assert sorted(os.listdir(store)) == ["2", "3"]


def test_machine_without_git_lfs_keeps_its_commit(checkout):
    write_program(checkout.folder / "bin/git-lfs", "exit 1")
    checkout.commit({".gitattributes": b"*.mp4 filter=lfs\n"})
    checkout.apply()  # no file is in Git LFS yet
    checkout.commit(NEW_FILM)
    assert "install the package git-lfs" in checkout.apply(code=1)
    assert checkout.film == b"old"
    checkout.apply("--ignore-warning", "lfs_pointer")
    assert checkout.film == NEW_FILM["film"]

    site = Site(checkout.folder)
    site.playbook(sh("echo installs git-lfs"), *json.loads(site.read("site.yml"))["tasks"])
    assert preflight(site.folder, "check", "site.yml", env=checkout.env).code == 0


@pytest.mark.skipif(not shutil.which("git-lfs"), reason="needs git-lfs")
def test_lfs_files_are_fetched_before_the_switch(checkout):
    checkout.commit(NEW_FILM)
    write_program(checkout.folder / "bin/git-lfs", "exit 1")
    assert "install the package git-lfs" in checkout.apply(code=1)
    (checkout.folder / "bin/git-lfs").unlink()  # it has hidden the real one
    assert "cannot fetch the Git LFS files" in checkout.apply(code=1)
    assert checkout.film == b"old"
    oid = hashlib.sha256(b"new").hexdigest()
    write_tree(checkout.repo, {f".git/lfs/objects/{oid[:2]}/{oid[2:4]}/{oid}": b"new"})
    checkout.apply()
    assert checkout.film == b"new"

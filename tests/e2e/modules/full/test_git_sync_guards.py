"""The expensive tests of ``../test_git_sync_guards.py``."""

import hashlib
import json
import shutil

import pytest

from tests.e2e.modules.test_git_sync_guards import checkout as checkout
from tests.support.command import preflight
from tests.support.folders import write_tree
from tests.support.lfs import pointer_to
from tests.support.site import Site, sh
from tests.support.stub_programs import write_program

NEW_FILM = {"film": pointer_to(b"new"), ".gitattributes": b"film filter=lfs\n"}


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

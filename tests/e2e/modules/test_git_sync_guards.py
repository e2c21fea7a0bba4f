"""``linux-git-sync`` loses no local file, and never switches to a checkout of Git LFS pointers."""

import os
import subprocess

import pytest

from tests.support.command import environment, preflight
from tests.support.folders import write_tree
from tests.support.site import Site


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

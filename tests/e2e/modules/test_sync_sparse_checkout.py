"""A file of the commit that a checkout has left out is not a deletion."""

import subprocess

import pytest

from tests.support.folders import read_tree, write_tree
from tests.support.site import Site

CONTENT = {"pages/index.html": b"page", "videos/en/intro.mp4": b"video"}


def git(site, *args):
    identity = "-c", "user.name=a", "-c", "user.email=a@example.org"
    subprocess.run(["git", *identity, *args], cwd=site.folder, check=True, capture_output=True)


@pytest.mark.parametrize("is_bundle", [False, True])
def test_only_what_the_commit_lacks_is_deleted(tmp_path, is_bundle):
    dest = write_tree(tmp_path / "dest", CONTENT | {"theme/a.css": b"", "videos/old.mp4": b""})
    site = Site(write_tree(tmp_path / "project", {f"content/{n}": CONTENT[n] for n in CONTENT}))
    site.playbook({"sync": {"src": "content", "dest": str(dest), "delete": True}})
    git(site, "init", "-q")
    git(site, "add", "content")
    git(site, "update-index", "--add", "--cacheinfo", f"160000,{'1' * 40},content/theme")
    git(site, "commit", "-m", "Add the content, and a submodule")
    git(site, "sparse-checkout", "set", "content/pages")
    site.write("content/pages/index.html", "edited")
    if is_bundle:
        site.run("stage", "site.yml", "--bundle-output-dir", "out")
        (bundle,) = (site.folder / "out").glob("*.zip")
        report = site.run("apply", "--bundle", str(bundle), "-t", "here")
    else:
        report = site.apply()
    assert "delete leaves theme/a.css, videos/en/intro.mp4" in " ".join(report.split())
    files = {name: data for name, data in read_tree(dest).items() if data is not None}
    assert files == CONTENT | {"pages/index.html": b"edited", "theme/a.css": b""}

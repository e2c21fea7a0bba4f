"""Which links of a source arrive as links, and which as copies."""

import os

import pytest

from preflight import builtin_actions
from preflight.action_rules import FolderRules
from preflight.errors import ModuleError
from preflight.sources.digests import FolderSnapshot
from preflight.transfers.tree import Tree
from tests.support.folders import write_tree

FILES = {"lib/cli": b"cli", "lib/other": b"cli", "drafts/a": b"draft"}


def link(folder, links):
    for name, to in links.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).unlink(missing_ok=True)
        (folder / name).symlink_to(to)
    return folder


def links_in(folder):
    paths = (os.path.join(top, n) for top, dirs, files in os.walk(folder) for n in dirs + files)
    return {os.path.relpath(p, folder): os.readlink(p) for p in paths if os.path.islink(p)}


@pytest.fixture(autouse=True)
def notes(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))


@pytest.fixture
def src(tmp_path):
    return write_tree(tmp_path / "project/src", FILES)


@pytest.fixture
def dest(tmp_path):
    return tmp_path / "dest"


@pytest.fixture
def task(src, dest):
    return {"src": str(src), "dest": str(dest)}


@pytest.mark.parametrize("to", ["drafts", "..", "/usr"])
async def test_link_to_a_folder_that_is_not_copied_is_refused(bench, src, dest, task, to):
    link(src, {"folder": to})
    with pytest.raises(ModuleError, match="link to a folder that sync does not copy"):
        await bench.apply("sync", **task, exclude=["drafts/"])
    assert not dest.exists()


async def test_only_delete_removes_a_link_or_replaces_a_folder(bench, src, dest, task):
    write_tree(dest, {"now/data": b"1"})
    link(dest, {"old": "lib"})
    link(src, {"now": "lib"})
    with pytest.raises(ModuleError, match="is in the way"):
        await bench.apply("sync", **task)
    await bench.converge("sync", **task, delete=True)
    assert links_in(dest) == {"now": "lib"}
    assert (dest / "lib/cli").exists()


@pytest.mark.parametrize("place", ["without links", "media folder"])
async def test_some_folders_get_copies(bench, src, dest, task, place, monkeypatch):
    if place == "media folder":
        assert builtin_actions.folder_rules("/var/lib/preflight-kiosk/media").copies_links
        rules = FolderRules(copies_links=True)
        monkeypatch.setitem(builtin_actions._FOLDER_RULES, str(dest), rules)
    else:
        monkeypatch.setattr(Tree, "has_links", False)
    link(src, {"serve": "lib/cli"})
    await bench.converge("sync", **task, delete=True)
    assert not links_in(dest)
    assert (dest / "serve").read_bytes() == b"cli"
    link(src, {"now": "lib"})
    with pytest.raises(ModuleError, match=r"link.*/now|/now is a link"):
        await bench.check("sync", **task)


def test_status_can_tell_a_link_from_a_copy_and_from_another_link(src):
    digests = {FolderSnapshot(write_tree(src, {"serve": b"cli"})).digest}
    for to in "lib/cli", "lib/other":
        digests.add(FolderSnapshot(link(src, {"serve": to})).digest)
    assert len(digests) == 3

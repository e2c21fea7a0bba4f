"""The expensive tests of ``../test_sync_links.py``."""

import re
import shutil
import subprocess

from preflight.interfaces.transfers import Transfers
from preflight.sources.sync_memory import SyncMemory
from tests.contract.preflight.modules.test_sync_links import FILES, link, links_in
from tests.contract.preflight.modules.test_sync_links import dest as dest
from tests.contract.preflight.modules.test_sync_links import notes as notes
from tests.contract.preflight.modules.test_sync_links import src as src
from tests.contract.preflight.modules.test_sync_links import task as task
from tests.support.bare import bare_path, needs_busybox
from tests.support.folders import read_tree, write_tree
from tests.support.site import Site
from tests.support.stub_programs import first_on_path, write_program


async def test_link_always_leads_to_a_video(bench, src, dest, task, tmp_path, monkeypatch):
    """Each tool that changes the folder looks at the links before it starts and after it ends."""
    write_tree(dest, {"1.mp4": b"1", "was a file": b"1"})
    link(dest, {"now": "1.mp4", "was a link": "1.mp4"})
    write_tree(src, {"2.mp4": b"2", "was a link": b"2"})
    link(src, {"now": "2.mp4", "was a file": "2.mp4"})
    log = tmp_path / "log"
    look = f"cat {dest}/now '{dest}/was a file' '{dest}/was a link' >>{log} 2>&1"
    for tool in "rm", "mv", "ln":
        write_program(
            tmp_path / "bin" / tool, f'{look}; {shutil.which(tool)} "$@" || exit; {look} || :'
        )
    first_on_path(tmp_path / "bin", monkeypatch)
    await bench.converge("sync", **task, delete=True)
    assert re.fullmatch("111[12]*222", log.read_text())
    assert links_in(dest) == {"now": "2.mp4", "was a file": "2.mp4"}
    assert not (dest / "1.mp4").exists()


async def test_only_links_to_what_is_copied_stay_links(bench, src, dest, task):
    write_tree(src.parent, {"logo": b"logo"})
    kept = {".bin/-it's": "../lib/cli", "now": "lib", "via": "now/cli", "lib/top": "..", "l": "out"}
    copied = {"out": "../logo", "absolute": src / "lib/cli", "draft": "drafts/a", "x": "now/other"}
    link(src, kept | copied)
    await bench.converge("sync", **task, exclude=["drafts/", "/lib/other"], mode="0640")
    assert links_in(dest) == kept
    for name in *copied, "via", "l":
        assert (dest / name).read_bytes() == (src / name).read_bytes()


async def test_links_and_copies_replace_each_other_without_delete(bench, src, dest, task):
    write_tree(dest, FILES | {"serve": b"edited copy"})
    for to in "lib/cli", "lib/other":
        link(src, {"serve": to})
        await bench.converge("sync", **task, backup=True)
        assert links_in(dest) == {"serve": to}
    assert b"edited copy" in read_tree(dest.with_name("dest.saved")).values()
    (src / "serve").unlink()
    write_tree(src, {"serve": b"its own"})
    await bench.converge("sync", **task)
    assert not links_in(dest)
    assert read_tree(dest) == read_tree(src)


@needs_busybox
async def test_busybox_reads_the_links(bench, src, dest, task, monkeypatch):
    link(src, {"a": "lib/cli", "-b": "lib"})
    await bench.apply("sync", **task)
    tools = "find stat xargs sha256sum date df id readlink"
    monkeypatch.setenv("PATH", bare_path(bench.folder / "bin", *tools.split()))
    assert not (await bench.check("sync", **task)).needs_change


async def apply_from_clone(bench, folder, dest, ignore):
    write_tree(folder, {".gitignore": ignore})
    subprocess.run(["git", "init", "-q", "--template=", folder], check=True)
    bench.change_context(transfers=Transfers(memory=SyncMemory(folder)))
    await bench.apply("sync", src=f"{folder}/src", dest=str(dest), delete=True)


async def test_links_to_a_colleagues_kept_files_stay(bench, src, dest, tmp_path):
    links = {"lib/.bin/serve": "../../now/cli", "now": "lib"}
    link(src, links | {"old": "drafts/a"})
    await apply_from_clone(bench, src.parent, dest, b"lib/")
    fresh = write_tree(tmp_path / "fresh", {"src/main": b""})
    await apply_from_clone(bench, fresh, dest, b"lib/")
    assert links_in(dest) == links


async def test_stale_build_does_not_turn_a_link_back(bench, src, dest, tmp_path):
    await apply_from_clone(bench, link(src, {"page": "lib/cli"}).parent, dest, b"src/")
    newer = link(write_tree(tmp_path / "bob/src", FILES), {"page": "drafts/a"})
    await apply_from_clone(bench, newer.parent, dest, b"src/")
    await apply_from_clone(bench, src.parent, dest, b"src/")
    assert links_in(dest) == {"page": "drafts/a"}


def test_another_task_does_not_edit_the_original_through_a_link(src, dest):
    site = Site(link(src, {"config": "lib/cli"}).parent)
    own = {"file": {"dest": f"{dest}/config", "content": "its own"}}
    site.playbook({"sync": {"src": "src", "dest": str(dest)}}, own)
    site.apply()
    assert (dest / "lib/cli").read_bytes() == b"cli"
    site.run("check", "site.yml", "--exit-code")


async def test_kept_settings_are_not_a_link_to_their_defaults(bench, src, dest, task):
    link(src, {"settings": "lib/cli", "drafts/b": "a"})
    await bench.converge("sync", **task, keep=["settings", "drafts/"])
    assert links_in(dest) == {"drafts/b": "a"}


def test_review_binds_where_a_link_leads(src, dest):
    site = Site(link(src, {"serve": "lib/cli"}).parent)
    site.playbook({"sync": {"src": "src", "dest": str(dest)}})
    site.run("check", "site.yml", "--save", "review.json")
    link(src, {"serve": "lib/other"})
    site.run("apply", "--reviewed", "review.json", code=3)
    assert not dest.exists()
    link(src, {"serve": "lib/cli"})
    site.run("apply", "--reviewed", "review.json")
    assert links_in(dest) == {"serve": "lib/cli"}


def test_bundle_has_the_links_and_their_copies(src, dest):
    links = {".bin/serve": "../lib/cli", "now": "lib"}
    site = Site(link(src, links | {"draft": "drafts/a"}).parent)
    site.playbook(
        {"sync": {"src": "src", "dest": f"{dest}/all"}},
        {"sync": {"src": "src", "dest": f"{dest}/part", "exclude": ["drafts/"]}},
    )
    site.run("stage", "site.yml", "--bundle-output-dir", "out")
    (bundle,) = site.folder.glob("out/*.zip")
    site.run("apply", "--bundle", str(bundle), "-t", "here")
    assert links_in(dest / "all") == links | {"draft": "drafts/a"}
    assert links_in(dest / "part") == links
    assert (dest / "part/draft").read_bytes() == b"draft"

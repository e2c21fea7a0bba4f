"""``sync`` with reviews and bundles, through the command line."""

import json
import shutil
from zipfile import ZipFile

import pytest

from tests.support.command import preflight
from tests.support.folders import read_tree, write_tree


@pytest.fixture
def project(tmp_path):
    sync = {"src": "{{ item }}", "dest": f"{tmp_path}/out", "exclude": ["*.psd"], "delete": True}
    playbook = json.dumps({"tasks": [{"name": "Films", "sync": sync, "for_each": ["films"]}]})
    files = {"films/a": b"1", "films/b.psd": b"2", "films/void": None}
    return write_tree(tmp_path, {"preflight.yml": b"{}", "site.yml": playbook.encode(), **files})


def test_review_binds_content_and_every_deletion(project):
    out = write_tree(project / "out", {f"{n:03}": b"" for n in range(210)})
    assert preflight(project, "check", "site.yml", "--save", "review").code == 0
    apply = ("apply", "--reviewed", "review", "--checksum", "--bandwidth-limit", "8Mbit")
    (out / "209").rename(out / "unseen")
    assert "changed since the review" in preflight(project, *apply).out
    (out / "unseen").rename(out / "209")
    write_tree(project, {"films/a": b"X"})
    assert "changed since the review" in preflight(project, *apply).out
    assert len(read_tree(out)) == 210
    write_tree(project, {"films/a": b"1"})
    assert preflight(project, *apply).code == 0
    assert read_tree(out) == {"a": b"1", "void": None}


def test_review_that_could_not_check_the_folder_approves_only_the_deletions_it_lists(project):
    out = write_tree(project / "out", {"mine": b"1"})
    fetch = {"sync": {"src": "films", "dest": f"{project}/cache", "exclude": ["*.psd"]}}
    mirror = {"sync": {"remote_src": f"{project}/cache", "dest": str(out), "delete": True}}
    (project / "site.yml").write_text(json.dumps({"tasks": [fetch, mirror]}))
    shown = preflight(project, "check", "site.yml", "--save", "review").out
    assert f"may delete\n    -{out}/mine" in shown
    write_tree(out, {"unseen": b"2"})
    assert preflight(project, "apply", "--reviewed", "review").code == 3
    assert read_tree(out).keys() == {"mine", "unseen"}
    (out / "unseen").unlink()
    assert preflight(project, "apply", "--reviewed", "review").code == 0
    assert read_tree(out).keys() == {"a", "void"}


def test_bundle_carries_the_folder_without_excluded_files(project):
    staged = preflight(project, "stage", "site.yml")
    assert staged.code == 0, staged
    (bundle,) = project.rglob("*.zip")
    with ZipFile(bundle) as archive:
        assert not [name for name in archive.namelist() if name.endswith(".psd")]
    shutil.rmtree(project / "films")
    applied = preflight(project, "apply", "--bundle", str(bundle))
    assert applied.code == 0, applied
    assert read_tree(project / "out") == {"a": b"1", "void": None}

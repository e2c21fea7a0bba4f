"""The expensive tests of ``../test_sync.py``."""

import json

import pytest

from tests.e2e.modules.test_sync import project as project
from tests.support.become_fixtures import BecomeSandbox, become_skip_reason
from tests.support.command import preflight
from tests.support.folders import read_tree, write_tree


@pytest.mark.skipif(bool(become_skip_reason()), reason="needs sudo")
def test_become_on_the_local_machine(tmp_path):
    sandbox, out = BecomeSandbox(tmp_path, "free"), tmp_path / "out"
    write_tree(sandbox.folder, {"preflight.yml": b"{}", "films/a": b"1", "films/b": b"2"})
    sandbox.write(f"tasks: [{{name: Films, become: true, sync: {{src: films, dest: {out}}}}}]")
    outcome = sandbox.run("apply", "site.yml", "-t", "localhost")
    assert outcome.code == 0, outcome
    assert read_tree(out) == {"a": b"1", "b": b"2"}
    assert (out / "a").stat().st_uid == 0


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

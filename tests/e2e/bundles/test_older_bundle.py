"""Without Git, the times of their files tell an older bundle from a newer one."""

import json
import os
import time

import pytest

from tests.support.site import Site

PAST = 1_600_000_000


class Museum(Site):
    """A project whose files all have the time ``PAST`` after each ``stage``."""

    def define(self, word, project="museum"):
        hosts = [{"name": "here", "transport": "local"}]
        inventory = {"hosts": hosts, "vars": {"word": word}}
        self.write("preflight.yml", json.dumps({"project": project, "inventory": inventory}))

    def age(self):
        for path in self.folder.rglob("*"):
            os.utime(path, (PAST, PAST))

    def stage(self, name, *flags):
        self.run("stage", "site.yml", "--bundle-output-dir", name, *flags)

    def install(self, name, *flags, code=0):
        return self.run("apply", "--bundle", name, "-t", "here", *flags, code=code)


@pytest.fixture
def site(tmp_path):
    site = Museum(tmp_path)
    site.define("old")
    for name in ("old", "new"):
        site.write(f"{name}.txt", name)
    site.playbook({"file": {"src": "{{ word }}.txt", "dest": f"{tmp_path}/page"}})
    site.age()
    site.stage("first")
    return site


@pytest.mark.parametrize("edited", ["source", "inventory", "playbook"])
def test_an_older_bundle_replaces_a_newer_one_only_on_purpose(site, edited):
    if edited == "source":
        site.write("old.txt", "new")
    elif edited == "inventory":
        site.define("new")
    else:
        site.write("site.yml", site.read("site.yml").replace("{{ word }}", "new"))
    site.stage("second")
    site.install("first")
    site.install("second")
    assert "--ignore-warning newer_commit" in site.install("first", code=1)
    assert site.read("page") == "new"
    site.install("first", "--ignore-warning", "newer_commit")
    assert site.read("page") == "old"


def test_an_old_file_returns_once_the_playbook_is_saved_again(site):
    site.write("old.txt", "new")
    site.stage("second")
    site.install("second")
    site.write("old.txt", "restored")
    site.age()
    site.stage("third")
    assert "save the playbook again" in site.install("third", code=1)
    (site.folder / "site.yml").touch()
    site.stage("third")
    site.install("third")
    assert site.read("page") == "restored"


def test_a_file_from_the_future_holds_no_later_bundle_back(site):
    site.write("old.txt", "new")
    os.utime(site.folder / "old.txt", (time.time() + 86400,) * 2)
    site.stage("second")
    site.install("second")
    site.write("old.txt", "newest")
    site.stage("third")
    site.install("third")
    assert site.read("page") == "newest"


@pytest.mark.parametrize("differs", ["flags", "project"])
def test_bundles_that_differ_in_more_than_their_files_are_not_compared(site, differs):
    site.write("new.txt", "new")
    if differs == "project":
        site.define("new", project="shop")
    site.stage("second", *(["-e", "word=new"] if differs == "flags" else []))
    site.install("second")
    assert site.read("page") == "new"
    site.install("first")
    assert site.read("page") == "old"

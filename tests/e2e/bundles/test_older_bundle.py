"""Without Git, the times of their staging tell an older bundle from a newer one."""

import json
import os

import pytest

from tests.support.command import environment, preflight
from tests.support.site import Site

PAST = 1_600_000_000


class Museum(Site):
    """A project without Git."""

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
    long_ago = environment(site.folder, SOURCE_DATE_EPOCH=str(PAST))
    staged = preflight(
        site.folder, "stage", "site.yml", "--bundle-output-dir", "first", env=long_ago
    )
    assert staged.code == 0, staged
    return site


def test_a_new_bundle_applies_although_its_files_are_older(site):
    site.write("old.txt", "new")
    site.stage("second")
    site.install("second")
    site.write("old.txt", "restored")
    site.age()
    site.stage("third")
    site.install("third")
    assert site.read("page") == "restored"

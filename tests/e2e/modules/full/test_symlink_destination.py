"""The expensive tests of ``../test_symlink_destination.py``."""

import json
import os

import pytest

from tests.e2e.modules.test_symlink_destination import link
from tests.e2e.modules.test_symlink_destination import site as site

NOT_FOUND = "which cannot be found"


@pytest.mark.parametrize("command", ["check", "apply"])
def test_working_link_is_not_replaced_by_one_that_leads_nowhere(site, tmp_path, command):
    unrelated = {"file": {"dest": f"{tmp_path}/out/releases/2.0/note", "content": "a"}}
    site.playbook(link(site, "release/2.0"), unrelated)
    assert "[broken_link]" in site.run(command, "site.yml", code=1)
    assert os.readlink(tmp_path / "out/current") == "releases/2.0"


@pytest.mark.parametrize("creator", ["directory", "shell", "item"])
def test_destination_that_may_come_later_is_only_a_warning(site, tmp_path, creator):
    new = f"{tmp_path}/out/next"
    items = [{"path": "current", "to": "next"}, {"path": "next", "to": "releases"}]
    tasks = {
        "directory": [link(site, "next"), {"directory": {"path": f"{new}/bin"}}],
        "shell": [link(site, "next"), {"shell": {"script": f"mkdir {new}"}}],
        "item": [link(site, "{{ item.to }}", "{{ item.path }}") | {"for_each": items}],
    }
    site.playbook(*tasks[creator])
    assert "[broken_link]" in site.apply()
    assert (tmp_path / "out/current").resolve(strict=True) == (tmp_path / "out/next").resolve()


def test_link_that_was_not_working_is_reported_and_does_not_fail(site, tmp_path):
    (tmp_path / "out/releases/2.0").rmdir()
    site.playbook(link(site, "releases/2.1"), link(site, "../releases/2.2", "new/next"))
    assert f"+a link to releases/2.1, {NOT_FOUND} yet\n" in site.run("check", "site.yml")
    output = site.apply()
    assert f"+a link to releases/2.1, {NOT_FOUND}\n" in output
    assert f"a link to ../releases/2.2, {NOT_FOUND}\n" in output
    assert "warning" not in output
    assert os.readlink(tmp_path / "out/current") == "releases/2.1"


def test_destination_that_exists_or_that_an_earlier_change_creates_is_not_reported(site, tmp_path):
    page = {"file": {"dest": f"{tmp_path}/out/releases/2.1/index.html", "content": "new"}}
    links = link(site, "../releases/2.0", "new/old"), link(site, "/dev/null", "log")
    site.playbook(*links)
    assert NOT_FOUND not in site.run("check", "site.yml")
    site.playbook(page, link(site, "releases/2.1"), *links)
    assert "broken_link" not in site.run("check", "site.yml")
    assert NOT_FOUND not in site.apply("-v")


def test_destination_that_an_earlier_item_links_is_not_reported_by_an_apply(site):
    items = [{"path": "a", "to": "releases"}, {"path": "b", "to": "a"}, {"path": "c", "to": "x"}]
    site.playbook(link(site, "{{ item.to }}", "{{ item.path }}") | {"for_each": items})
    reported = [line for line in site.apply().splitlines() if NOT_FOUND in line]
    assert reported
    assert all("to x," in line for line in reported)


def test_fingerprint_does_not_depend_on_the_destination(site, tmp_path):
    def check():
        events = map(json.loads, site.run("check", "site.yml", "--output", "json").splitlines())
        (task,) = (event for event in events if event["type"] == "task_finished")
        return NOT_FOUND in task["changes"][0]["after"], task["difference"]

    site.playbook(link(site, "releases/2.1", "next"))
    is_reported, fingerprint = check()
    assert is_reported
    assert fingerprint
    (tmp_path / "out/releases/2.1").mkdir()
    assert check() == (False, fingerprint)

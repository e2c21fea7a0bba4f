"""A review hashes the messages and diffs of checks, so rewording one would invalidate it."""

import json
import tarfile

import pytest

from tests.support.releases import Release
from tests.support.site import Site, sh

TASKS = {
    "Folder": {"directory": {"path": "out/new", "mode": "0750"}},
    "New file": {"file": {"dest": "out/new/page.html", "content": "Welcome\n"}},
    "Edited file": {"file": {"dest": "out/player.ini", "src": "player.ini", "mode": "0600"}},
    "Removed file": {"file": {"dest": "out/old.txt", "ensure": "absent"}},
    "Line": {"file_line": {"path": "out/hosts", "line": "192.0.2.10 videos"}},
    "Link": {"symlink": {"path": "out/current", "to": "new"}},
    "Videos": {"sync": {"src": "videos", "dest": "{{ vars.videos }}", "delete": True}},
    "Archive": {"archive": {"src": "site.tar", "dest": "out/site"}},
    "Look": {"stat": {"path": "out/new"}, "register": "found"},
    "Require": {"assert": {"that": ["found.exists"]}},
    "Waiting line": {"file_line": {"path": "out/site/player.ini", "line": "loop=yes"}},
    "Script": sh("touch out/installed", creates="out/installed"),
    "Handler": sh("touch out/restarted") | {"on_change": ["Edited file"]},
}


@pytest.fixture(scope="module")
def release(tmp_path_factory):
    return Release("0.15.0", tmp_path_factory.mktemp("release"))


@pytest.fixture
def site(tmp_path, release):
    """A project with a review that the real release 0.15.0 has saved."""
    site = Site(tmp_path)
    for name in ("out/player.ini", "out/old.txt", "out/hosts", "out/videos/old.mp4"):
        site.write(name, "old\n")
    site.write("videos/new.mp4", "new\n")
    with tarfile.open(tmp_path / "site.tar", "w") as archive:
        archive.add(site.write("player.ini", "volume=40\n"), "player.ini")
    tasks = [{"name": name, **task} for name, task in TASKS.items()]
    site.playbook(*tasks, vars={"videos": str(tmp_path / "out/videos")})
    saved = release.preflight(tmp_path, "check", "site.yml", "--save", "review.json")
    assert saved.code == 0, saved
    return site


def results(output):
    events = [json.loads(line) for line in output.splitlines() if line.startswith("{")]
    return {event["name"]: event for event in events if event["type"] == "task_finished"}


def test_review_still_applies(site):
    finished = results(site.run("apply", "--reviewed", "review.json", "--output", "json"))
    changed = {name for name, event in finished.items() if event["status"] == "changed"}
    assert changed == set(TASKS) - {"Look", "Require"}


def test_review_still_refuses_a_change_that_it_did_not_show(site):
    site.write("out/player.ini", "edited on the machine\n")
    output = site.run("apply", "--reviewed", "review.json", code=3)
    assert "out/player.ini changed since the review" in output
    assert site.read("out/player.ini") == "edited on the machine\n"

"""The expensive tests of ``../test_bracketed_names.py``."""

from tests.e2e.modules.test_bracketed_names import NAMES
from tests.support.site import Site


def replacing_folders(tmp_path):
    """Return a site that removes each folder, and with it an obstacle to the next task."""
    site, tasks = Site(tmp_path), []
    for number, name in enumerate(NAMES):
        folder = site.write(f"{number}/{name}/list/entry", "old").parents[1]
        tasks += [
            {"name": f"Clear {number}", "directory": {"path": str(folder), "ensure": "absent"}},
            {"name": f"List {number}", "file": {"dest": f"{folder}/list", "content": "new"}},
        ]
    site.playbook(*tasks)
    return site


def lists(site):
    return {site.read(f"{number}/{name}/list") for number, name in enumerate(NAMES)}


def test_check_waits_for_the_removal_and_its_review_applies(tmp_path):
    site = replacing_folders(tmp_path)
    report = site.run("check", "site.yml", "--save", "review.json")
    assert report.count("waits for earlier changes") == len(NAMES)
    site.run("apply", "--reviewed", "review.json")
    assert lists(site) == {"new"}


def test_rollout_replaces_the_folder(tmp_path):
    site = replacing_folders(tmp_path)
    report = site.apply("--waves", "1", "--soak", "0")
    assert report.count("a directory, with everything in it") == len(NAMES)
    assert lists(site) == {"new"}

"""The expensive tests of ``../test_bracketed_names.py``."""

from tests.e2e.modules.test_bracketed_names import NAMES, lists, replacing_folders


def test_check_waits_for_the_removal_and_its_review_applies(tmp_path):
    site = replacing_folders(tmp_path)
    report = site.run("check", "site.yml", "--save", "review.json")
    assert report.count("waits for earlier changes") == len(NAMES)
    site.run("apply", "--reviewed", "review.json")
    assert lists(site) == {"new"}

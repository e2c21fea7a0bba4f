"""The expensive tests of ``../test_review_folders.py``."""

from tests.e2e.reviews.test_review_folders import site as site


def test_unchanged_playbook_applies(site):
    site.run("apply", "--reviewed", "seen.json")
    assert site.read("out/bin/run") == "new"

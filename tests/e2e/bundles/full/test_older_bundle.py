"""The expensive tests of ``../test_older_bundle.py``."""

import pytest

from tests.e2e.bundles.test_older_bundle import site as site


def test_an_older_bundle_replaces_a_newer_one_only_on_purpose(site):
    site.define("new")
    site.stage("second")
    site.install("first")
    site.install("second")
    assert "--ignore-warning newer_commit" in site.install("first", code=1)
    assert site.read("page") == "new"
    site.install("first", "--ignore-warning", "newer_commit")
    assert site.read("page") == "old"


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

"""The expensive tests of ``../test_review_of_0_18.py``."""

import pytest

from tests.e2e.stored.test_review_of_0_18 import pytestmark as pytestmark
from tests.e2e.stored.test_review_of_0_18 import release as release
from tests.e2e.stored.test_review_of_0_18 import site as site
from tests.support.folders import read_tree


@pytest.mark.parametrize(
    ("name", "old"),
    [("edited", "volume=40"), ("replaced", "width=1280"), ("large", "192.0.2.1 host-3000")],
)
def test_review_still_refuses_a_change_that_it_did_not_show(site, name, old):
    assert f"out/{name} changed since the review" in refusal_after_edit(site, name, old)


@pytest.mark.parametrize("release", ["0.19.0"], indirect=True)
def test_review_still_refuses_a_key_whose_value_it_did_not_show(site):
    output = refusal_after_edit(site, "keys.json", '"volume": 40')
    assert "out/keys.json (key volume) changed since the review" in output


def refusal_after_edit(site, name, old):
    """Edit a file, assert that the reviewed apply leaves the file alone, and return the output."""
    site.edit(f"out/{name}", old, old.replace("0", "9", 1))
    edited = read_tree(site.folder / "out")[name]
    output = site.run("apply", "--reviewed", "review.json", code=3)
    assert read_tree(site.folder / "out")[name] == edited
    return output

"""Validation covers the items of a loop after the first."""

import pytest

from tests.support.site import Site


def loop(*items, **keys):
    return {"for_each": items, "file": {"dest": "{{ item }}", "content": "x"}, **keys}


@pytest.mark.parametrize(
    ("bad", "message"), [("/srv/", "names a folder"), ("C:\\a", "Windows path")]
)
def test_the_first_bad_item_is_reported(tmp_path, bad, message):
    site = Site(tmp_path)
    site.playbook(loop("/srv/a", bad, bad))
    output = site.run("validate", "site.yml", code=2)
    assert "item 2: " in output
    assert output.count(message) == 1


def test_an_item_that_may_not_run_or_may_fail_is_accepted(tmp_path):
    site, items = Site(tmp_path), ("/srv/a", "/srv/", "C:\\a")
    site.playbook(
        loop(*items, when="index == 0"),
        loop(*items, when="facts.hostname == item"),
        loop(*items, ignore_errors=True),
    )
    site.run("validate", "site.yml")

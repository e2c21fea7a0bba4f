"""Validation covers the items of a loop after the first."""

from tests.support.site import Site


def loop(*items, **keys):
    return {"for_each": items, "file": {"dest": "{{ item }}", "content": "x"}, **keys}


def test_an_item_that_may_not_run_or_may_fail_is_accepted(tmp_path):
    site, items = Site(tmp_path), ("/srv/a", "/srv/", "C:\\a")
    site.playbook(
        loop(*items, when="index == 0"),
        loop(*items, when="facts.hostname == item"),
        loop(*items, ignore_errors=True),
    )
    site.run("validate", "site.yml")

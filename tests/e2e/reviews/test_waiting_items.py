"""A dry run of a loop in which one item would change, and another waits for that change."""

import pytest

from tests.support.site import Site

WAITS = "some items cannot be checked until earlier changes are applied"


@pytest.fixture
def site(tmp_path):
    site = Site(tmp_path)
    path = str(site.write("hosts", "a\n"))
    params = {"path": path, "line": "{{ item[1] }}", "after": "{{ item[0] }}"}
    site.playbook({"name": "Hosts", "for_each": [["a", "b"], ["b", "c"]], "file_line": params})
    return site


def test_markdown_report_mentions_the_item(site):
    assert WAITS in site.run("check", "site.yml", "--output", "markdown")

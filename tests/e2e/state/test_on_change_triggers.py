"""A due ``on_change`` task is never forgotten, and never runs twice without cause."""

import pytest

from tests.support.site import Site, sh

RESTART = {"name": "restart", "on_change": ["conf"], "tags": ["late"], **sh("printf r >>log")}


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path)


def loop_over_changed(site, names, *between):
    conf = {"name": "conf", "register": "conf", "for_each": list(names), "tags": ["early"]}
    changed = "{{ conf.results | selectattr('changed') | map(attribute='item') | list }}"
    site.playbook(
        {**conf, "file": {"dest": "{{ item }}", "content": "new"}},
        *between,
        {**RESTART, "for_each": changed, **sh("printf {{ item }} >>log")},
    )


def test_due_handler_fails_if_the_loop_that_it_reads_is_skipped(site):
    loop_over_changed(site, "ab")
    site.apply("--skip-tags", "late")
    assert "apply both tasks" in site.apply("--skip-tags", "early", code=1)
    loop_over_changed(site, "a")
    assert "is pending from an earlier run" in site.apply()
    assert site.read("log") == "a"

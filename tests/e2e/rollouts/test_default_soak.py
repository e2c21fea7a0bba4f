"""The soak that a rollout gets unless it says otherwise."""

import pytest

from tests.support.site import Site, sh

WRITE = {"file": {"dest": "{{ target.name }}", "content": "new"}}
PLAYS = sh("test ! -e crashed")


@pytest.fixture
def site(tmp_path):
    site = Site(tmp_path)
    site.targets("a", "b")
    return site


def test_an_emergency_notice_does_not_soak(site):
    site.playbook(WRITE, health=[PLAYS], rollout={"waves": [1, "rest"]})
    assert "soaks" not in site.apply("--waves", "rest", "--soak", "0")
    assert site.read("b") == "new"

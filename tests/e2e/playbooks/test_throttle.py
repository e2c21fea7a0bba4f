"""``throttle`` limits how many targets run a task at once."""

import pytest

from tests.support.site import Site, sh

pytestmark = pytest.mark.parametrize("processes", ["1", "2"])


@pytest.fixture
def site(tmp_path):
    site = Site(tmp_path)
    site.targets("a", "b", "c")
    return site


def test_fail_fast_cancels_the_waiting_targets(site, processes):
    site.playbook({**sh("printf x >>log; false"), "throttle": 1, "barrier": True})
    site.apply("--processes", processes, "--fail-fast", code=1)
    assert site.read("log") == "x"

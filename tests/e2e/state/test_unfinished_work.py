"""A later run never reports success for work that an earlier run left unfinished."""

import pytest

from tests.support.site import Site


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path)


def test_retry_of_a_refused_plan_is_refused_again(site):
    site.write("preflight.yml", "{}")
    site.playbook({"windows_feature": {"name": "TelnetClient"}})
    site.apply(code=3)
    site.run("retry", code=3)

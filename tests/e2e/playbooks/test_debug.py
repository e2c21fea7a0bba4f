"""``--debug`` explains a run on stderr and never reveals a secret."""

import pytest

from tests.support.command import preflight
from tests.support.site import Site


@pytest.fixture
def site(tmp_path):
    site = Site(tmp_path)
    script = 'printf %s "$1" | base64; echo "$1" >&2; exit 1'
    site.playbook(
        {"name": "leak", "shell": {"cmd": "sh", "args": ["-c", script, "-", "{{ pin }}"]}}
    )
    return site


def test_configuration_error_logs_its_origin_but_not_the_file(site):
    site.write("preflight.yml", "inventory: {hosts: [{password: hunter2, name: [}]}")
    outcome = preflight(site.folder, "inventory", "list", "--debug")
    assert outcome.code == 2
    assert "raised at:" in outcome.err
    assert "hunter2" not in outcome.err

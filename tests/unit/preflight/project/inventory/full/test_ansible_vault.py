"""The expensive tests of ``../ci/test_ansible_vault.py``."""

import pytest

from preflight.engine.validation import all_errors, all_warnings
from tests.unit.preflight.project.inventory.ci.test_ansible_vault import (
    DEFAULTS,
    HOST,
    OURS,
    PASSWORD,
    READS,
    SECRET,
    VARS,
    WHOLE_FILE,
    render,
)
from tests.unit.preflight.project.inventory.ci.test_ansible_vault import site as site


@pytest.mark.parametrize("place", [HOST, DEFAULTS, VARS])
def test_one_warning_whose_advice_is_safe_for_ansible(site, place):
    (warning,) = all_warnings(site({place: PASSWORD}, reads=READS))
    assert (warning.name, warning.line) == ("ansible_vault", 1)
    assert warning.file.endswith(place)
    assert "secret:NAME in a file that Ansible does not read" in warning.message
    assert ("move it to defaults/" in warning.message) == (place == VARS)


@pytest.mark.parametrize(
    ("files", "variables"),
    [
        ({HOST: PASSWORD}, f"password: '{SECRET}'"),
        ({DEFAULTS: PASSWORD}, f"password: '{SECRET}'"),
        ({HOST: PASSWORD, OURS: f"password: '{SECRET}'"}, ""),
        ({HOST: f"ansible_{PASSWORD}", OURS: "ansible_password: ''"}, f"password: '{SECRET}'"),
        (
            {
                HOST: PASSWORD,
                "preflight.yml": "inventory: {hosts: [{name: pi, transport: local}], vars_dir: .}",
            },
            f"password: '{SECRET}'",
        ),
    ],
)
def test_no_warning_once_it_is_overridden(site, files, variables):
    ready = site(files, variables, reads="{{ password }}")
    assert [*all_errors(ready), *all_warnings(ready)] == []
    assert render(ready, "{{ password }}") == "new"


@pytest.mark.parametrize(
    ("variables", "reads", "is_reported"),
    [
        ("", "plain text", False),
        ("port: 1", "{{ port }}", False),
        ("web: {port: 1}", "{{ web.port }}", True),  # the file may add keys to a map
        ("port: '{{ other | default(1) }}'", "{{ port }}", True),
    ],
)
def test_an_encrypted_file_counts_only_if_a_task_could_read_it(site, variables, reads, is_reported):
    warnings = all_warnings(site({HOST: WHOLE_FILE}, variables, reads))
    assert [warning.name for warning in warnings] == ["ansible_vault"] * is_reported

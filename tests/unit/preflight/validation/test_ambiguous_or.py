"""An ``or`` gets a warning only if its values allow two readings."""

import pytest

from preflight.engine.preparation import prepare
from preflight.request import Request
from tests.support.command import preflight


@pytest.mark.parametrize(
    ("expression", "warnings"),
    [("a or 'yes'", 0), ("a or b", 1), ("a or c", 1), ("a or 'en'", 0), ("c or 'yes'", 0)],
)
def test_warning(tmp_path, expression, warnings):
    (tmp_path / "preflight.yml").touch()
    playbook = tmp_path / "site.yml"
    playbook.write_text(
        'vars: {a: no, b: on, c: yes}\ntasks: [{debug: {msg: "{{ ' + expression + ' }}"}}]'
    )
    assert len(prepare(Request(playbook=playbook)).warnings()) == warnings


def test_assert_takes_it_as_a_condition(tmp_path):
    (tmp_path / "preflight.yml").touch()
    (tmp_path / "site.yml").write_text("vars: {a: off, b: on}\ntasks: [{assert: {that: a or b}}]")
    assert preflight(tmp_path, "check", "site.yml").code == 0

"""The expensive tests of ``../test_password_variables.py``."""

import pytest

from tests.e2e.plugins.test_password_variables import OLD, SCHEMA, gate, giving, saving
from tests.e2e.plugins.test_password_variables import folder as folder
from tests.support.command import preflight
from tests.support.probe_plugin import run, write


@pytest.mark.parametrize(
    ("first", "second", "value", "result"),
    [
        ("-e", "--secret-var", "a{{ 'b' }}", "a{{ 'b' }}"),
        ("--secret-var", "-e", "a{{ 'b' }}", "ab"),
        ("--secret-var", "-e", "@home", "@home"),
    ],
)
def test_each_flag_reads_its_value_as_usual(folder, tmp_path, first, second, value, result):
    write(folder, gate(folder), saving(folder), declarations=SCHEMA)
    run(folder, "apply", *giving(folder, first, OLD))
    (tmp_path / "go").touch()
    assert preflight(folder, "retry", *giving(folder, second, value), alone=True).code == 0
    assert (tmp_path / "page").read_text() == result

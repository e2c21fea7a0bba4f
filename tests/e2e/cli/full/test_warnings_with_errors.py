"""The expensive tests of ``../test_warnings_with_errors.py``."""

from tests.e2e.cli.test_warnings_with_errors import _group_vars
from tests.support.command import preflight


def test_new_project_reads_group_vars_and_sets_no_levels(tmp_path):
    preflight(tmp_path, "init")
    _group_vars(tmp_path)
    assert preflight(tmp_path, "validate", "--strict", "site.yml").code == 0
    assert "warnings:" not in (tmp_path / "preflight.yml").read_text()

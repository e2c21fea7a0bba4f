"""The expensive tests of ``../test_plugin_name_conflicts.py``."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.e2e.plugins.test_plugin_name_conflicts import write_marker_plugin
from tests.support.command import preflight


@pytest.mark.parametrize("name", ["download", "file_line", "package"])
def test_plugin_overrides_a_newer_builtin(tmp_path: Path, name: str) -> None:
    write_marker_plugin(tmp_path, name)
    assert preflight(tmp_path, "plugin", "list", "--plugin-dir-only").code == 0
    assert preflight(tmp_path, "validate", "p.yml").code == 0
    completed = preflight(tmp_path, "apply", "p.yml")
    assert completed.code == 0, completed
    assert (tmp_path / "made").read_text() == "new"

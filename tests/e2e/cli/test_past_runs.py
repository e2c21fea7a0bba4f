"""Listing past runs, and selecting one by name or by default."""

from __future__ import annotations

import json
from pathlib import Path

from tests.support.command import preflight


def test_error_during_shutdown_leaves_a_complete_record(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").touch()
    (tmp_path / "p.yml").write_text("tasks: [{shell: {cmd: 'true'}}]\n", encoding="utf-8")
    result = preflight(tmp_path, "apply", "p.yml", "--trace-wire", "/dev/full")
    assert result.code == 0, result
    assert "the wire trace /dev/full is incomplete" in result.out
    (listed,) = json.loads(preflight(tmp_path, "runs", "--output", "json").out)
    assert listed["status"] == "ok"

"""The expensive tests of ``../test_plugin_info.py``."""

from __future__ import annotations

import json
from pathlib import Path

from tests.e2e.plugins.test_plugin_info import project as project
from tests.support.command import preflight


def test_validate_lists_every_violation_with_its_pointer(project: Path) -> None:
    params = {"seconds": 4000, "mode": "rude", "more": 1}
    tasks = [
        {"name": "Wrong", "module": "slow_probe", "params": params},
        {"name": "Open", "module": "slow_probe", "params": {"seconds": "{{ vars.x }}"}},
        {"name": "Bare", "module": "marker_file"},
    ]
    (project / "site.yml").write_text(json.dumps({"vars": {"x": 1}, "tasks": tasks}))
    unknown = preflight(project, "validate", "site.yml")  # as in a CI job on a new machine
    assert (unknown.code, len(unknown.err.splitlines())) == (0, 2)
    assert "the params of slow_probe were not validated" in unknown.err
    assert preflight(project, "plugin", "list").code == 0  # so that the schemas are known
    for command in ("validate", "plan"):
        completed = preflight(project, command, "site.yml")
        assert (completed.code, completed.out) == (2, "")
        lines = completed.err.splitlines()
        assert len(lines) == 4
        for parts in ("at /seconds: 4000", "at /mode: 'rude'", "at /more: unknown"):
            assert [line for line in lines if "task 'Wrong': slow_probe:" in line and parts in line]
        assert [
            line
            for line in lines
            if "task 'Bare'" in line and "at /path: this required value is missing" in line
        ]

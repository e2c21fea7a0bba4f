"""The expensive tests of ``../test_builtin_is_one_task.py``."""

import json

from tests.e2e.cli.test_builtin_is_one_task import project as project
from tests.support.command import preflight
from tests.support.on_terminal import on_terminal

KIOSK = "tasks: [{name: Sign, uses: preflight/linux-kiosk, with: {url: 'http://127.0.0.1'}}]"


def test_validate_and_state_diff_have_steps_only_for_scripts(project):
    (project / "site.yml").write_text(KIOSK)
    assert "targets 1, tasks 1\n" in on_terminal(project, "validate", "site.yml").out.replace(
        ";", "\n"
    )
    steps = json.loads(preflight(project, "validate", "site.yml", "--output", "json").out)["tasks"]
    assert steps > 50
    assert f"tasks {steps}" in preflight(project, "validate", "site.yml").out

    diff = "state", "diff", "site.yml"
    _, row = on_terminal(project, *diff).out.splitlines()
    assert row.split()[:4] == ["pc", "Sign", "preflight/linux-kiosk", "new"]
    rows = json.loads(on_terminal(project, *diff, "--output", "json").out)
    assert len(preflight(project, *diff).out.splitlines()) - 1 == len(rows) > 10

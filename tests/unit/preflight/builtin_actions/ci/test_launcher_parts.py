"""The slower tests of ``../test_launcher_parts.py``."""

import json
from pathlib import Path

from tests.support.command import preflight


def test_a_check_does_not_quote_the_launcher_of_a_waiting_step(tmp_path: Path) -> None:
    tasks = [
        {"shell": {"cmd": "true"}, "register": "first"},
        {"uses": "preflight/linux-desktop", "when": "first.stdout == 'yes'"},
    ]
    (tmp_path / "preflight.yml").write_text("inventory: {hosts: [{name: a, transport: local}]}")
    (tmp_path / "site.yml").write_text(json.dumps({"tasks": tasks}))
    outcome = preflight(tmp_path, "check", "site.yml")
    assert outcome.code == 0, outcome
    (record,) = tmp_path.glob(".preflight/runs/*/events.ndjson")
    assert "write /usr/local/bin/preflight-app" in record.read_text("utf-8")
    assert "own-health" not in record.read_text("utf-8")

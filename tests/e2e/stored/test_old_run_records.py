"""Runs recorded by version 0.1.0 can still be listed, replayed and retried."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.support.command import preflight

STORED = Path(__file__).with_name("first_release")
PLAYBOOK = """\
name: Hall
tasks:
  - name: Greet
    shell: {cmd: echo, args: [hello]}
  - name: Gate
    shell: {cmd: test, args: [-e, mended]}
  - name: After
    shell: {cmd: "true"}
"""


@pytest.fixture
def project(tmp_path: Path) -> Path:
    run = tmp_path / ".preflight" / "runs" / "first"
    run.mkdir(parents=True)
    (run / "events.ndjson").write_bytes((STORED / "events.ndjson").read_bytes())
    request = (STORED / "request.json").read_text(encoding="utf-8")
    (run / "request.json").write_text(request.replace("FOLDER", str(tmp_path)), encoding="utf-8")
    inventory = "inventory: {hosts: [{name: hall, transport: local}]}\n"
    (tmp_path / "preflight.yml").write_text(inventory, encoding="utf-8")
    (tmp_path / "site.yml").write_text(PLAYBOOK, encoding="utf-8")
    return tmp_path


def test_old_run_is_listed_and_replayed(project: Path) -> None:
    (listed,) = json.loads(preflight(project, "runs", "--output", "json").out)
    assert (listed["run"], listed["status"], listed["exit"]) == ("first", "failed", 1)
    output = preflight(project, "replay", "first", "--output", "json")
    events = [json.loads(line) for line in output.out.splitlines()]
    stored = (STORED / "events.ndjson").read_text(encoding="utf-8").splitlines()
    assert (output.code, events) == (1, [json.loads(line) for line in stored])
    assert (
        "Gate failed on hall\n    test ended with exit code 1" in preflight(project, "replay").out
    )


def test_old_run_can_be_retried(project: Path) -> None:
    (project / "mended").touch()
    result = preflight(project, "retry", "first", "--output", "json")
    events = [json.loads(line) for line in result.out.splitlines()]
    ends = {event["task"]: event["status"] for event in events if event["type"] == "task_finished"}
    assert (result.code, ends) == (0, {"gate": "changed", "after": "changed"})

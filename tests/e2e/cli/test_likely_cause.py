"""``exec`` and health checks report the likely cause of a failed command, as a task does."""

import json

import pytest

from tests.support.command import preflight

SCRIPT = "echo 'Error: no licence'; echo 'Player v1.2' >&2; exit 3"


@pytest.fixture
def project(tmp_path):
    (tmp_path / "preflight.yml").write_text("inventory: {hosts: [{name: a, transport: local}]}")
    return tmp_path


def events_of(done, kind):
    return [event for event in map(json.loads, done.out.splitlines()) if event["type"] == kind]


def test_exec_begins_its_error_with_the_cause(project):
    done = preflight(project, "exec", "-t", "a", "--output", "json", "--", "sh", "-c", SCRIPT)
    (finished,) = events_of(done, "task_finished")
    assert finished["error"].startswith("Error: no licence (")

"""What the change list says about a task whose connection is lost."""

from __future__ import annotations

from pathlib import Path

import pytest

from preflight.history.changes.database import query_changes
from tests.support.command import RunningCommand
from tests.support.fleet import inventory, write_project
from tests.support.ssh_fixtures import Servers
from tests.support.sshd import sshd_skip_reason
from tests.support.waiting import wait_until

pytestmark = pytest.mark.skipif(bool(sshd_skip_reason()), reason=sshd_skip_reason() or "-")


@pytest.mark.parametrize(("phase", "outcomes"), [("apply", ["failed"]), ("check", [])])
def test_a_task_is_listed_only_if_its_change_had_begun(
    servers: Servers, folder: Path, tmp_path: Path, phase: str, outcomes: list[str]
) -> None:
    server, mark = servers.get(), folder / "running"
    script = f"test -e {mark} && exit 2; touch {mark}; sleep 60"  # a repeated check fails
    params = (
        {"cmd": "sh", "args": ["-c", script]}
        if phase == "apply"
        else {"cmd": "true", "unless": ["sh", "-c", script]}
    )
    task = {"name": "Work", "shell": params}
    with RunningCommand(tmp_path, write_project(tmp_path, inventory(server, ["a"]), task)) as run:
        wait_until(mark.exists)
        server.cut()
        assert run.finish() == 1
    assert [row.task.outcome for row in query_changes(tmp_path)] == outcomes

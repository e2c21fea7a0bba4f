"""The next checks travel with a change, and make no difference but a saved round trip."""

from unittest import mock

import pytest

from preflight.events import TaskOutput
from preflight.modules.directory import DirectoryModule
from preflight.run.task import check_batching
from preflight.targets.ssh.shell import RemoteShell
from tests.support.builtin_run import run_tasks
from tests.support.ssh_fixtures import ssh_target


@pytest.fixture
def scripts(monkeypatch):
    """Count the requests, each of which is a round trip."""
    monkeypatch.setattr(check_batching, "_TIMEOUT_S", None)
    monkeypatch.setattr(check_batching, "_PREPARE_S", None)
    counted = mock.create_autospec(RemoteShell.run, side_effect=RemoteShell.run)
    monkeypatch.setattr(RemoteShell, "run", counted)
    return counted


@pytest.fixture
def folder_check(monkeypatch):
    """Return a function that puts some code before the check of ``directory``."""
    original = DirectoryModule.inspect_script

    def prepend(code):
        monkeypatch.setattr(
            DirectoryModule, "inspect_script", lambda *args: f"{code}\n{original(*args)}"
        )

    return prepend


def run(script, **keys):
    return {"shell": {"script": script}, **keys}


async def test_the_output_of_a_command_stays_its_own(servers, folder, scripts, folder_check):
    folder_check("echo noise >&2")
    events = []
    tasks = run("printf out; printf err >&2"), {"directory": {"path": str(folder)}}
    await run_tasks(ssh_target(servers.get()), folder, *tasks, sink=events.append)
    lines = [line.text for event in events if isinstance(event, TaskOutput) for line in event.lines]
    assert (sorted(lines), scripts.call_count) == (["err", "out"], 1)

"""A new path is looked at once, and each write first tests that its path is as it was seen."""

from unittest import mock

import pytest

from preflight.run.task import check_batching
from preflight.run.task.sshd_judge import TaskJudge
from tests.support.builtin_run import run_tasks
from tests.support.ssh_fixtures import ssh_target


@pytest.fixture(autouse=True)
def patient_batches(monkeypatch):
    monkeypatch.setattr(check_batching, "_TIMEOUT_S", None)
    monkeypatch.setattr(check_batching, "_PREPARE_S", None)


def write(path, text="ours", **params):
    return {"file": {"dest": str(path), "content": text, **params}}


def command(folder, script, name="done"):
    """Return a command past which the first batch looks."""
    script = f"cd {folder}; {script}; touch {name}"
    return {"shell": {"script": script, "creates": f"{folder}/{name}"}}


def diff_of(event):
    return [(change.before, change.after) for change in event.changes]


@pytest.mark.parametrize("loop", [{}, {"for_each": [1]}], ids=["single", "loop"])
async def test_work_that_a_command_has_done_is_no_change(servers, folder, loop):
    for number, (script, task) in enumerate(
        [
            ("printf ours >a", write(folder / "a")),
            ("mkdir b", {"directory": {"path": f"{folder}/b"}}),
        ]
    ):
        handler = {"shell": {"cmd": "false"}, "on_change": ["1"]}
        tasks = command(folder, script, f"done-{number}"), task | loop, handler
        finished = await run_tasks(ssh_target(servers.get()), folder, *tasks)
        assert [task.status for task in finished] == ["changed", "ok", "skipped"]
        assert diff_of(finished[1]) == []


async def test_folder_that_a_command_has_locked_fails_in_the_check(servers, folder):
    tasks = command(folder, "mkdir -m 555 room"), write(folder / "room/a")
    _, failed = await run_tasks(ssh_target(servers.get()), folder, *tasks)
    assert f"{folder}/room: Permission denied" in failed.error
    assert diff_of(failed) == []


async def test_link_that_a_command_has_made_reaches_the_guard_of_sshd(servers, folder, monkeypatch):
    guarded = mock.AsyncMock()
    monkeypatch.setattr(TaskJudge, "_protect", guarded)
    tasks = command(folder, "mkdir sshd_config.d; ln -s sshd_config.d x"), write(folder / "x/a")
    await run_tasks(ssh_target(servers.get()), folder, *tasks)
    guarded.assert_any_call({f"{folder}/sshd_config.d/a"})

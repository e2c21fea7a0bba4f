"""A cancelled task has the same effect on later tasks as a failed one, and a retry continues."""

import json

import pytest

from tests.support.command import RunningCommand, preflight
from tests.support.fleet import cancel, shell, write_project

INVENTORY = {"inventory": {"hosts": [{"name": "kiosk", "transport": "local"}]}}


def logs(name, **fields):
    return shell(name, f"echo {name} >> log", **fields)


def write(folder, ending, ignored_by):
    download = f"test -e fixed || {{ echo up; {ending}; }}; echo download >> log"
    steps = [
        shell("download", download, register="got", ignore_errors=ignored_by == "task"),
        logs("unpack", depends_on=["download"]),
        logs("tidy", always=True, when="got.failed"),
    ]
    action = folder / "actions/film/action.yml"
    action.parent.mkdir(parents=True)
    action.write_text(json.dumps({"name": "film", "tasks": steps}))
    film = {"name": "film", "uses": "film", "ignore_errors": ignored_by == "action"}
    return write_project(folder, INVENTORY, logs("first"), film, logs("live"))


@pytest.mark.parametrize(
    ("ignored_by", "ran", "retried"),
    [
        ("nothing", "first tidy", "download unpack live"),
        ("task", "first unpack tidy live", "download"),
        ("action", "first tidy live", "download unpack"),
    ],
)
def test_later_tasks_run_as_after_a_failure(tmp_path, ignored_by, ran, retried):
    failed, cancelled = tmp_path / "failed", tmp_path / "cancelled"
    preflight(failed, *write(failed, "exit 1", ignored_by))
    assert (failed / "log").read_text().split() == ran.split()

    args = write(cancelled, "sleep 300", ignored_by)
    with RunningCommand(cancelled, [*args, "--run-id", "r"], events=True) as command:
        command.wait_for("task_output")
        cancel(cancelled, "r", "kiosk/film/download")
        assert command.finish() == 130
    assert command.wait_for("task_finished", task="film/download")["status"] == "cancelled"
    assert (cancelled / "log").read_text().split() == ran.split()

    (cancelled / "log").rename(cancelled / "fixed")
    outcome = preflight(cancelled, "retry", "r")
    assert outcome.code == 0, outcome
    assert (cancelled / "log").read_text().split() == retried.split()

"""A run with ``--processes`` behaves like a run in one process."""

from __future__ import annotations

import json
import signal
from pathlib import Path

import psutil
import pytest

from tests.support.command import RunningCommand, gone
from tests.support.fleet import cancel, ends
from tests.support.waiting import wait_until

NAMES = ("a", "b", "c")

UNTIL_GO = "echo $$; while [ ! -e {{ vars.folder }}/go ]; do sleep 0.05; done"
WAITING = [
    {"name": "wait", "shell": {"cmd": "sh", "args": ["-c", UNTIL_GO]}},
    {"name": "after", "shell": {"cmd": "true"}},
]


def write_project(folder: Path, tasks: list[dict[str, object]], **settings: object) -> None:
    folder.mkdir(exist_ok=True)
    hosts = [{"name": name, "transport": "local"} for name in NAMES]
    config = {"inventory": {"hosts": hosts}, "vars": {"folder": str(folder)}, "settings": settings}
    (folder / "preflight.yml").write_text(json.dumps(config))
    (folder / "site.yml").write_text(json.dumps({"tasks": tasks}))


def workers(command: RunningCommand) -> list[int]:
    return [child.pid for child in psutil.Process(command.pid).children()]


def shells(command: RunningCommand) -> list[int]:
    """Wait until every target runs its command, and return the pids."""
    observed = [command.wait_for("task_output", target=name) for name in NAMES]
    return [int(event["lines"][0]["text"]) for event in observed]


@pytest.mark.parametrize("path", ["", "b/wait"])
def test_cancel_reaches_tasks_in_workers(tmp_path: Path, path: str) -> None:
    write_project(tmp_path, WAITING)
    args = ["--processes", "2", "--run-id", "r"]
    with RunningCommand(tmp_path, ["apply", "site.yml", *args], events=True) as command:
        pids = shells(command)
        cancel(tmp_path, "r", path)
        done = command.wait_for("cancel_finished")
        (tmp_path / "go").touch()
        assert command.finish() == 130
    assert (done["path"], done["outcome"]) == (path, "answered")
    others = "ok" if path else "cancelled"
    assert ends(command) == {"a": others, "b": "cancelled", "c": others}
    observed = [kind for kind in command.types() if str(kind).startswith("cancel_")]
    assert observed == ["cancel_requested", "cancel_finished"]
    assert gone(pids)


def test_lost_worker_is_reported_and_retry_finishes_the_run(tmp_path: Path) -> None:
    write_project(tmp_path, WAITING)
    with RunningCommand(
        tmp_path, ["apply", "site.yml", "--processes", "2"], events=True
    ) as command:
        pids = dict(zip(NAMES, shells(command), strict=True))
        psutil.Process(workers(command)[0]).kill()
        lost = command.wait_for("target_finished")
        (tmp_path / "go").touch()
        assert command.finish() == 1
    statuses = ends(command)
    failed = [name for name in NAMES if statuses[name] == "failed"]
    assert lost["target"] in failed
    assert 0 < len(failed) < len(NAMES)
    wait_until(lambda: gone([pids[name] for name in failed]))
    for name in failed:
        task = command.wait_for("task_finished", target=name)
        assert (task["status"], task["reason"]) == ("failed", "unknown_outcome")
        assert "lost the worker (killed by SIGKILL)" in str(task["error"])
    with RunningCommand(tmp_path, ["retry"], events=True) as again:
        assert again.finish() == 0
    assert ends(again) == dict.fromkeys(failed, "ok")


def test_frozen_worker_cannot_outlast_a_cancel(tmp_path: Path) -> None:
    write_project(tmp_path, WAITING)
    with RunningCommand(
        tmp_path, ["apply", "site.yml", "--processes", "2"], events=True
    ) as command:
        pids = shells(command)
        psutil.Process(workers(command)[0]).suspend()
        command.send(signal.SIGINT)
        assert command.finish(within_s=45) == 130
    wait_until(lambda: gone(pids))
    lost = command.wait_for("task_finished", reason="unknown_outcome")
    assert "lost the worker (no reply for " in str(lost["error"])


def test_workers_end_with_the_main_process(tmp_path: Path) -> None:
    write_project(tmp_path, WAITING)
    with RunningCommand(
        tmp_path, ["apply", "site.yml", "--processes", "2"], events=True
    ) as command:
        pids = [*shells(command), *workers(command)]
        assert len(pids) == len(NAMES) + 2
        command.send(signal.SIGKILL)
        wait_until(lambda: gone(pids))

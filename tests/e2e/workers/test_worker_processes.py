"""A run with ``--processes`` behaves like a run in one process."""

from __future__ import annotations

import json
import signal
from pathlib import Path

import psutil

from tests.support.command import RunningCommand, gone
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


def test_workers_end_with_the_main_process(tmp_path: Path) -> None:
    write_project(tmp_path, WAITING)
    with RunningCommand(
        tmp_path, ["apply", "site.yml", "--processes", "2"], events=True
    ) as command:
        pids = [*shells(command), *workers(command)]
        assert len(pids) == len(NAMES) + 2
        command.send(signal.SIGKILL)
        wait_until(lambda: gone(pids))

"""The expensive tests of ``../test_worker_processes.py``."""

from __future__ import annotations

import shutil
import signal
from collections import Counter
from pathlib import Path

import psutil
import pytest

from tests.e2e.workers.test_worker_processes import NAMES, WAITING, shells, workers, write_project
from tests.support.command import PLUGINS, RunningCommand, gone
from tests.support.fleet import by_target, cancel, ends
from tests.support.waiting import wait_until

BY_THE_CLOCK = ("wire_frame", "plugin_usage", "plugin_command")  # their place and number vary
EVERYTHING = [
    {"name": "say {{ target.name }}", "shell": {"cmd": "echo", "args": ["{{ vars.word }} here"]}},
    {"name": "fail", "shell": {"cmd": "sh", "args": ["-c", "exit 3"]}, "ignore_errors": True},
    {
        "name": "meet",
        "barrier": True,
        "directory": {"path": "{{ vars.folder }}/made/{{ target.name }}"},
    },
    {
        "name": "mark",
        "module": "marker_file",
        "params": {"path": "{{ vars.folder }}/made/mark-{{ target.name }}"},
    },
    {
        "name": "hang",
        "shell": {"cmd": "sleep", "args": ["60"]},
        "timeout": "100ms",
        "ignore_errors": True,
    },
    {"name": "only a", "shell": {"cmd": "true"}, "when": "target.name == 'a'"},
    {
        "name": "break",
        "shell": {"cmd": "sh", "args": ["-c", "exit 4"]},
        "when": "target.name == 'c'",
    },
    {"name": "last", "shell": {"cmd": "true"}},
]


def plugin_activity(events) -> Counter:
    """Count each target's kept frames and its uses of capabilities."""
    counts = Counter()
    for event in events:
        if event["type"] == "wire_frame":
            counts[event["target"], event["dir"], event["kind"]] += 1
        elif event["type"] == "plugin_usage":
            counts.update({(event["target"], name): n for name, n in event["used"].items()})
    assert counts
    return counts


def test_record_matches_a_single_process_run(tmp_path: Path) -> None:
    write_project(tmp_path, EVERYTHING)
    (tmp_path / "word").write_text("hunter2-long")
    args = ["--secret-var", "word=@word", "--plugin-dir", str(PLUGINS)]
    observed = []
    for count in ("1", "2"):
        (tmp_path / "made").mkdir()
        with RunningCommand(
            tmp_path,
            ["apply", "site.yml", "--processes", count, "--run-id", count, *args],
            events=True,
        ) as command:
            assert command.finish() == 1
        record = tmp_path / ".preflight" / "runs" / count / "events.ndjson"
        assert b"hunter2" not in record.read_bytes()
        # The timeout may expire before there is a process to kill.
        events = [event for event in command.events if event["type"] != "target_op_cancelled"]
        in_order = [event for event in events if event["type"] not in BY_THE_CLOCK]
        observed.append((by_target(in_order), plugin_activity(events)))
        shutil.rmtree(tmp_path / "made")
        shutil.rmtree(tmp_path / "home/.cache")  # a plugin with a cached handshake starts later
    assert observed[0] == observed[1]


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

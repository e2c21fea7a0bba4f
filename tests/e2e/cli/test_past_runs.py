"""Listing past runs, and selecting one by name or by default."""

from __future__ import annotations

import json
import signal
from pathlib import Path

from tests.support.command import RunningCommand, environment, preflight
from tests.support.disk import full_disk

WAITING = 'tasks: [{shell: {cmd: sh, args: [-c, "echo begun; sleep 300"]}}]\n'


def test_runs_distinguishes_running_cancelled_and_dead_runs(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").touch()
    (tmp_path / "wait.yml").write_text(WAITING, encoding="utf-8")

    def start(name: str) -> RunningCommand:
        flags = "-v", "--run-id", name, "--if-busy", "go"
        running = RunningCommand(tmp_path, ["apply", "wait.yml", *flags])
        running.until("begun")
        return running

    with start("goes-on"), start("stopped") as stopped, start("killed") as killed:
        stopped.send(signal.SIGINT)
        assert stopped.end().code == 130
        killed.send(signal.SIGKILL)
        killed.end()
        listed = json.loads(preflight(tmp_path, "runs", "--output", "json").out)
        output = [line.split() for line in preflight(tmp_path, "runs").out.splitlines()]
    assert {run["run"]: (run["status"], run["now"]) for run in listed} == {
        "goes-on": ("unfinished", "running"),  # status is as in 0.1.0
        "stopped": ("cancelled", None),
        "killed": ("unfinished", "died"),
    }
    assert {line[0]: line[6] for line in output[1:]} == {
        "goes-on": "running",
        "stopped": "cancelled",
        "killed": "died",
    }


def test_run_on_a_full_disk_is_incomplete_not_dead(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").touch()
    (tmp_path / "p.yml").write_text("tasks: [{shell: {cmd: 'true'}}]\n", encoding="utf-8")
    env = environment(tmp_path, PYTHONDONTWRITEBYTECODE="1")  # it would be truncated
    with full_disk(100):
        result = preflight(tmp_path, "apply", "p.yml", "--run-id", "full", env=env)
    assert result.code == 0, result
    (listed,) = json.loads(preflight(tmp_path, "runs", "--output", "json").out)
    assert (listed["run"], listed["now"]) == ("full", "incomplete")
    retried = preflight(tmp_path, "retry")
    assert retried.code == 2
    assert (
        "request.json is missing, perhaps because the disk was full: apply the playbook"
        in retried.err
    )
    (tmp_path / ".preflight/runs/full/request.json").write_text('{"playbook": ', encoding="utf-8")
    assert "request.json is truncated, perhaps because the disk" in preflight(tmp_path, "retry").err


def test_error_during_shutdown_leaves_a_complete_record(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").touch()
    (tmp_path / "p.yml").write_text("tasks: [{shell: {cmd: 'true'}}]\n", encoding="utf-8")
    result = preflight(tmp_path, "apply", "p.yml", "--trace-wire", "/dev/full")
    assert result.code == 0, result
    assert "the wire trace /dev/full is incomplete" in result.out
    (listed,) = json.loads(preflight(tmp_path, "runs", "--output", "json").out)
    assert listed["status"] == "ok"

"""The expensive tests of ``../test_partial_changes.py``."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from preflight.history.target_history import summarize_runs
from preflight.records.run_folders import list_runs
from preflight_tui.views.status.recent_runs import change_note
from tests.e2e.state.test_partial_changes import listed
from tests.support.command import Fields, RunningCommand, preflight

PROCESSES = pytest.mark.parametrize("processes", ["1", "2"])

# A worker that does not wait for the record has half a second to get ahead of it.
SLOW_RECORD = """
import os, time
from preflight.records.run_folders import RecordWriter

def write(writer, event, write_now=RecordWriter.__call__):
    if getattr(event, "phase", "") == "apply":
        deadline = time.monotonic() + 0.5
        while time.monotonic() < deadline and not os.path.exists("seen"):
            time.sleep(0.01)
    write_now(writer, event)

RecordWriter.__call__ = write
"""


def write_project(folder: Path, *tasks: Fields) -> None:
    hosts = [{"name": name, "transport": "local"} for name in ("a", "b")]
    (folder / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    (folder / "site.yml").write_text(json.dumps({"tasks": tasks}))


def script(text: str, **fields: object) -> Fields:
    return {"name": "Work", "shell": {"script": text}, **fields}


@PROCESSES
def test_a_partly_applied_loop_counts_as_a_change(tmp_path: Path, processes: str) -> None:
    write_project(tmp_path, script("exit {{ item }}", for_each=[0, 1]))
    flags = "--keep-runs", "1", "--processes", processes
    report = preflight(tmp_path, "apply", "site.yml", "--run-id", "partial", *flags).out
    assert "tasks 2 failed (2 changed only in part)" in report
    write_project(tmp_path, {"name": "Idle", "directory": {"path": str(tmp_path)}})
    assert preflight(tmp_path, "apply", "site.yml", *flags).code == 0
    results = summarize_runs(tmp_path, list_runs(tmp_path))["a"].results
    assert [result.changed for result in results] == [0, 1]
    notes = {run.run_id: change_note(run) for run in list_runs(tmp_path)}
    assert (notes.pop("partial"), *notes.values()) == ("; made changes", "")


def test_a_worker_begins_no_change_before_the_record_has_it(tmp_path: Path) -> None:
    copy = f"cd {tmp_path} && cp .preflight/runs/*/events.ndjson copy && mv copy seen"
    write_project(tmp_path, script(copy, when="target.name == 'a'"))
    args = ["apply", "site.yml", "--processes", "2"]
    with RunningCommand(tmp_path, args, prelude=SLOW_RECORD) as command:
        assert command.finish() == 0
    assert '"phase":"apply"' in (tmp_path / "seen").read_text()


def test_a_failed_task_is_listed_only_if_it_may_have_changed_something(tmp_path: Path) -> None:
    (tmp_path / "plain").touch()
    same_file = {"dest": f"{tmp_path}/plain/conf", "content": "{{ item }}"}
    tasks: dict[str, Fields] = {
        "ran": script("exit 1"),
        "one ran": {"for_each": ["false", "no-such-program"], "shell": {"cmd": "{{ item }}"}},
        "never ran": {"shell": {"cmd": "no-such-program"}},
        "none ran": {"for_each": [1, 2], "shell": {"cmd": "no-such-program-{{ item }}"}},
        "only reads": script("exit 1", changed_when=False),
        "read only": script("exit 1", read_only=True),
        "failed check": {"for_each": [1, 2], "file": same_file},
    }
    write_project(tmp_path, *({**t, "name": n, "ignore_errors": True} for n, t in tasks.items()))
    preflight(tmp_path, "apply", "site.yml", "-t", "a")
    assert listed(tmp_path) == {"ran": "failed", "one ran": "failed"}

    (run,) = list_runs(tmp_path)
    as_before_0_17 = run.record.read_text().replace('"changed_nothing":true,', "")
    run.record.write_text(as_before_0_17)
    assert listed(tmp_path).keys() == {"ran", "one ran", "only reads"}

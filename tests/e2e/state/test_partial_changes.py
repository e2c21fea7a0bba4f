"""What the record and the report say about a task that began a change and did not succeed."""

from __future__ import annotations

from pathlib import Path

from preflight.events import RunStarted, TaskFinished, encode
from preflight.history.changes.reading import read_changes
from preflight.records.run_folders import RECORD_NAME, create_run_folder, list_runs


def listed(folder: Path) -> dict[str, str]:
    """Return the outcomes that the change list takes from the only record, by task."""
    (run,) = list_runs(folder)
    assert run.started
    rows = read_changes(run, run.started, is_running=False)
    return {row.task.name: row.task.outcome for row in rows}


def test_an_old_record_lists_what_a_cut_off_worker_may_have_applied(tmp_path: Path) -> None:
    started = RunStarted(mode="apply", playbook="", path="", targets=["a"], version="0.16.0")
    errors = {"unreported": "lost the worker (no reply)", "in its check": "lost the connection"}
    results = [
        TaskFinished(target="a", task=key, status="failed", reason="unknown_outcome", error=error)
        for key, error in errors.items()
    ]
    record = create_run_folder(tmp_path) / RECORD_NAME
    record.write_bytes(b"".join(map(encode, [started, *results])))
    assert listed(tmp_path) == {"unreported": "failed"}

"""The records of earlier releases fill the change list."""

import json
import lzma
from pathlib import Path

import pytest

from preflight.history.changes.database import query_changes
from preflight.history.changes.filling import refresh_change_list

STORED = Path(__file__).parent
RECORDS = sorted(STORED.rglob("events.ndjson*"))


@pytest.mark.parametrize("stored", RECORDS, ids=lambda path: str(path.parent.relative_to(STORED)))
def test_each_change_of_an_old_record_is_listed(tmp_path, stored):
    data = lzma.decompress(stored.read_bytes()) if stored.suffix == ".xz" else stored.read_bytes()
    folder = tmp_path / ".preflight/runs/old"
    folder.mkdir(parents=True)
    (folder / "events.ndjson").write_bytes(data)
    started, *events = map(json.loads, data.splitlines())
    begun = {(it["target"], it["task"]) for it in events if it.get("phase") == "apply"}
    expected = {
        (it["target"], it["task"], it["name"], it["status"], it["ts"])
        for it in events
        if it["type"] == "task_finished" and it["status"] in ("changed", "failed", "cancelled")
        if (it["target"], it["task"]) in begun
    }

    assert refresh_change_list(tmp_path) == ""
    rows = query_changes(tmp_path)
    found = [(row.machine, row.task.key, row.task.name, row.task.outcome, row.at) for row in rows]
    assert sorted(found) == sorted(expected)
    assert {(row.apply.playbook, row.apply.commit) for row in rows} <= {
        (started["playbook"], started.get("commit", ""))
    }

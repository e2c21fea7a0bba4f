from __future__ import annotations

import os
import subprocess
import time
from pathlib import Path

import pytest

from preflight.events import Counts, RunFinished, RunStarted, TargetCounts
from preflight.records.run_folders import (
    RecordWriter,
    create_run_folder,
    has_unreadable_runs,
    list_runs,
    new_run_id,
    prune,
    record_order,
)


def _run(project: Path, run_id: str, *, at: str, path: str = "x.yml", **fields) -> None:
    history = RecordWriter(create_run_folder(project, run_id))
    fields.setdefault("mode", "apply")
    status, tasks = fields.pop("status", "ok"), Counts(changed=fields.pop("changed", 0))
    fields.setdefault("targets", ["a"])
    history(RunStarted(playbook="x", path=path, version="0", ts=at, **fields))
    history(RunFinished(status=status, targets=TargetCounts(), tasks=tasks, exit_code=0, ts=at))
    history.close()


def test_run_dated_in_the_future_sorts_as_oldest(tmp_path: Path) -> None:
    _run(tmp_path, "old", at="2020-01-01T00:00:00.000000Z")
    _run(tmp_path, "ahead", at="2999-01-01T00:00:00.000000Z")
    _run(tmp_path, "new", at="2020-01-02T00:00:00.000000Z")
    assert [run.run_id for run in list_runs(tmp_path)] == ["new", "old", "ahead"]
    prune(tmp_path, 1)
    assert [run.run_id for run in list_runs(tmp_path)] == ["new"]


def test_order_survives_a_clock_correction(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for run_id, year in (("first", 2021), ("second", 2020), ("third", 2019)):
        monkeypatch.setattr(time, "time_ns", lambda year=year: (year - 1970) * 32 * 10**15)
        _run(tmp_path, run_id, at=f"{year}-01-01T00:00:00.000000Z")
        record_order(tmp_path / ".preflight" / "runs" / run_id)
    assert [run.run_id for run in list_runs(tmp_path)] == ["third", "second", "first"]


def test_console_commands_are_pruned_separately(tmp_path: Path) -> None:
    _run(tmp_path, "night", at="2020-01-01T00:00:00.000000Z")
    script = str(tmp_path / ".preflight" / "runs" / "night" / "script.yml")
    for day in range(2, 5):
        _run(tmp_path, f"script-{day}", at=f"2020-01-0{day}T00:00:00.000000Z", path=script)
    prune(tmp_path, 2)
    assert [run.run_id for run in list_runs(tmp_path)] == ["script-4", "script-3", "night"]


def _kept_of(project: Path, *runs: dict) -> list[int]:
    for number, fields in enumerate(runs):
        _run(project, str(number), at=f"2020-01-01T00:00:0{number}.000000Z", **fields)
        prune(project, 1)
    return sorted(int(run.run_id) for run in list_runs(project))


@pytest.mark.parametrize("status", ["ok", "failed"])  # as when one machine is always off
def test_idle_applies_do_not_push_out_a_change(tmp_path: Path, status: str) -> None:
    idle, change = {"status": status}, {"status": status, "changed": 1}
    assert _kept_of(tmp_path, change, change, idle, idle, idle) == [1, 4]


def test_checks_are_one_kind_whatever_they_find(tmp_path: Path) -> None:
    assert _kept_of(tmp_path, {"mode": "check", "changed": 1}, {"mode": "check"}) == [1]


@pytest.mark.parametrize("changed", [0, 1])
@pytest.mark.parametrize("other", [{"path": "other.yml"}, {"targets": ["b"]}])
def test_a_failure_does_not_outlive_the_apply_that_settled_it(tmp_path, changed, other) -> None:
    failure, repair = {"status": "failed", "changed": changed}, {"changed": 1 - changed}
    assert _kept_of(tmp_path, failure, repair, repair | other, repair | other) == [0, 1, 3]


def test_git_ignores_runs_and_state(tmp_path: Path) -> None:
    git = ["git", "-C", str(tmp_path)]
    subprocess.run([*git, "init", "-q"], check=True)
    _run(tmp_path, "a", at="2020-01-01T00:00:00.000000Z")
    (tmp_path / ".preflight" / "plugins").mkdir()
    for name in ("state/x", "plugins/x", "runs/a/request.json"):
        path = tmp_path / ".preflight" / name
        path.parent.mkdir(exist_ok=True)
        path.touch()
    result = subprocess.run([*git, "status", "-s", "-uall"], check=True, capture_output=True)
    assert result.stdout == b"?? .preflight/plugins/x\n"


def test_unreadable_runs_are_detected(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    assert not has_unreadable_runs(tmp_path)
    _run(tmp_path, "a", at="2020-01-01T00:00:00.000000Z")
    assert not has_unreadable_runs(tmp_path)
    monkeypatch.setattr(os, "access", lambda path, mode: False)  # root can read everything
    assert has_unreadable_runs(tmp_path)


def test_run_id_uses_utc(monkeypatch) -> None:
    monkeypatch.setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3")
    time.tzset()
    try:
        before = time.strftime("%Y%m%d-%H%M%S", time.gmtime())
        run_id = new_run_id()
        after = time.strftime("%Y%m%d-%H%M%S", time.gmtime())
    finally:
        monkeypatch.undo()
        time.tzset()
    assert before <= run_id[:15] <= after


def test_applies_checks_and_health_runs_do_not_push_each_other_out(tmp_path: Path) -> None:
    _run(tmp_path, "apply", at="2020-01-01T00:00:00.000000Z")
    _run(tmp_path, "check", at="2020-01-02T00:00:00.000000Z", mode="check")
    for day in 3, 4:
        at = f"2020-01-0{day}T00:00:00.000000Z"
        _run(tmp_path, f"health-{day}", at=at, mode="check", health_only=True)
    prune(tmp_path, 1)
    assert [run.run_id for run in list_runs(tmp_path)] == ["health-4", "check", "apply"]

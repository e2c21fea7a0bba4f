import shutil

import pytest

from preflight.events import (
    Basis,
    Counts,
    HealthChecked,
    ItemFinished,
    RunStarted,
    TargetFinished,
    TaskFinished,
    TaskSource,
    encode,
)
from preflight.history import target_history
from preflight.history.target_history import summarize_runs
from preflight.project.inventory.hosts import Host
from preflight.records.run_folders import RECORD_NAME, create_run_folder, list_runs, read_run
from preflight.status.targets import fleet_status
from tests.support.tree import tree

OK, CHANGED, FAILED = ({"status": name} for name in ("ok", "changed", "failed"))
FILTERED = {"status": "skipped", "reason": "tag-filtered"}
NOT_NEEDED = {"status": "skipped", "reason": "when-condition-false"}
NOT_AS_REVIEWED = {"status": "skipped", "reason": "not-as-reviewed"}


def status(project):
    return fleet_status(project, [Host(name="a")], list_runs(project))[0]


def record(project, mode, *tasks, end="ok", year=2020, extra=(), format=2):
    """Record a run, in which a task of None has no result, and return the new status."""
    (project / "site.yml").touch()
    number = len(list_runs(project))
    common = {"ts": f"{year}-01-01T00:00:{number:02}.000000Z", "target": "a"}
    sources = [TaskSource(key=str(key), file="site.yml", line=1) for key in range(len(tasks))]
    run = {"playbook": "", "path": "site.yml", "targets": ["a"], "version": ""}
    events = [
        RunStarted(mode=mode, sources=sources, format=format, **run, **common),
        *extra,
        *(TaskFinished(task=str(key), **task, **common) for key, task in enumerate(tasks) if task),
        *([TargetFinished(status=end, counts=Counts(), **common)] if end else []),
    ]
    path = create_run_folder(project, str(number)) / RECORD_NAME
    path.write_bytes(b"".join(map(encode, events)) + b'{"type":"task_finished","sta')
    return status(project)


def findings(target):
    """Return whether each task with evidence differs, and why it is incomplete."""
    evidence = target.history.read_ledger().evidence.values()
    return {entry.key: (entry.differs, entry.incomplete) for entry in evidence}


@pytest.mark.parametrize(
    ("runs", "pending"),
    [
        ([("check", OK, NOT_NEEDED)], []),
        ([("check", OK, CHANGED), ("check", OK, FILTERED)], ["1"]),
        ([("check", OK, CHANGED), ("check", OK)], []),
        ([("check", CHANGED, CHANGED), ("apply", CHANGED, FAILED)], ["1"]),
        ([("check", OK, OK), ("apply", OK, NOT_AS_REVIEWED)], ["1"]),
    ],
)
def test_records_without_a_basis_yield_only_pending_tasks(tmp_path, runs, pending):
    for run in runs:
        record(tmp_path, *run)
    cached = status(tmp_path)
    assert findings(cached) == dict.fromkeys(pending, (True, None))
    (tmp_path / ".preflight/targets/history.json").write_text("{damaged")
    assert status(tmp_path) == cached


def test_a_failure_keeps_a_task_pending_and_incomplete(tmp_path):
    basis = {"basis": Basis(task="t", login="l")}
    record(tmp_path, "check", CHANGED | basis)
    assert findings(record(tmp_path, "check", FAILED | basis)) == {"0": (True, "failed")}


def test_a_run_that_died_before_any_result_is_unfinished(tmp_path):
    record(tmp_path, "apply", OK)
    target = record(tmp_path, "apply", None, end="")
    assert (target.last_result.status, target.active_run) == ("unfinished", "")


def test_a_growing_record_is_counted_once(tmp_path):
    record(tmp_path, "apply", CHANGED, end="")
    path = list_runs(tmp_path)[0].record
    end = TargetFinished(target="a", status="ok", counts=Counts())
    with path.open("ab") as file:
        file.write(b'tus":"changed","target":"a","task":"1"}\n' + encode(end))
    result = status(tmp_path).last_result
    assert (result.status, result.changed) == ("ok", 2)


def test_a_slow_reader_keeps_the_result_of_a_record_that_came_and_went(tmp_path, monkeypatch):
    def lock_after_a_refresh(folder):
        monkeypatch.undo()
        record(tmp_path, "check", CHANGED)
        shutil.rmtree(list_runs(tmp_path)[0].record.parent)
        return target_history.file_lock(folder)

    monkeypatch.setattr(target_history, "file_lock", lock_after_a_refresh)
    assert record(tmp_path, "check", OK).last_result.changed == 1
    assert status(tmp_path).last_result.changed == 1


def test_a_run_from_the_future_does_not_hide_later_ones(tmp_path):
    record(tmp_path, "check", OK, year=2999)
    assert record(tmp_path, "check", CHANGED).last_result.changed == 1


def test_a_run_from_the_future_does_not_hide_later_ones_in_a_rebuilt_history(tmp_path):
    record(tmp_path, "check", OK, year=2999)
    record(tmp_path, "check", CHANGED)
    target_history.summary_path(tmp_path).unlink()  # so that one reading gets both runs
    results = status(tmp_path).history.results
    assert [(result.run_id, result.changed) for result in results] == [("1", 1), ("0", 0)]


def test_the_verdict_of_a_deleted_playbook_no_longer_counts(tmp_path):
    unhealthy = HealthChecked(target="a", phase="after", verdict="unhealthy")
    assert record(tmp_path, "check", OK, extra=[unhealthy]).verdict == "unhealthy"
    (tmp_path / "site.yml").unlink()
    assert status(tmp_path).verdict is None


def test_a_restart_is_due_until_a_task_finds_otherwise(tmp_path):
    def cause(**fields):
        return record(tmp_path, "apply", {**CHANGED, "name": "A", **fields}).history.restart_cause

    assert not cause(message="a restart is required to complete the change")
    assert cause(needs_restart=True) == "A"
    assert cause(module="reboot", name="B") == "A"
    assert not cause(needs_restart=False)


def test_restarts_in_format_1_are_found_by_their_messages(tmp_path):
    def is_due(mode, task, message=""):
        reboot = {"module": "reboot", "message": message, **task}
        return bool(record(tmp_path, mode, reboot, format=1).history.restart_cause)

    note = "a restart is required to complete the change"
    assert not is_due("apply", {**CHANGED, "module": "shell"}, note)
    item = ItemFinished(target="a", task="0", index=0, status="changed", message=note)
    installed = record(tmp_path, "apply", {**CHANGED, "name": "Install"}, extra=[item], format=1)
    assert installed.history.restart_cause == "Install"
    assert is_due("apply", FAILED)
    assert is_due("check", OK, "cannot determine whether a reboot is needed: no tool")
    assert is_due("check", OK, "can't tell whether a reboot is needed: no tool")
    assert not is_due("apply", CHANGED)
    assert not is_due("check", CHANGED, "would reboot: always asked for")
    assert is_due("check", CHANGED, "would reboot: new kernel")
    assert not is_due("check", OK, "not needed")


def test_restart_note_in_an_older_record_is_recognized(tmp_path):
    message = "it takes a restart to be complete"
    item = ItemFinished(target="a", task="0", index=0, status="changed", message=message)
    installed = record(tmp_path, "apply", {**CHANGED, "name": "Install"}, extra=[item], format=1)
    assert installed.history.restart_cause == "Install"


def test_a_builtin_action_counts_as_one_change_across_readings(tmp_path):
    scene = tree("a", uses="preflight/linux-app")
    folder = tmp_path / ".preflight/runs/7f3a"
    folder.mkdir(parents=True)
    for task, count in enumerate([1, 2, 2, 2, 3]):
        scene.run("a", task, "changed")
        (folder / "events.ndjson").write_bytes(b"\n".join([*scene.lines, b""]))
        (result,) = summarize_runs(tmp_path, [read_run(folder)])["a"].results
        assert (result.changed, result.changed_tasks) == (task + 1, count)

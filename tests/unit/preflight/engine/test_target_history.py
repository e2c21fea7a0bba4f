import pytest

from preflight.engine.status import fleet_status
from preflight.events import (
    Counts,
    ItemFinished,
    RunStarted,
    TargetFinished,
    TaskFinished,
    TaskSource,
    encode,
)
from preflight.events.history import RECORD_NAME, create_run_folder, list_runs
from preflight.project.inventory.hosts import Host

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


@pytest.mark.parametrize(
    ("runs", "pending"),
    [
        ([("check", OK, NOT_NEEDED)], 0),
        ([("check", OK, FILTERED)], None),
        ([("check", OK, OK), ("check", OK, FILTERED)], 0),
        ([("check", OK), ("check", OK, FILTERED)], None),
        ([("check", OK, OK), ("check", OK, FAILED)], None),
        ([("check", OK, CHANGED), ("check", OK, FILTERED)], 1),
        ([("check", OK, CHANGED), ("check", OK)], 0),
        ([("check", CHANGED, CHANGED), ("apply", CHANGED, FAILED)], 1),
        ([("check", OK, OK), ("apply", OK, NOT_AS_REVIEWED)], 1),
        ([("apply", CHANGED, FAILED), ("apply", None, CHANGED)], 0),
    ],
)
def test_pending_is_zero_only_if_every_task_is_known_to_be_satisfied(tmp_path, runs, pending):
    for run in runs:
        record(tmp_path, *run)
    cached = status(tmp_path)
    assert cached.pending == pending
    (tmp_path / ".preflight/targets/history.json").write_text("{damaged")
    assert status(tmp_path) == cached


def test_unreachable_and_partial_runs_do_not_make_a_finding_look_newer(tmp_path):
    at = record(tmp_path, "check", OK, CHANGED).pending_at
    record(tmp_path, "check", OK, FILTERED)
    target = record(tmp_path, "check", FAILED, FILTERED, end="unreachable")
    assert (target.pending, target.pending_at, target.last_result.status) == (1, at, "unreachable")


def test_a_killed_run_is_unfinished(tmp_path):
    target = record(tmp_path, "apply", CHANGED, None, end="")
    assert (target.last_result.status, target.pending, target.active_run) == (
        "unfinished",
        None,
        "",
    )


def test_a_deleted_playbook_has_no_pending_changes(tmp_path):
    record(tmp_path, "check", CHANGED)
    (tmp_path / "site.yml").unlink()
    assert status(tmp_path).history.drift == {}


def test_a_run_from_the_future_does_not_hide_later_ones(tmp_path):
    record(tmp_path, "check", OK, year=2999)
    assert record(tmp_path, "check", CHANGED).pending == 1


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

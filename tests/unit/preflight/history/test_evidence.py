"""What the ledger keeps of each result."""

import random

import msgspec
import pytest

from preflight.errors import Reason
from preflight.events import Basis, Counts, RejectedFile, TargetFinished, TaskFinished, TaskStarted
from preflight.events.from_text import with_facts
from preflight.history.evidence import Ledger, Run, summarize_error, with_plugin
from preflight.history.findings import Cause

CHECK = Run("run", "check", "site.yml", frozenset(["note"]), {})
APPLY = CHECK._replace(run_id="later", mode="apply")
BASIS = Basis(task="as written", login="pc")


@pytest.mark.parametrize(
    ("later", "is_pending"),
    [
        ({"status": "ok"}, False),
        ({"status": "skipped", "reason": Reason.WHEN_FALSE}, False),
        ({"status": "skipped", "reason": Reason.NOT_APPROVED}, True),
        ({"status": "failed"}, True),
    ],
)
def test_a_difference_without_a_basis_stays_until_the_task_is_in_order_or_not_needed(
    later, is_pending
):
    ledger = Ledger()
    ledger.finish_task(CHECK, TaskFinished(task="note", status="changed"))
    ledger.finish_task(CHECK, TaskFinished(task="note", **later))
    assert [entry.differs for entry in ledger.evidence.values()] == ([True] if is_pending else [])


def finish(ledger, run, status, *, task="note", basis=BASIS, **fields):
    ledger.finish_task(run, TaskFinished(task=task, status=status, basis=basis, **fields))


def begin_change(ledger, run, *, task="note", basis=BASIS):
    started = TaskStarted(task=task, name=task, module="", index=0, phase="apply", basis=basis)
    ledger.begin_change(run, started)


def end(ledger, run, status="ok"):
    ledger.finish_target(run, TargetFinished(status=status, counts=Counts()))


def keys(ledger):
    return [entry.key for entry in ledger.evidence.values()]


@pytest.mark.parametrize("earlier", ["ok", "changed"])
@pytest.mark.parametrize(("later", "cause"), [("failed", Cause.FAILED), ("cancelled", None)])
def test_a_check_without_a_result_keeps_what_was_pending(earlier, later, cause):
    ledger = Ledger()
    finish(ledger, CHECK, earlier)
    finish(ledger, CHECK, later)
    (entry,) = ledger.evidence.values()
    assert (entry.differs, entry.incomplete) == (earlier == "changed", cause)


@pytest.mark.parametrize(("run", "was_applied"), [(APPLY, True), (CHECK, False)])
def test_only_the_run_that_began_a_change_has_applied_it(run, was_applied):
    ledger = Ledger()
    begin_change(ledger, APPLY)
    finish(ledger, run, "ok")
    (entry,) = ledger.evidence.values()
    assert (entry.was_applied, entry.differs, entry.incomplete) == (was_applied, False, None)


def test_a_task_whose_condition_is_false_is_in_order():
    ledger = Ledger()
    finish(ledger, CHECK, "changed")
    finish(ledger, CHECK, "skipped", reason=Reason.WHEN_FALSE)
    (entry,) = ledger.evidence.values()
    assert (entry.is_disabled, entry.differs, entry.incomplete) == (True, False, None)


def test_a_change_voids_the_results_of_its_task_under_any_name_or_definition():
    ledger = Ledger()
    finish(ledger, CHECK, "ok", task="renamed", basis=Basis(task=BASIS.task, login="old"))
    finish(ledger, CHECK, "ok", basis=Basis(task="before an edit", login="pc"))
    finish(ledger, CHECK, "ok", task="other", basis=Basis(task="other", login="pc"))
    finish(ledger, CHECK, "changed", task="old release", basis=None)
    begin_change(ledger, APPLY)
    assert keys(ledger) == ["other", "old release", "note"]


@pytest.mark.parametrize(
    ("run", "status", "is_forgotten"),
    [
        (CHECK, "ok", True),
        (CHECK, "failed", False),
        (CHECK._replace(playbook="other.yml"), "ok", False),
        (CHECK._replace(keys=frozenset()), "ok", False),  # as recorded by an earlier release
    ],
)
def test_a_removed_task_is_forgotten_once_its_playbook_has_succeeded(run, status, is_forgotten):
    ledger = Ledger()
    finish(ledger, CHECK, "changed", task="removed")
    end(ledger, run, status)
    assert keys(ledger) == ([] if is_forgotten else ["removed"])


def test_the_results_of_the_last_four_sets_of_variables_are_kept():
    ledger = Ledger()
    for variables in "abcdae":
        finish(ledger, CHECK, "ok", basis=Basis(task="", login="", variables=variables))
    end(ledger, CHECK)
    assert [entry.basis.variables for entry in ledger.evidence.values()] == list("cdae")


def test_the_end_of_an_older_run_does_not_finish_a_newer_one():
    ledger = Ledger()
    for run in (CHECK, APPLY):
        ledger.begin_run(run, "", None)
    end(ledger, CHECK)
    assert ledger.attempts["site.yml"].status == "unfinished"


def test_another_version_of_a_plugin_is_another_basis():
    assert with_plugin(BASIS, "one") != with_plugin(BASIS, "two")
    assert with_plugin(BASIS, "") == BASIS


@pytest.mark.parametrize(
    ("error", "summary"),
    [
        ("disk full\nmore", "disk full"),
        ("preflight-plugin-cms exited; stderr:\nTraceback\n  KeyError\n", "plugin cms: KeyError"),
        ("preflight-plugin-cms exited; stderr:\n", "preflight-plugin-cms exited; stderr:"),
    ],
)
def test_an_error_is_kept_as_the_line_that_names_its_cause(error, summary):
    task = TaskFinished(status="failed", module="cms", reason="plugin_start", error=error)
    assert summarize_error(with_facts(task)) == summary


@pytest.mark.parametrize(("later", "stays"), [("failed", True), ("cancelled", True), ("ok", False)])
def test_rejected_files_stay_until_a_complete_result_lacks_them(later, stays):
    ledger = Ledger()
    file = RejectedFile(path="hall/a.mp4", reason="damaged", has_earlier_version=True)
    finish(ledger, APPLY, "changed", rejected=[file])
    finish(ledger, CHECK, later)
    (entry,) = msgspec.json.decode(msgspec.json.encode(ledger), type=Ledger).evidence.values()
    assert entry.rejected == ({"hall/a.mp4": "damaged"} if stays else {})
    assert entry.has_earlier_version == ({"hall/a.mp4": True} if stays else {})


def test_a_stored_ledger_opens():
    stored = """{
        "attempts": {"site.yml": ["noon", "run", "apply", "ok", 7, 1]},
        "evidence": {"id": ["site.yml", "note", "Note", "noon", "run", null, 2, true, "died"]},
        "writes": {"path": ["value", 2, "Note", "noon", "run"]}
    }"""
    ledger = msgspec.json.decode(stored, type=Ledger)
    assert (ledger.attempts["site.yml"].mode, ledger.writes["path"].name) == ("apply", "Note")
    assert (ledger.evidence["id"].differs, ledger.evidence["id"].incomplete) == (True, Cause.DIED)


@pytest.mark.parametrize("seed", range(5))
def test_change_drops_exactly_the_evidence_of_its_task(seed):
    choose, ledger = random.Random(seed).choice, Ledger()
    for step in range(400):
        task = choose("abcd")
        basis = msgspec.structs.replace(BASIS, task=choose("wxyz"), variables=choose("12"))
        if step % 50 == 0:
            ledger = msgspec.json.decode(msgspec.json.encode(ledger), type=Ledger)
        if step % 4:
            event = TaskFinished(task=task, status="changed", basis=choose([basis, basis, None]))
            ledger.finish_task(CHECK, event)
            continue
        others = [
            entry
            for entry in ledger.evidence.values()
            if entry.basis is None or (entry.key != task and entry.basis.task != basis.task)
        ]
        begin_change(ledger, APPLY, task=task, basis=basis)
        assert list(ledger.evidence.values())[:-1] == others

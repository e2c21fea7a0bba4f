"""What a target's note says about halts and soaks, and which run it blames."""

import pytest
from msgspec.structs import replace

from preflight.notes import halts
from preflight.notes.settings import NoteSettings
from preflight.notes.storage import Halt, Note, Origin

GOOD, BAD, LATER = (
    NoteSettings(run_id=name, started_at=f"2027-01-0{day}T12:00:00Z", origin=Origin(user=user))
    for day, name, user in [(1, "good", "anna"), (2, "bad", "ben"), (3, "later", "cleo")]
)
RUNS = GOOD.run, BAD.run, LATER.run
TASKS = frozenset({"page", "volume"})
HALT = Halt(run=BAD.run, target="a", tasks=TASKS, digest="digest", suspects=TASKS)
OTHER_HALT = replace(HALT, target="z")


def recovered():
    """The bad run has broken the target, which looks healthy again after a restart."""
    note = Note(runs=(GOOD.run, BAD.run))
    note = halts.broken(BAD, note, note)
    return halts.healthy(LATER, note, in_rollout=False)


def blamed(note):
    return note.broken_by, note.broken_at, note.broken_origin.user


def test_a_repeated_soak_blames_the_run_that_made_the_change():
    found = recovered()
    assert blamed(halts.broken(LATER, found, found)) == ("bad", BAD.started_at, "ben")


def test_a_run_that_made_a_change_of_its_own_is_blamed():
    found = recovered()
    changed = replace(found, runs=(*found.runs, LATER.run))
    assert blamed(halts.broken(LATER, found, changed)) == ("later", LATER.started_at, "cleo")


def test_first_failure_is_blamed_on_this_run_even_without_a_change():
    note = Note(runs=(GOOD.run,))
    assert blamed(halts.broken(LATER, note, note)) == ("later", LATER.started_at, "cleo")


def test_restart_proves_nothing_but_a_soak_does():
    note = recovered()
    assert (note.broken_at, note.unproven_at) == ("", BAD.started_at)
    assert halts.was_broken(note)
    assert halts.proven(note) == Note(runs=note.runs)


def test_healthy_check_does_not_end_a_soak():
    note = Note(unproven_at=BAD.started_at)
    assert halts.healthy(LATER, note, in_rollout=False) == note


@pytest.mark.parametrize(
    ("fields", "expected"),
    [({"broken_at": "1"}, True), ({"broken_by": "bad"}, False), ({"unproven_at": "1"}, False)],
)
def test_neither_a_leftover_name_nor_an_interrupted_soak_means_broken(fields, expected):
    assert halts.was_broken(Note(**fields)) is expected


def earlier(**fields):
    changed_by = {"film": "good", "page": "bad", "volume": "later"}
    return halts.earlier_rollouts(Note(**{"runs": RUNS, "changed_by": changed_by} | fields), {})


def test_all_changes_since_the_breaking_one_are_suspect():
    found = earlier(broken_by="bad", broken_at=BAD.started_at)
    assert (found.suspect_runs, found.breaking_tasks) == ({BAD.run, LATER.run}, TASKS)
    assert (found.unproven_run, found.unproven_tasks) == (None, set())


def test_breaking_run_is_suspect_after_it_has_left_the_history():
    found = earlier(runs=(LATER.run,), broken_by="bad", broken_at=BAD.started_at)
    assert found.suspect_runs == {BAD.run, LATER.run}


def test_breaking_run_is_suspect_while_a_repair_is_under_way():
    found = earlier(broken_by="bad", broken_at=BAD.started_at, unproven_at=LATER.started_at)
    assert found.suspect_runs == {BAD.run, LATER.run}


def test_recovered_machine_owes_the_soak_of_the_breaking_run():
    found = earlier(broken_by="bad", unproven_at=BAD.started_at)
    assert (found.suspect_runs, found.breaking_tasks) == ({BAD.run, LATER.run}, set())
    assert (found.unproven_run, found.unproven_tasks) == (BAD.run, {"page"})


@pytest.mark.parametrize("fields", [{}, {"broken_by": "bad", "unproven_at": LATER.started_at}])
def test_sound_or_repaired_machine_suspects_only_its_last_run(fields):
    assert earlier(**fields).suspect_runs == {LATER.run}


def test_pass_overtakes_only_the_runs_before_it():
    assert earlier(passed_at=BAD.started_at).overtaken_runs == {GOOD.run}
    assert earlier().overtaken_runs == set()


def test_handler_is_to_blame_only_if_it_ran_without_its_cause():
    changed_by = {"film": "good", "page": "bad", "replay": "bad", "reload": "bad"}
    handlers = {"replay": ["film"], "reload": ["page"], "idle": ["film"]}
    note = Note(broken_by="bad", changed_by=changed_by)
    assert halts.earlier_rollouts(note, handlers).breaking_handlers == ("replay",)


def test_closing_touches_only_its_own_entry():
    repaired = replace(HALT, is_repaired=True)
    note = halts.with_halts([], [repaired], Note(halts=(HALT, OTHER_HALT)))
    assert note.halts == (repaired, OTHER_HALT)


@pytest.mark.parametrize(
    ("in_rollout", "has_tags", "passed_at"),
    [(True, False, LATER.started_at), (True, True, ""), (False, False, "")],
)
def test_only_a_rollout_without_tags_counts_as_passed(in_rollout, has_tags, passed_at):
    settings = replace(LATER, has_tags=has_tags)
    assert halts.healthy(settings, Note(), in_rollout=in_rollout).passed_at == passed_at


def test_failed_soak_takes_back_only_its_own_pass():
    found = Note(passed_at=GOOD.started_at, halts=(HALT, replace(OTHER_HALT, has_gone_on=True)))
    passed = halts.healthy(LATER, found, in_rollout=True)
    note = halts.broken(LATER, found, passed)
    assert (note.passed_at, note.halts) == (found.passed_at, found.halts)

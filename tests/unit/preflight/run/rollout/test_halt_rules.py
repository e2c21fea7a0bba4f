"""The decisions about a halt, as tables."""

import pytest
from msgspec.structs import replace

from preflight.notes.answers import EarlierRollouts
from preflight.notes.halts import with_halts
from preflight.notes.settings import NoteSettings
from preflight.notes.storage import Halt, Note, Run
from preflight.run.rollout.halt_rules import RolloutHalts, goes_first, known_halts

RUN, OTHER_RUN = Run("bad", "2026-03-01"), Run("other", "2099-01-01")
HALT = Halt(
    run=RUN,
    target="a",
    tasks=frozenset({"setting", "volume", "proved"}),
    digest="digest",
    suspects=frozenset({"setting", "volume"}),
)
GONE_ON = replace(HALT, has_gone_on=True)


def open_entries(notes, *recorded):
    return [halt for halt in known_halts(notes.values(), recorded) if halt.is_open]


@pytest.mark.parametrize(
    ("note", "is_open"),
    [
        (EarlierRollouts(), True),
        (EarlierRollouts(passed_at="2026-02-01"), True),
        (EarlierRollouts(passed_at="2026-04-01"), False),
        (EarlierRollouts(passed_at="2026-04-01", unproven_at="2026-04-01"), True),
        (EarlierRollouts(passed_at="2026-04-01", halts=(HALT,)), True),
        (EarlierRollouts(halts=(GONE_ON,)), False),
    ],
)
def test_recorded_halt_counts_unless_a_note_shows_its_end_or_a_later_pass(note, is_open):
    assert bool(open_entries({"b": note}, HALT)) is is_open


def test_record_closes_no_later_halt_of_a_run_with_the_same_id():
    later = replace(HALT, run=Run(RUN.id, "2026-04-01"))
    assert open_entries({"b": EarlierRollouts(halts=(HALT, later))}, GONE_ON) == [later]


@pytest.mark.parametrize(
    ("settings", "not_approved", "closes"),
    [
        ({}, set(), True),
        ({}, {"page"}, True),
        ({}, {"volume"}, False),
        ({"has_tags": True, "skipped_tasks": {"page"}}, set(), True),
        ({"has_tags": True, "skipped_tasks": {"volume"}}, set(), False),
        ({"is_at_once": True}, set(), False),
    ],
)
def test_only_a_rollout_with_every_suspect_closes_a_halt(settings, not_approved, closes):
    tasks, halts = HALT.suspects | {"page"}, RolloutHalts()
    rollout = NoteSettings(has_waves=True, changing_tasks=tasks, awaitable=frozenset("ab"))
    halts.recall({"b": EarlierRollouts(halts=(HALT,))}, replace(rollout, **settings))
    halts.passed = {"a"}
    halts.close({"a": not_approved})
    assert halts.open == ([] if closes else [HALT])


@pytest.mark.parametrize(
    ("is_broken", "entries", "overtaken", "expected"),
    [
        (False, [HALT], [], False),
        (True, [HALT], [], True),
        (True, [HALT], [RUN], True),
        (True, [HALT, GONE_ON], [], False),
        (True, [replace(GONE_ON, run=OTHER_RUN)], [], True),
        (True, [replace(GONE_ON, target="z")], [], True),
        (True, [], [OTHER_RUN], True),
        (True, [], [RUN], False),
    ],
)
def test_who_goes_first(is_broken, entries, overtaken, expected):
    notes = {
        "a": EarlierRollouts(broken_at=RUN.started_at * is_broken, suspect_runs=frozenset({RUN})),
        "b": EarlierRollouts(
            passed_at=OTHER_RUN.started_at, halts=(*entries,), overtaken_runs=frozenset(overtaken)
        ),
    }
    assert goes_first("a", notes) is expected


def test_a_note_keeps_the_latest_twenty_entries_by_arrival_and_drops_spent_ones_first():
    halts = [replace(HALT, run=Run(f"run {n}", str(2099 - n))) for n in range(22)]
    halts[5] = replace(halts[5], suspects=frozenset())
    note = with_halts(halts[19:], [], Note(halts=(*halts[:20],)))
    assert note.halts == (*halts[1:5], *halts[6:])


@pytest.mark.parametrize(
    ("other", "expected"),
    [
        (EarlierRollouts(passed_at="1"), True),
        (EarlierRollouts(passed_at="2"), True),
        (EarlierRollouts(passed_at="3", unproven_at="3"), True),
        (EarlierRollouts(passed_at="3"), False),
    ],
)
def test_interrupted_soak_goes_first_until_another_machine_ends_a_later_one(other, expected):
    assert goes_first("a", {"a": EarlierRollouts(unproven_at="2"), "b": other}) is expected


@pytest.mark.parametrize("ended", [GONE_ON, replace(HALT, is_repaired=True)])
def test_one_copy_of_an_entry_ends_the_wait_for_all(ended):
    other = replace(HALT, target="z")
    notes = {"b": EarlierRollouts(halts=(HALT, other)), "c": EarlierRollouts(halts=(ended,))}
    assert open_entries(notes) == [other]


def test_machine_that_has_got_all_suspects_waits_for_nobody():
    assert open_entries({"b": EarlierRollouts(halts=(replace(HALT, suspects=frozenset()),))}) == []

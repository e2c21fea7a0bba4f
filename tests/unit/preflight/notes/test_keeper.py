"""What one run reads from a target's note, and what it leaves there."""

import os
from pathlib import Path
from unittest.mock import patch

import msgspec
import pytest
from msgspec.structs import replace

from preflight.events import CheckOutcome, HealthChecked
from preflight.interfaces.target import Account
from preflight.notes.answers import Stop
from preflight.notes.keeper import NoteKeeper
from preflight.notes.settings import NoteSettings
from preflight.notes.storage import Due, Halt, Note, Run, decode_note
from preflight.targets.local.target import LocalTarget

GOOD, BAD, OTHER, THIS = Run("good", "1"), Run("bad", "2"), Run("other", "3"), Run("this", "4")
TASKS = frozenset({"page", "volume"})
ROLLOUT = NoteSettings(
    run_id=THIS.id, started_at=THIS.started_at, changing_tasks=TASKS, has_waves=True, may_write=True
)
HALT = Halt(run=BAD, target="a", tasks=TASKS, digest="digest", suspects=TASKS)
BROKE = Stop(run=BAD, origin=None, tasks=TASKS, is_broken=True)
SOAKED = replace(BROKE, is_broken=False)

EMPTY = Note()
SOUND = Note(runs=(GOOD, BAD), changed_by={"volume": GOOD.id, "page": BAD.id})
BROKEN = replace(SOUND, broken_at=BAD.started_at, broken_by=BAD.id)
SOAKING = replace(SOUND, unproven_at=BAD.started_at)
OVERTAKEN = replace(SOUND, runs=(GOOD, BAD, OTHER))


class Machine:
    """A local target, with direct access to the file of its note."""

    def __init__(self, target):
        self.target = NoteKeeper(ROLLOUT).attach(target)
        self.file = Path(os.environ["XDG_STATE_HOME"], "preflight-tui/notes", target.note_file)
        self.file.parent.mkdir(parents=True)

    @property
    def note(self):
        return decode_note(self.file.read_text())

    @note.setter
    def note(self, note):
        self.file.write_bytes(msgspec.json.encode(note))

    def keeper(self, note=EMPTY, **settings):
        keeper = NoteKeeper(replace(ROLLOUT, **settings))
        self.log_in(keeper, note)
        return keeper

    def log_in(self, keeper, note):
        self.note = note
        with patch.object(LocalTarget, "account", Account(note=self.file.read_text())):
            keeper.open(self.target)


@pytest.fixture
async def machine():
    async with LocalTarget("b") as target:
        yield Machine(target)


async def play(keeper, steps):
    """Take steps such as ``change`` or ``after:unhealthy``. ``end`` is a soak's last check."""
    results, health = {}, None
    for step in steps.split():
        if step == "change":
            await keeper.before_change("page")
            continue
        name, _, verdict = step.partition(":")
        screen = CheckOutcome(key="screen", name="Screen", verdict="healthy", is_closed=True)
        health = HealthChecked(
            phase="soak" if name == "end" else name,
            verdict={"": "healthy", "dark": "healthy", "none": None}.get(verdict, verdict),
            checks=[screen] if verdict == "dark" else [],
        )
        health = await keeper.note_health(health, results, ends_soak=name == "end")
        results[health.phase] = health
    return health


def state_of(note):
    if note.broken_at:
        return f"broken by {note.broken_by}"
    owed = {run.started_at: f"owes the soak of {run.id}" for run in (BAD, THIS)}
    return owed[note.unproven_at] if note.unproven_at else "sound"


@pytest.mark.parametrize(
    ("steps", "expected"),
    [
        ("before change after:unhealthy", "broken by this"),
        ("before change after:unknown", "broken by this"),
        ("before:unhealthy change after soak:unhealthy", "broken by this"),
        ("before:unhealthy change after:unhealthy", "sound"),
        ("before before:unhealthy", "sound"),
        ("change after after:unhealthy", "sound"),
    ],
)
async def test_only_a_rollout_that_saw_it_healthy_breaks_a_machine(machine, steps, expected):
    await play(machine.keeper(SOUND), steps)
    assert state_of(machine.note) == expected


@pytest.mark.parametrize(
    ("note", "steps", "expected"),
    [
        (SOUND, "before change", "owes the soak of this"),
        (SOUND, "before change after soak", "owes the soak of this"),
        (SOUND, "before change after end", "sound"),
        (SOUND, "before after soak", "sound"),
        (BROKEN, "before:unhealthy change after", "owes the soak of this"),
        (BROKEN, "before:unhealthy change after end", "sound"),
    ],
)
async def test_soak_is_owed_from_the_change_to_its_last_check(machine, note, steps, expected):
    await play(machine.keeper(note, has_soak=True), steps)
    assert state_of(machine.note) == expected


@pytest.mark.parametrize(
    ("note", "steps", "has_tags", "expected"),
    [
        (SOAKING, "before", False, "owes the soak of bad"),
        (SOAKING, "after", False, "owes the soak of bad"),
        (SOAKING, "before after", False, "sound"),
        (BROKEN, "change after", False, "owes the soak of bad"),
        (BROKEN, "after:none", False, "broken by bad"),
        (BROKEN, "before after", True, "owes the soak of bad"),
        (BROKEN, "before after", False, "sound"),
    ],
)
async def test_without_a_soak_only_a_whole_rollout_proves_a_repair(
    machine, note, steps, has_tags, expected
):
    await play(machine.keeper(note, has_tags=has_tags), steps)
    assert state_of(machine.note) == expected


async def test_dark_screen_proves_no_repair(machine):
    await play(machine.keeper(BROKEN, has_soak=True), "before:dark change after:dark end:dark")
    assert state_of(machine.note) == "broken by bad"


async def test_wave_that_ends_before_its_soak_proves_no_repair(machine):
    keeper = machine.keeper(BROKEN, has_soak=True)
    before = await play(keeper, "before")
    await keeper.note_health(replace(before, phase="after"), {"before": before}, ends_soak=True)
    assert state_of(machine.note) == "owes the soak of bad"


def test_recovery_takes_a_broken_machine_and_a_soak(machine):
    assert machine.keeper(BROKEN, has_soak=True).can_prove_recovery
    assert not machine.keeper(BROKEN).can_prove_recovery
    assert not machine.keeper(SOAKING, has_soak=True).can_prove_recovery


@pytest.mark.parametrize(
    ("unchecked", "has_tags", "expected"),
    [("b", False, "sound"), ("b", True, "broken by bad"), ("c", False, "broken by bad")],
)
async def test_machine_without_checks_is_proven_by_a_whole_apply(
    machine, unchecked, has_tags, expected
):
    await machine.keeper(BROKEN, unchecked={unchecked}, has_tags=has_tags).settle([], {})
    assert state_of(machine.note) == expected


@pytest.mark.parametrize(
    ("steps", "runs", "changed_by"),
    [
        ("change", (THIS, OTHER), "other"),
        ("after", (OTHER,), "other"),
        ("before", (THIS, OTHER), "other"),
        ("before", (OTHER,), ""),
        ("after", (BAD,), ""),
        ("change", (GOOD, OTHER, THIS), ""),
        ("change", (), ""),
    ],
)
async def test_soak_names_another_run_that_has_changed_the_machine_since(
    machine, steps, runs, changed_by
):
    keeper = machine.keeper(SOUND)
    await play(keeper, steps)
    machine.note = Note(runs=runs, halts=(HALT,))
    assert (await play(keeper, "soak")).changed_by == changed_by


async def test_soak_does_not_prove_another_runs_change(machine):
    keeper = machine.keeper()
    await play(keeper, "change")
    machine.note = theirs = Note(runs=(THIS, OTHER), unproven_at=OTHER.started_at)
    await play(keeper, "end")
    assert machine.note == theirs


async def test_write_keeps_a_halt_that_was_noted_meanwhile(machine):
    keeper = machine.keeper()
    machine.note = Note(halts=(HALT,))
    await play(keeper, "change")
    assert machine.note == Note(runs=(THIS,), halts=(HALT,))


async def test_unreadable_note_does_not_erase_what_is_known(machine):
    keeper = machine.keeper(Note(halts=(HALT,)))
    machine.file.write_text("damaged")
    await play(keeper, "soak")
    assert keeper.earlier_rollouts.halts == (HALT,)


async def test_store_tells_whether_the_machine_has_the_note(machine):
    keeper = machine.keeper()
    assert await keeper.store(lambda _: SOUND)
    machine.file.parent.rename(machine.file.parent.with_name("moved"))
    machine.file.parent.touch()
    assert not await keeper.store(lambda _: BROKEN)


async def test_only_news_costs_a_round_trip(machine, monkeypatch):
    keeper, scripts, run = machine.keeper(), [], machine.target.exec

    async def counted(script, **options):
        scripts.append(script)
        return await run(script, **options)

    monkeypatch.setattr(machine.target, "exec", counted)
    await keeper.before_change("read-only")
    await play(keeper, "before")
    assert scripts == []
    await play(keeper, "change change")
    assert len(scripts) == 1
    machine.target.note_file = ""
    await play(keeper, "soak")
    assert len(scripts) == 1


@pytest.mark.parametrize(
    ("note", "settings", "is_written"),
    [
        (SOUND, {"may_write": False}, False),
        (EMPTY, {"has_waves": False}, False),
        (SOUND, {"has_waves": False}, True),
        (EMPTY, {"has_waves": False, "handlers": {"reload": ["page"]}}, True),
    ],
)
async def test_check_writes_nothing_and_a_simple_apply_starts_no_note(
    machine, note, settings, is_written
):
    await play(machine.keeper(note, **settings), "change")
    assert (THIS in machine.note.runs) is is_written


async def test_keeper_without_a_connection_notes_nothing():
    keeper = NoteKeeper(ROLLOUT)
    await play(keeper, "before change soak:unhealthy")
    assert (keeper.own_stop, keeper.earlier_rollouts.halts, keeper.overtaken_tasks()) == (
        None,
        (),
        {},
    )


def test_note_has_the_name_that_earlier_releases_gave_it():
    assert (
        NoteKeeper(ROLLOUT).attach(LocalTarget("b")).note_file
        == "6b76aae7e90088e74588536de8c7265d.json"
    )
    assert not NoteKeeper().attach(LocalTarget("b")).note_file


async def test_halted_task_that_passes_here_closes_no_halt(machine):
    keeper = machine.keeper(Note(halts=(HALT,)))
    await play(keeper, "change")
    machine.log_in(keeper, machine.note)
    await play(keeper, "after")
    assert machine.note.halts == (HALT,)


async def test_note_has_the_last_run_of_each_task_as_far_as_its_history_reaches(machine):
    note = replace(SOUND, changed_by={"volume": "good", "film": "forgotten"})
    keeper = machine.keeper(note)
    await keeper.settle([], {"volume": "ok", "read-only": "changed"})
    assert machine.note == note
    await keeper.settle([], {"page": "changed"})
    assert machine.note.changed_by == {"volume": "good", "page": "this"}


def test_handler_learns_only_of_its_own_restarts(machine):
    own, other = Due("reload", "page", "bad"), Due("replay", "film", "bad")
    assert machine.keeper(Note(done=(own, other))).about_handler("reload").done == [own]


@pytest.mark.parametrize(
    ("note", "recorded", "expected"),
    [
        (BROKEN, None, replace(BROKE, tasks={"page"})),
        (replace(BROKEN, runs=(BAD,)), None, replace(BROKE, tasks={"page"})),
        (replace(BROKEN, runs=OVERTAKEN.runs), None, replace(BROKE, tasks=set())),
        (SOAKING, None, None),
        (EMPTY, BROKE, BROKE),
        (SOUND, BROKE, None),
        (SOAKING, SOAKED, SOAKED),
        (OVERTAKEN, SOAKED, None),
    ],
)
def test_note_beats_the_recorded_stop_where_it_shows_what_followed(
    machine, note, recorded, expected
):
    assert machine.keeper(note, recorded_stops={"b": recorded}).own_stop == expected


async def test_own_change_ends_the_recorded_stop(machine):
    keeper = machine.keeper(SOAKING, recorded_stops={"b": SOAKED})
    await play(keeper, "change")
    assert keeper.own_stop is None


@pytest.mark.parametrize(
    ("runs", "known", "expected"),
    [
        ((GOOD, BAD, OTHER), [], {"page": "other"}),
        ((BAD, GOOD), [], {"volume": "good"}),  # the order beats the clocks
        ((Run("good", BAD.started_at), OTHER), [], {"page": "other"}),
        ((BAD, OTHER), ["other"], {}),
        ((BAD, OTHER, THIS), [], {}),
    ],
)
def test_retry_knows_the_tasks_that_another_checkout_has_applied_since(
    machine, runs, known, expected
):
    note = Note(runs=runs, changed_by={"volume": "good", "film": "bad", "page": "other"})
    assert machine.keeper(note, retried={"b": BAD}, known_runs=known).overtaken_tasks() == expected


def test_retry_finds_the_latest_other_run(machine):
    keeper = machine.keeper(OVERTAKEN, retried={"b": Run("first", "0")})
    assert keeper.overtaking_run == "other"

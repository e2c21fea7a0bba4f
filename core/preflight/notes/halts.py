"""The rules by which a note tracks halts and unfinished soaks. ``__init__.py`` defines the terms.

``keeper.py`` and ``engine/halts.py`` call these pure functions. ``found`` is the note
before this run's changes, and ``note`` is the note as it is now. Each row below has an event, and
its effect on the note of the target ("it"):

=============================================  ===========================================
a rollout is about to change a healthy target  its soak is noted as unfinished
a rollout leaves a healthy target failing      it is noted as broken instead
an apply finds it healthy                      it is no longer broken, but owes a soak
it passes its wave in a rollout                it owes none
a rollout stops early, at any target           that adds an entry, with the suspect tasks
a rollout closes a halt                        the entry is marked as repaired or gone on
=============================================  ===========================================

A restart can make a broken target look healthy for a while. So ``broken_by`` stays in the note
until the target has passed a soak, and only the time moves from ``broken_at`` to ``unproven_at``.
Release 0.10 reads that as an interrupted soak, and also begins its next rollout there.

An unfinished soak is noted before the first change, and removed by the soak's last check. If no
machine was waiting at a halt, the other machines count as having moved on once they pass a later
rollout. The controllers' clocks decide whether they have passed a rollout since. Releases before
0.10 drop parts of a note when they write it.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from msgspec.structs import replace

from preflight.notes.answers import EarlierRollouts
from preflight.notes.settings import NoteSettings
from preflight.notes.storage import Halt, Note, Run

MAX_HALTS = 20


def earlier_rollouts(note: Note, handlers: Mapping[str, list[str]]) -> EarlierRollouts:
    """Summarise a note for the rollout. ``handlers`` maps each handler's key to its causes."""
    broke, starts = _breaking_run(note), [run.started_at for run in note.runs]
    since = note.runs[note.runs.index(broke) :] if broke in note.runs else note.runs
    suspect_runs = {broke, *since} if broke else note.runs[-1:]
    breaking_runs = {run.id for run in suspect_runs if note.broken_at}
    last_pass = starts.index(note.passed_at) if note.passed_at in starts else 0
    ran = {task for task, run in note.changed_by.items() if run == note.broken_by}
    restarts = tuple(key for key in handlers if key in ran and ran.isdisjoint(handlers[key]))
    unproven = next((run for run in note.runs if run.started_at == note.unproven_at), None)
    unproven_tasks = (t for t, by in note.changed_by.items() if unproven and by == unproven.id)
    return EarlierRollouts(
        unproven_run=unproven,
        unproven_tasks=note.unproven_tasks.union(unproven_tasks),
        unproven_at=note.unproven_at,
        broken_at=note.broken_at,
        passed_at=note.passed_at,
        halts=note.halts,
        suspect_runs=frozenset(suspect_runs),
        overtaken_runs=frozenset(note.runs[:last_pass]),
        breaking_tasks=frozenset(t for t, by in note.changed_by.items() if by in breaking_runs),
        breaking_handlers=restarts,
    )


def was_broken(note: Note) -> bool:
    """Return whether a rollout broke the target, and it has passed no soak since."""
    return bool(note.broken_at or (note.broken_by and note.unproven_at))


def _breaking_run(note: Note) -> Run | None:
    """Return the rollout that broke the target, unless the soak that it owes is a later one's."""
    others = (run.started_at for run in note.runs if run.id != note.broken_by)
    if note.broken_at or (was_broken(note) and note.unproven_at not in others):
        return Run(note.broken_by, note.broken_at or note.unproven_at)
    return None


def with_halts(opened: Iterable[Halt], closed: Iterable[Halt], note: Note) -> Note:
    """Add the missing entries, and close others. Above the limit, drop closed entries first."""
    entries = {halt.key: halt for halt in note.halts}
    for halt in closed:
        if (own := entries.get(halt.key)) and not own.is_closed:
            entries[own.key] = replace(
                own, has_gone_on=halt.has_gone_on, is_repaired=halt.is_repaired
            )
    for halt in opened:
        entries.setdefault(halt.key, halt)
    kept = sorted(entries.values(), key=lambda halt: halt.is_open)[-MAX_HALTS:]
    return replace(note, halts=tuple(halt for halt in entries.values() if halt in kept))


def healthy(settings: NoteSettings, note: Note, *, in_rollout: bool) -> Note:
    """Return the note after a healthy check. A broken target becomes unproven."""
    if in_rollout and not (settings.has_tags or settings.is_at_once):
        note = replace(note, passed_at=settings.started_at)
    return replace(note, broken_at="", unproven_at=note.unproven_at or note.broken_at)


def broken(settings: NoteSettings, found: Note, note: Note) -> Note:
    """Return the note after a rollout has left a previously healthy target failing.

    This also takes back what ``healthy`` has noted earlier in the same run.
    """
    run, origin = settings.run, settings.origin
    earlier = next((each for each in note.runs if each.id == note.broken_by), None)
    if earlier and run not in note.runs:  # this one only repeated the soak
        run, origin = earlier, note.broken_origin
    return replace(
        note,
        broken_at=run.started_at,
        broken_by=run.id,
        broken_origin=origin,
        unproven_at="",
        passed_at=found.passed_at,  # a failed soak takes the pass back
    )


def proven(note: Note) -> Note:
    """Return the note of a target that is not broken and has no soak left to pass."""
    note = replace(note, broken_at="", broken_by="", broken_origin=None)
    return replace(note, unproven_at="", unproven_tasks=frozenset())

"""The rules for the halts and the soak in a note. ``found`` is the note before this run's changes.

=============================================  ===========================================
a rollout is about to change a healthy target  its soak is noted as unfinished
a rollout leaves a healthy target failing      it is noted as broken instead
an apply finds it healthy                      it is no longer broken
that apply will not check it again in a soak   its soak is no longer unfinished
a rollout breaks another target and halts      that adds an entry, with the suspect tasks
a suspect is about to make a change            it leaves the entry, and the others stay
=============================================  ===========================================
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping

from msgspec.structs import replace

from preflight.notes.answers import EarlierRollouts
from preflight.notes.settings import NoteSettings
from preflight.notes.storage import Halt, Note, Run

MAX_HALTS = 20


def earlier_rollouts(note: Note, handlers: Mapping[str, list[str]]) -> EarlierRollouts:
    broke, starts = Run(note.broken_by, note.broken_at), [run.started_at for run in note.runs]
    since = note.runs[note.runs.index(broke) :] if broke in note.runs else note.runs
    suspect_runs = {broke, *since} if note.broken_at else note.runs[-1:]
    breaking_runs = {run.id for run in suspect_runs if note.broken_at}
    last_pass = starts.index(note.passed_at) if note.passed_at in starts else 0
    ran = {task for task, run in note.changed_by.items() if run == note.broken_by}
    restarts = tuple(key for key in handlers if key in ran and ran.isdisjoint(handlers[key]))
    unproven = next((run for run in note.runs if run.started_at == note.unproven_at), None)
    unproven_tasks = (t for t, by in note.changed_by.items() if unproven and by == unproven.id)
    return EarlierRollouts(
        unproven_run=unproven,
        unproven_tasks=frozenset(unproven_tasks),
        unproven_at=note.unproven_at,
        broken_at=note.broken_at,
        passed_at=note.passed_at,
        halts=note.halts,
        suspect_runs=frozenset(suspect_runs),
        overtaken_runs=frozenset(note.runs[:last_pass]),
        breaking_tasks=frozenset(t for t, by in note.changed_by.items() if by in breaking_runs),
        breaking_handlers=restarts,
    )


def with_halts(halts: Iterable[Halt], note: Note) -> Note:
    """Add the entries that a note lacks. To make room, those without suspects go first."""
    known = {halt.key for halt in note.halts}
    entries = [*note.halts, *(halt for halt in halts if halt.key not in known)]
    kept = sorted(entries, key=lambda halt: bool(halt.suspects))[-MAX_HALTS:]
    return replace(note, halts=tuple(halt for halt in entries if halt in kept))


def without_suspects(halts: Collection[Halt], tasks: Collection[str], note: Note) -> Note:
    keys, gone = {halt.key for halt in halts}, set(tasks)
    entries = (replace(h, suspects=h.suspects - gone) if h.key in keys else h for h in note.halts)
    return replace(note, halts=tuple(entries))


def with_repairs(halts: Collection[Halt], note: Note) -> Note:
    keys = {halt.key for halt in halts}
    entries = (replace(h, is_repaired=True) if h.key in keys else h for h in note.halts)
    return replace(note, halts=tuple(entries))


def healthy(settings: NoteSettings, found: Note, note: Note, *, in_rollout: bool) -> Note:
    if in_rollout and not settings.has_tags:
        note = replace(note, passed_at=settings.started_at)
    halts = (_after_pass(settings, found, halt, in_rollout=in_rollout) for halt in note.halts)
    return replace(not_broken(note), halts=tuple(halts))


def broken(settings: NoteSettings, found: Note, note: Note) -> Note:
    gone_on = {halt.key for halt in found.halts if halt.has_gone_on}
    return replace(
        note,
        broken_at=settings.run.started_at,
        broken_by=settings.run.id,
        broken_origin=settings.origin,
        unproven_at="",
        passed_at=found.passed_at,  # a failed soak takes the pass back
        halts=tuple(replace(halt, has_gone_on=halt.key in gone_on) for halt in note.halts),
    )


def not_broken(note: Note) -> Note:
    return replace(note, broken_at="", broken_by="", broken_origin=None)


def _after_pass(settings: NoteSettings, found: Note, halt: Halt, *, in_rollout: bool) -> Halt:
    """Note if the broken target was left out, or a suspect has proved harmless without it."""
    before = next((each for each in found.halts if each.key == halt.key), halt)
    has_got_suspect = halt.suspects != before.suspects
    if settings.has_tags:  # they may have left out the bad task
        goes_on = has_got_suspect and not halt.suspects
    else:
        goes_on = has_got_suspect or (in_rollout and halt.target in settings.left_out)
    return replace(halt, has_gone_on=True) if goes_on else halt

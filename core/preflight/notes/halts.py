"""The rules by which a note tracks halts and unfinished soaks. ``__init__.py`` defines the terms.

``keeper.py`` and ``engine/halted_changes.py`` call these pure functions. ``found`` is the note
before this run's changes, and ``note`` is the note as it is now. Each row below has an event, and
its effect on the note of the target ("it"):

=============================================  ===========================================
a rollout is about to change a healthy target  its soak is noted as unfinished
a rollout leaves a healthy target failing      it is noted as broken instead
an apply finds it healthy                      it is no longer broken, but owes a soak
it passes its wave in a rollout                it owes none
an apply without a soak finds it healthy       it owes none, unless it was broken
a rollout breaks another target and halts      that adds an entry, with the suspect tasks
a suspect is about to make a change            it leaves the entry, and the others stay
=============================================  ===========================================

A restart can make a broken target look healthy for a while. So ``broken_by`` stays in the note
until the target has passed a soak, and only the time moves from ``broken_at`` to ``unproven_at``.
Release 0.10 reads that as an interrupted soak, and also begins its next rollout there.

A suspect also leaves the entry if a rollout gives the machine the same change, and the suspect has
nothing to do. In an entry or a pending restart, a step that this release does not have stands for
its whole built-in action.

An unfinished soak is noted before the first change, and removed by the soak's last check. If no
machine was waiting at a halt, the other machines count as having moved on once they pass a later
rollout. The controllers' clocks decide whether they have passed a rollout since. Releases before
0.10 drop parts of a note when they write it.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping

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


def with_todays_steps(settings: NoteSettings, note: Note) -> Note:
    """Replace each suspect step that this release does not have with today's steps of its action.

    Only steps that can make a change are added, and no handlers.
    """
    entries: list[Halt] = []
    for halt in note.halts:
        steps = settings.builtin_steps.today(halt.suspects)
        eligible = halt.suspects | settings.changing_tasks.difference(settings.handlers)
        entries.append(replace(halt, suspects=steps & eligible))
    return replace(note, halts=tuple(entries))


def was_broken(note: Note) -> bool:
    """Return whether a rollout broke the target, and it has passed no soak since."""
    return bool(note.broken_at or (note.broken_by and note.unproven_at))


def _breaking_run(note: Note) -> Run | None:
    """Return the rollout that broke the target, unless the soak that it owes is a later one's."""
    others = (run.started_at for run in note.runs if run.id != note.broken_by)
    if note.broken_at or (was_broken(note) and note.unproven_at not in others):
        return Run(note.broken_by, note.broken_at or note.unproven_at)
    return None


def with_halts(halts: Iterable[Halt], note: Note) -> Note:
    """Add the missing entries. Above the limit, drop those without suspects first."""
    known = {halt.key for halt in note.halts}
    entries = [*note.halts, *(halt for halt in halts if halt.key not in known)]
    kept = sorted(entries, key=lambda halt: bool(halt.suspects))[-MAX_HALTS:]
    return replace(note, halts=tuple(halt for halt in entries if halt in kept))


def without_suspects(halts: Collection[Halt], tasks: Collection[str], note: Note) -> Note:
    """Remove ``tasks`` from the suspects of these entries. The entries themselves stay."""
    keys, gone = {halt.key for halt in halts}, set(tasks)
    entries = (replace(h, suspects=h.suspects - gone) if h.key in keys else h for h in note.halts)
    return replace(note, halts=tuple(entries))


def with_repairs(halts: Collection[Halt], note: Note) -> Note:
    """Mark these entries as repaired, so that the target no longer waits for the broken one."""
    keys = {halt.key for halt in halts}
    entries = (replace(h, is_repaired=True) if h.key in keys else h for h in note.halts)
    return replace(note, halts=tuple(entries))


def healthy(settings: NoteSettings, found: Note, note: Note, *, in_rollout: bool) -> Note:
    """Return the note after a healthy check. A broken target becomes unproven."""
    if in_rollout and not settings.has_tags:
        note = replace(note, passed_at=settings.started_at)
    halts = (_after_pass(settings, found, halt, in_rollout=in_rollout) for halt in note.halts)
    unproven_at = note.unproven_at or note.broken_at
    return replace(note, broken_at="", unproven_at=unproven_at, halts=tuple(halts))


def broken(settings: NoteSettings, found: Note, note: Note) -> Note:
    """Return the note after a rollout has left a previously healthy target failing.

    This also takes back what ``healthy`` has noted earlier in the same run.
    """
    gone_on = {halt.key for halt in found.halts if halt.has_gone_on}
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
        halts=tuple(replace(halt, has_gone_on=halt.key in gone_on) for halt in note.halts),
    )


def proven(note: Note) -> Note:
    """Return the note of a target that is not broken and has no soak left to pass."""
    return replace(note, broken_at="", broken_by="", broken_origin=None, unproven_at="")


def _after_pass(settings: NoteSettings, found: Note, halt: Halt, *, in_rollout: bool) -> Halt:
    """Return an entry after a healthy check, with ``has_gone_on`` set if its wait is over.

    The wait is over if this run gave the target a suspect, which has thus proved harmless, or if a
    rollout excluded the broken target by name. With tags, no suspect may be left.
    """
    before = next((each for each in found.halts if each.key == halt.key), halt)
    has_got_suspect = halt.suspects != before.suspects
    if settings.has_tags:  # they may have left out the bad task
        goes_on = has_got_suspect and not halt.suspects
    else:
        goes_on = has_got_suspect or (in_rollout and halt.target in settings.left_out)
    return replace(halt, has_gone_on=True) if goes_on else halt

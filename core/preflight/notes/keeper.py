"""Keep one target's note during a run.

The note says what last happened on the target, and comes with the login. It beats the controller's
record only where it names the recorded run and shows what followed, so a note that could not be
written cancels nothing. An apply without waves or handlers starts no note, but updates one.

=========================================  ===============================================
a task is about to make a change           the run is noted, and the task's handlers are due
the target's tasks have ended              only those stay that the state still has as due
a handler has run for another controller   that entry is done, so its state can drop it
a rollout leaves a healthy target failing  it is noted as broken
an apply finds it healthy                  it is no longer broken
a rollout breaks another target and halts  that adds an entry, with the suspect tasks
a suspect is about to make a change        it leaves the entry, and the others stay
=========================================  ===============================================
"""

from __future__ import annotations

import asyncio
import hashlib
from collections.abc import Callable, Collection, Iterable, Mapping
from functools import partial
from typing import TypeVar

import msgspec
from msgspec.structs import replace

from preflight.events import Basis, HealthChecked, HealthPhase
from preflight.interfaces.target import Target
from preflight.notes.answers import EarlierRollouts, NotedHandler, Stop
from preflight.notes.storage import (
    Due,
    Halt,
    Note,
    Origin,
    Run,
    decode_note,
    exchange,
    read_file,
    write_file,
)
from preflight.warnings import NamedWarning, Warn

T = TypeVar("T")

_MAX_HISTORY = 100
MAX_HALTS = 20


class NoteSettings(msgspec.Struct, frozen=True, kw_only=True):
    """What the keepers of one run share. Tasks are given by their keys."""

    project: str = ""
    playbook: str = ""
    run_id: str = ""
    started_at: str = ""
    reviewed_at: str = ""
    known_runs: frozenset[str] = frozenset()
    retried: dict[str, Run | None] = {}  # by target that has tasks left
    retried_bases: dict[str, Basis] = {}  # by task; a part that differed between targets is empty
    recorded_stops: dict[str, Stop] = {}  # by target, as this controller has recorded them
    recorded_halts: dict[str, tuple[Halt, ...]] = {}  # by target, in case it has no note
    left_out: frozenset[str] = frozenset()  # the targets that are excluded by name
    unchecked: frozenset[str] = frozenset()  # the targets without health checks
    origin: Origin = Origin()  # of this run
    has_tags: bool = False
    changing_tasks: frozenset[str] = frozenset()
    handlers: dict[str, list[str]] = {}  # with their causes
    definitions: dict[str, str] = {}  # the digest of each handler as it is written
    has_waves: bool = False
    has_fleet: bool = False  # it has several targets, and so could have waves
    may_write: bool = False


class NoteKeeper:
    """Other runs may write the note too, so a write takes over what they have noted meanwhile."""

    def __init__(
        self,
        settings: NoteSettings | None = None,
        warn: Callable[[NamedWarning], None] = lambda _: None,
    ) -> None:
        self._settings = settings or NoteSettings()
        self._warn = warn
        self._run = Run(self._settings.run_id, self._settings.started_at)
        self._target: Target | None = None
        self._found = self._note = Note()  # before this run's first change, and now
        self._stored: Note = Note()  # as last read or written
        self._stored_text = msgspec.json.encode(self._stored)  # its sets may be in any order
        self._has_changed = False
        self._changed_by = ""  # another run, since this one's first change
        self._handlers_asked: set[str] = set()  # the handlers that the state has been told about
        self._writing = asyncio.Lock()  # background tasks share the note

    def attach(self, target: Target) -> Target:
        """Have a new target's login bring the note, and return the target."""
        if self._settings.run_id:
            key = repr([self._settings.project, self._settings.playbook, target.name]).encode()
            target.note_file = f"{hashlib.sha256(key).hexdigest()[:32]}.json"
        return target

    def open(self, target: Target) -> None:
        """Use this connection from now on."""
        is_first, self._target = self._target is None, target
        if not self._has_changed:
            self._found = self._take_over(target.account.note)
        if is_first and (others := self._runs_since_retried()):
            self._warn(
                Warn.CHECKOUT_OUTDATED.saying(
                    f"run {others[-1]} of another checkout has changed this target since the run "
                    "that you retry: this checkout may be out of date"
                )
            )

    @property
    def may_write(self) -> bool:
        settings = self._settings
        return settings.may_write and bool(
            settings.has_waves or settings.handlers or self._note != Note()
        )

    @property
    def earlier_rollouts(self) -> EarlierRollouts:
        note, handlers = self._note, self._settings.handlers
        broke, starts = Run(note.broken_by, note.broken_at), [run.started_at for run in note.runs]
        since = note.runs[note.runs.index(broke) :] if broke in note.runs else note.runs
        suspect_runs = {broke, *since} if note.broken_at else note.runs[-1:]
        breaking_runs = {run.id for run in suspect_runs if note.broken_at}
        last_pass = starts.index(note.passed_at) if note.passed_at in starts else 0
        ran = {task for task, run in note.changed_by.items() if run == note.broken_by}
        restarts = tuple(key for key in handlers if key in ran and ran.isdisjoint(handlers[key]))
        return EarlierRollouts(
            has_later_apply=self._has_apply_since_halt(),
            broken_at=note.broken_at,
            passed_at=note.passed_at,
            halts=note.halts,
            suspect_runs=frozenset(suspect_runs),
            overtaken_runs=frozenset(note.runs[:last_pass]),
            breaking_tasks=frozenset(t for t, by in note.changed_by.items() if by in breaking_runs),
            breaking_handlers=restarts,
        )

    @property
    def halts(self) -> tuple[Halt, ...]:
        """The note's entries. The record stands in only if there is no note at all."""
        if self._note == Note():
            return self._settings.recorded_halts.get(self._name, ())
        return self._note.halts

    @property
    def own_stop(self) -> Stop | None:
        """The rollout that has stopped at this target. No note tells of an interrupted soak."""
        note, recorded = self._note, self._settings.recorded_stops.get(self._name)
        if note.broken_at:
            run, tasks = Run(note.broken_by, note.broken_at), self.earlier_rollouts.breaking_tasks
            if note.runs[-1:] != (run,):  # the note has only the last run of each task
                tasks = frozenset[str]()
            return Stop(run=run, origin=note.broken_origin, tasks=tasks, is_broken=True)
        if recorded is None or self._has_changed or self._has_apply_since_halt():
            return None
        return recorded if note == Note() or not recorded.is_broken else None

    @property
    def _name(self) -> str:
        return self._target.name if self._target else ""

    def overtaken_tasks(self) -> dict[str, str]:
        """Map the tasks that another checkout has applied since the retried run to its run."""
        others = self._runs_since_retried()
        return {task: run for task, run in self._found.changed_by.items() if run in others}

    def about_handler(self, handler: str) -> NotedHandler:
        settings, found = self._settings, self._found
        self._handlers_asked.add(handler)
        causes = [due.cause for due in self._due_from_other_controllers() if due.handler == handler]
        last_ran = found.definitions.get(handler)
        if found.broken_by and last_ran and last_ran not in settings.definitions.values():
            causes = causes or settings.handlers.get(handler, [])
        return NotedHandler(
            causes=causes if causes or found.settled_at > settings.reviewed_at else None,
            done=[due for due in found.done if due.handler == handler],
            has_later_apply=self._has_apply_since_halt(),
        )

    async def before_change(self, task: str) -> None:
        if task in self._settings.changing_tasks:
            await self._update(partial(self._with_change, task))
            self._has_changed = True

    async def settle(self, left: Collection[Due], statuses: Mapping[str, str]) -> None:
        """Keep what the state has ``left`` as due, after tasks with these ``statuses``."""
        await self._update(partial(self._settled, left, statuses))

    async def note_halts(self, halts: Collection[Halt]) -> bool:
        """Add entries, and return whether the target has stored them."""
        await self._update(partial(with_halts, halts))
        return self._note == self._stored

    async def release(self, halts: Collection[Halt], tasks: Collection[str]) -> None:
        """Take ``tasks`` out of these entries, although they have made no change."""
        keys = {halt.key for halt in halts}

        def released(note: Note) -> Note:
            entries = (
                replace(halt, suspects=halt.suspects.difference(tasks))
                if halt.key in keys
                else halt
                for halt in note.halts
            )
            return replace(note, halts=tuple(entries))

        self._found = released(self._found)  # so that a pass does not count as their proof
        await self._update(released)

    async def note_health(
        self, health: HealthChecked, earlier: Mapping[HealthPhase, HealthChecked]
    ) -> HealthChecked:
        """Note a result, unless it is about another run's change. Return it with that run."""
        if health.phase == "soak":  # the checks take time, so the login's note may be outdated
            await self._read()
        await self._update(partial(self._with_health, health, earlier))
        if health.phase != "before":
            self._has_changed = True  # a resumed target may soak without a change
        return replace(health, changed_by=self._changed_by)

    def _with_change(self, task: str, note: Note) -> Note:
        added = [Due(handler, task, self._run.id) for handler in self._handlers_of(task)]
        if definition := self._settings.definitions.get(task):
            note = replace(note, definitions=note.definitions | {task: definition})
        return replace(
            note,
            runs=_latest([*note.runs, self._run]),
            due=tuple(dict.fromkeys([*note.due, *added])),
            done=tuple(due for due in note.done if due not in added),
            halts=tuple(replace(halt, suspects=halt.suspects - {task}) for halt in note.halts),
        )

    def _settled(self, left: Collection[Due], statuses: Mapping[str, str], note: Note) -> Note:
        changed = (task for task, status in statuses.items() if status == "changed")
        if latest := dict.fromkeys(
            self._settings.changing_tasks.intersection(changed), self._run.id
        ):
            runs = {run.id for run in note.runs}
            kept = {task: run for task, run in note.changed_by.items() if run in runs}
            note = replace(note, changed_by=kept | latest)
        if self._name in self._settings.unchecked and not self._settings.has_tags:
            note = _not_broken(note)  # nothing would ever find it healthy
        if not self._settings.handlers:
            return note
        unknown = self._due_from_other_controllers()
        done = [due for due in unknown if statuses.get(due.handler) in ("ok", "changed")]
        seen = [due for due in unknown if due.handler in self._handlers_asked and due not in done]
        unseen = [due for due in unknown if due.handler not in self._handlers_asked]
        newer = [due for due in note.due if due not in self._found.due and due.run != self._run.id]
        due = tuple(dict.fromkeys([*_latest(seen), *unseen, *newer, *sorted(left)]))
        all_done = _latest(each for each in (*note.done, *done) if each not in due)
        if set(due) == set(note.due) and note.settled_at >= self._settings.reviewed_at:
            return note
        return replace(note, due=due, done=all_done, settled_at=self._run.started_at)

    def _with_health(
        self, health: HealthChecked, earlier: Mapping[HealthPhase, HealthChecked], note: Note
    ) -> Note:
        """Only a target that a rollout changes has a result from before."""
        if self._changed_by:
            return note
        before = None if health.phase == "before" else earlier.get("before")
        if health.verdict == "healthy":
            if before and not self._settings.has_tags:
                note = replace(note, passed_at=self._run.started_at)
            halts = (self._after_pass(halt, in_rollout=bool(before)) for halt in note.halts)
            return replace(_not_broken(note), halts=tuple(halts))
        if health.verdict and before and any(e.verdict == "healthy" for e in earlier.values()):
            gone_on = {halt.key for halt in self._found.halts if halt.has_gone_on}
            return replace(
                note,
                broken_at=self._run.started_at,
                broken_by=self._run.id,
                broken_origin=self._settings.origin,
                passed_at=self._found.passed_at,  # a failed soak takes the pass back
                halts=tuple(replace(halt, has_gone_on=halt.key in gone_on) for halt in note.halts),
            )
        return note

    def _after_pass(self, halt: Halt, *, in_rollout: bool) -> Halt:
        """Note if the broken target was left out, or a suspect has proved harmless without it."""
        found = next((each for each in self._found.halts if each.key == halt.key), halt)
        has_got_suspect = halt.suspects != found.suspects
        if self._settings.has_tags:  # they may have left out the bad task
            goes_on = has_got_suspect and not halt.suspects
        else:
            goes_on = has_got_suspect or (in_rollout and halt.target in self._settings.left_out)
        return replace(halt, has_gone_on=True) if goes_on else halt

    def _has_apply_since_halt(self) -> bool:
        stop = self._settings.recorded_stops.get(self._name)
        return stop is not None and stop.run.id in [run.id for run in self._found.runs[:-1]]

    def _runs_since_retried(self) -> list[str]:
        """Return the unknown runs since. Clocks decide if the retried run left no trace here."""
        retried = self._settings.retried.get(self._target.name) if self._target else None
        runs = self._found.runs
        if retried is None or self._run in runs:
            return []
        ids = [run.id for run in runs]
        if retried.id in ids:
            later = ids[ids.index(retried.id) + 1 :]
        else:
            later = [run.id for run in runs if run.started_at > retried.started_at]
        return [run for run in later if run not in self._settings.known_runs]

    def _due_from_other_controllers(self) -> list[Due]:
        """Return the entries of unknown runs. The cause's handlers stand in for one now gone."""
        entries: list[Due] = []
        for due in self._found.due:
            if due.run in self._settings.known_runs:
                continue
            if due.handler in self._settings.handlers:
                entries.append(due)
            else:
                entries += [replace(due, handler=key) for key in self._handlers_of(due.cause)]
        return entries

    def _handlers_of(self, cause: str) -> list[str]:
        return [key for key, causes in self._settings.handlers.items() if cause in causes]

    async def _read(self) -> None:
        if self._target and self._target.note_file:
            self._take_over(await read_file(self._target, self._target.note_file))

    def _take_over(self, text: str) -> Note:
        """Take over the target's note if another run has written it, and return the current one."""
        stored = decode_note(text)
        if stored in (Note(), self._stored):  # unreadable, or nothing new
            return self._note
        if stored.runs and (last := stored.runs[-1]) != self._run:
            is_new = self._has_changed and last not in self._note.runs
            if is_new or self._run in stored.runs:
                self._changed_by = last.id
        self._note = self._stored = stored
        self._stored_text = text.strip().encode()
        return stored

    async def _update(self, edit: Callable[[Note], Note]) -> None:
        async with self._writing:
            if not (self.may_write and self._target) or (note := edit(self._note)) == self._note:
                return
            name, encode = self._target.note_file, msgspec.json.encode
            newer = await exchange(self._target, name, encode(note), known=self._stored_text)
            is_written = newer is not None
            if newer:
                note = edit(self._take_over(newer))
                is_written = await write_file(self._target, name, encode(note))
            if is_written:
                self._stored, self._stored_text = note, encode(note)
            self._note = note


def with_halts(halts: Iterable[Halt], note: Note) -> Note:
    """Add the entries that a note lacks. To make room, those without suspects go first."""
    known = {halt.key for halt in note.halts}
    entries = [*note.halts, *(halt for halt in halts if halt.key not in known)]
    kept = sorted(entries, key=lambda halt: bool(halt.suspects))[-MAX_HALTS:]
    return replace(note, halts=tuple(halt for halt in entries if halt in kept))


def _not_broken(note: Note) -> Note:
    return replace(note, broken_at="", broken_by="", broken_origin=None)


def _latest(entries: Iterable[T]) -> tuple[T, ...]:
    return tuple(dict.fromkeys(entries))[-_MAX_HISTORY:]

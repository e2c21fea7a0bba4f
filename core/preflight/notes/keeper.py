"""Read and update one target's note (its pending-work file) during a run.

The login fetches the note, which says what last happened on the target. The note overrides the
controller's record only where it names the recorded run and shows what followed, so a note that
could not be written cancels nothing. An apply without waves or handlers creates no note, but it
updates an existing one.

The usual order of calls is ``attach`` before the login, ``open`` after it, ``before_change`` before
each change, ``settle`` after the tasks, and ``note_health`` after each health check. The rules for
the note's content are in ``halts.py`` and ``restarts.py``, and its terms in ``__init__.py``. What
the run knows at each moment is in :class:`_State`.
"""

from __future__ import annotations

import asyncio
import hashlib
import time
from collections.abc import Callable, Collection, Mapping
from enum import Enum, auto
from functools import partial

import msgspec
from msgspec.structs import replace

from preflight.events import HealthChecked, HealthPhase
from preflight.interfaces.target import Target
from preflight.notes import halts, restarts
from preflight.notes.answers import EarlierRollouts, NotedHandler, Stop
from preflight.notes.settings import NoteSettings
from preflight.notes.storage import (
    Due,
    Note,
    Run,
    Soak,
    decode_note,
    exchange,
    latest,
    read_file,
    write_file,
)


class _Stage(Enum):
    """How far this run has got on the target. It never goes back."""

    UNCHANGED = auto()
    CHANGED = auto()  # it has begun a change, or is judging the change of the run that it resumes


class _Start(Enum):
    """How the target was before this run's change. Only a healthy target can be broken by it."""

    UNPROVEN = auto()  # no health check ran first, or the check did not pass
    HEALTHY = auto()  # a rollout's first check passed, or is presumed to have


class _State:
    """What one run knows about a target and its note. Nothing here contacts the target.

    There are three versions of the note:

    - ``found`` is the note before this run's first change. Each login renews it until then.
    - ``note`` is ``found`` with this run's edits, and with what other runs have written since.
    - the stored note is the one last read or written. After a failed write, it is behind ``note``.

    ``overtaken_by`` is the id of another run that has changed the target after this one did. From
    then on, the target's health says nothing about this run's change.
    """

    def __init__(self, run: Run) -> None:
        self.stage = _Stage.UNCHANGED
        self.start = _Start.UNPROVEN
        self.overtaken_by = ""
        self.found = self.note = self._stored = Note()
        # The exact text is kept for comparisons, since encoding again may reorder the note's sets.
        self.stored_text = msgspec.json.encode(self._stored)
        self._run = run

    @property
    def is_stored(self) -> bool:
        return self.note == self._stored

    @property
    def has_changed_a_healthy_target(self) -> bool:
        return self.stage is _Stage.CHANGED and self.start is _Start.HEALTHY

    def logged_in(self, text: str) -> None:
        """Take the note that a login has brought, unless this run has begun its changes."""
        if self.stage is _Stage.UNCHANGED:
            self.read(text)
            self.found = self.note

    def read(self, text: str) -> None:
        """Take over the target's note if another run has written it."""
        stored = decode_note(text)
        if stored in (Note(), self._stored):  # unreadable, or nothing new
            return
        if self._is_overtaken_in(stored):
            self.overtaken_by = stored.runs[-1].id
        self.note = self._stored = stored
        self.stored_text = text.strip().encode()

    def edited(self, note: Note, *, is_written: bool) -> None:
        """Keep an edit, even if the target could not store it."""
        self.note = note
        if is_written:
            self._stored, self.stored_text = note, msgspec.json.encode(note)

    def _is_overtaken_in(self, stored: Note) -> bool:
        """Return whether the last run in a note is another one, which came after this run."""
        if not stored.runs or stored.runs[-1] == self._run:
            return False
        if self._run in stored.runs:
            return True
        # The other run may have overwritten this run's entry, or the entry was never written.
        return self.stage is _Stage.CHANGED and stored.runs[-1] not in self.note.runs


class NoteKeeper:
    """Keeps the note of one target for one run.

    Other runs may write the same note. Each update is therefore a function from note to note, which
    ``_update`` applies again to the other run's version. Such a function must be safe to call
    twice.
    """

    def __init__(self, settings: NoteSettings | None = None) -> None:
        self._settings = settings or NoteSettings()
        self._run = self._settings.run
        self._target: Target | None = None
        self._state = _State(self._run)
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
        self._target = target
        self._state.logged_in(target.account.note)

    def is_overtaken_at_login(self) -> bool:
        """Return whether the latest login shows that another run has followed this one's change."""
        if self._target:
            self._state.read(self._target.account.note)
        return bool(self._state.overtaken_by)

    @property
    def overtaking_run(self) -> str:
        """The id of another checkout's last run since the retried run, if there is one."""
        others = self._runs_since_retried()
        return others[-1] if others else ""

    @property
    def has_noted_change(self) -> bool:
        """Whether a task that is not read-only has begun its apply, whatever came of it."""
        return self._state.stage is _Stage.CHANGED

    @property
    def may_write(self) -> bool:
        settings = self._settings
        return settings.may_write and bool(
            settings.has_waves or settings.handlers or self._state.note != Note()
        )

    @property
    def earlier_rollouts(self) -> EarlierRollouts:
        earlier = halts.earlier_rollouts(self._state.note, self._settings.handlers)
        return replace(earlier, has_later_apply=self._has_apply_since_halt())

    @property
    def own_stop(self) -> Stop | None:
        """The rollout that has stopped at this target. A soak in the note alone is no stop."""
        note, recorded = self._state.note, self._settings.recorded_stops.get(self._name)
        if note.broken_at:
            run, tasks = Run(note.broken_by, note.broken_at), self.earlier_rollouts.breaking_tasks
            if note.runs[-1:] != (run,):  # the note has only the last run of each task
                tasks = frozenset[str]()
            return Stop(run=run, origin=note.broken_origin, tasks=tasks, is_broken=True)
        if recorded is None or self._state.stage is _Stage.CHANGED or self._has_apply_since_halt():
            return None
        return recorded if note == Note() or not recorded.is_broken else None

    @property
    def can_prove_recovery(self) -> bool:
        """Whether a rollout broke the target, and this one has the soak that it owes since."""
        return self._settings.has_soak and halts.was_broken(self._state.note)

    @property
    def soak_left_s(self) -> float:
        """The planned rest of the soak that the note shows, or 0."""
        return self._state.note.soak.seconds_left(time.time()) if self._state.note.soak else 0

    @property
    def _name(self) -> str:
        return self._target.name if self._target else ""

    def overtaken_tasks(self) -> dict[str, str]:
        """Map the tasks that another checkout has applied since the retried run to its run."""
        others = self._runs_since_retried()
        return {task: run for task, run in self._state.found.changed_by.items() if run in others}

    def about_handler(self, handler: str) -> NotedHandler:
        """Return what the note says about a handler, and remember the question for ``settle``."""
        self._handlers_asked.add(handler)
        return NotedHandler(
            causes=restarts.causes_of(self._settings, self._state.found, handler),
            done=restarts.done_by_others(self._settings, self._state.found, handler),
            has_later_apply=self._has_apply_since_halt(),
        )

    def trusted_checks(self, health: HealthChecked) -> frozenset[str]:
        """Return the keys of the checks that have suited the target with their present values.

        This checkout's records say nothing about that once another has changed the target.
        """
        settings, runs = self._settings, self._state.found.runs
        if runs and runs[-1].id not in settings.known_runs:
            return frozenset()
        digests = settings.trusted_checks.get(self._name, ())
        return frozenset(c.key for c in health.checks if c.digest and c.digest in digests)

    def presume_healthy(self) -> None:
        """Disregard the faults of the first check, because they may only await the change."""
        self._state.start = _Start.HEALTHY

    async def before_change(self, task: str) -> None:
        """Note a change by ``task`` in advance, in case the run dies during that change."""
        if task in self._settings.changing_tasks:
            await self._update(partial(self._with_change, task))
            self._state.stage = _Stage.CHANGED

    async def settle(self, left: Collection[Due], statuses: Mapping[str, str]) -> None:
        """Update the note after the tasks, whose results are in ``statuses`` by key.

        ``left`` has the restarts that this controller's state still lists as pending.
        """
        await self._update(partial(self._settled, left, statuses))

    async def store(self, edit: Callable[[Note], Note]) -> bool:
        """Edit the note, and return whether the target has stored it."""
        await self._update(edit)
        return self._state.is_stored

    async def note_health(
        self,
        health: HealthChecked,
        earlier: Mapping[HealthPhase, HealthChecked],
        *,
        ends_soak: bool,
    ) -> HealthChecked:
        """Store a health result, unless another run has changed the target since this one did.

        Return the result with that other run's id, if any, in ``changed_by``. ``earlier`` has this
        run's previous results by phase, and ``ends_soak`` marks the soak's last check.
        """
        if health.phase == "soak":  # the checks take time, so the login's note may be outdated
            await self._read()

        def edit(note: Note) -> Note:
            note = self._with_health(health, earlier, note, ends_soak=ends_soak)
            is_soaked_by_this_run = "before" in earlier and not self._state.overtaken_by
            if not is_soaked_by_this_run:
                return note
            if ends_soak or health.verdict in ("unhealthy", "unknown"):
                return replace(note, soak=None)
            return replace(note, soak=self._soak_from_now()) if health.phase == "after" else note

        await self._update(edit)
        if health.phase == "before":
            self._state.start = _Start.HEALTHY if health.verdict == "healthy" else _Start.UNPROVEN
        else:
            self._state.stage = _Stage.CHANGED  # a resumed target may soak without a change
        return replace(health, changed_by=self._state.overtaken_by)

    def _soak_from_now(self) -> Soak | None:
        return Soak(time.time(), self._settings.soak_s) if self._settings.soak_s else None

    def _with_change(self, task: str, note: Note) -> Note:
        if self._run not in note.runs:  # the check after the tasks begins the soak anew
            note = replace(note, soak=self._soak_from_now())
        # This is noted now, because a run that is killed writes nothing more.
        if self._state.start is _Start.HEALTHY:
            note = replace(note, unproven_at=self._run.started_at)
        note = restarts.with_change(self._settings, task, note)
        return replace(note, runs=latest([*note.runs, self._run]))

    def _settled(self, left: Collection[Due], statuses: Mapping[str, str], note: Note) -> Note:
        changed = (task for task, status in statuses.items() if status == "changed")
        if own := dict.fromkeys(self._settings.changing_tasks.intersection(changed), self._run.id):
            runs = {run.id for run in note.runs}
            kept = {task: run for task, run in note.changed_by.items() if run in runs}
            note = replace(note, changed_by=kept | own)
            if self._settings.is_rollout and (note.unproven_at or note.broken_at):
                note = replace(note, unproven_tasks=note.unproven_tasks.union(own))
        if self._name in self._settings.unchecked and not self._settings.has_tags:
            note = halts.proven(note)  # it has no health check that could ever prove it
        asked = self._handlers_asked
        return restarts.settled(
            self._settings, self._state.found, note, asked=asked, left=left, statuses=statuses
        )

    def _with_health(
        self,
        health: HealthChecked,
        earlier: Mapping[HealthPhase, HealthChecked],
        note: Note,
        *,
        ends_soak: bool,
    ) -> Note:
        """Return the note after a health result, by the table in ``halts.py``.

        Only a target that a rollout changes has a ``before`` result in ``earlier``.
        """
        if self._state.overtaken_by or health.closed_check:  # a dark screen proves no repair
            return note
        in_rollout = health.phase != "before" and "before" in earlier
        if health.verdict in ("unhealthy", "unknown"):
            has_passed = any(each.verdict == "healthy" for each in earlier.values())
            has_broken = in_rollout and (has_passed or self._state.has_changed_a_healthy_target)
            return halts.broken(self._settings, self._state.found, note) if has_broken else note
        if ends_soak or (health.phase == "after" and not self._settings.has_soak):
            owes_earlier_soak = self._state.found.unproven_at or halts.was_broken(note)
            if not owes_earlier_soak or (in_rollout and self._passes_wave(health)):
                note = halts.proven(note)
        elif health.phase == "after" and self._state.stage is _Stage.CHANGED:
            # A repair must last through a soak too.
            note = replace(note, unproven_at=self._run.started_at)
        if health.verdict is None:
            return note
        return halts.healthy(self._settings, note, in_rollout=in_rollout)

    def _passes_wave(self, last_check: HealthChecked) -> bool:
        """Return whether this check completes the target's wave in a rollout.

        It does not if the soak was skipped, as happens after a failed task. A rollout with tags and
        no soak might neither repair the bad change nor see it fail.
        """
        settings = self._settings
        if settings.has_soak:
            return last_check.phase == "soak"
        return not (settings.has_tags or settings.is_at_once)

    def _has_apply_since_halt(self) -> bool:
        stop = self._settings.recorded_stops.get(self._name)
        return stop is not None and stop.run.id in [run.id for run in self._state.found.runs[:-1]]

    def _runs_since_retried(self) -> list[str]:
        """Return the ids of other checkouts' runs that changed the target after the retried run.

        The note's order decides. If the note does not list the retried run, the start times do.
        """
        retried = self._settings.retried.get(self._target.name) if self._target else None
        runs = self._state.found.runs
        if retried is None or self._run in runs:
            return []
        ids = [run.id for run in runs]
        if retried.id in ids:
            later = ids[ids.index(retried.id) + 1 :]
        else:
            later = [run.id for run in runs if run.started_at > retried.started_at]
        return [run for run in later if run not in self._settings.known_runs]

    async def _read(self) -> None:
        if self._target and self._target.note_file:
            self._state.read(await read_file(self._target, self._target.note_file))

    async def _update(self, edit: Callable[[Note], Note]) -> None:
        """Apply ``edit`` to the note, and write the result if it differs and this run may write.

        If another run has written the file meanwhile, edit that version and write once more,
        without comparing again.
        """
        state, encode = self._state, msgspec.json.encode
        async with self._writing:
            target = self._target
            if not (self.may_write and target):
                return
            note = edit(state.note)
            if note == state.note:
                return
            newer = await exchange(target, target.note_file, encode(note), known=state.stored_text)
            is_written = newer is not None
            if newer:
                state.read(newer)
                note = edit(state.note)
                is_written = await write_file(target, target.note_file, encode(note))
            state.edited(note, is_written=is_written)
